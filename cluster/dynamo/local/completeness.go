package local

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Completeness records whether a partition's rows are those of its log: see docs/design/log.md#complete-partitions. It is nil in a
// partition without a log, and its methods then do nothing. A missing row stands for a partition that has been complete since the log began:
//
//	'm' 't' 0xfe | first slot u16 -> format | stray u8 | since hlc u64 | crc32c
type Completeness struct {
	en  *Env
	log Log

	// Merging says that the rows which are stored now come from the log.
	Merging bool
	stray   bool
	since   object.HLC // Log.Breaks when the latest round began that has proved the partition complete
	strays  uint64     // counts the stray rows of this life
}

// Log is the partition's log, as its rows see it. No method may wait.
type Log interface {
	// Breaks changes whenever the log makes all its partitions incomplete.
	Breaks() object.HLC
	// SetComplete gets the record after each change.
	SetComplete(stray bool, since object.HLC)
	// IsPrimary reports whether this node leads the log, or would for an operation.
	IsPrimary() bool
}

const completenessLen = 1 + 1 + 8 + 4

// UseLog gives the partition a log. Call it before Load.
func (en *Env) UseLog(l Log) { en.Completeness = &Completeness{en: en, log: l} }

func (c *Completeness) key() []byte {
	return binary.BigEndian.AppendUint16([]byte{object.SpaceState, object.StateRegister, 0xfe}, uint16(c.en.Place.FirstSlot))
}

// Rows returns the stored record, made from memory.
func (c *Completeness) Rows() []object.Write {
	if c == nil {
		return nil
	}
	row := []byte{object.RowFormat, 0}
	if c.stray {
		row[1] = 1
	}
	return []object.Write{{Key: c.key(), Row: object.Seal(binary.BigEndian.AppendUint64(row, uint64(c.since)))}}
}

// load reads the record. An unreadable record counts as stray rows.
func (c *Completeness) load() {
	if c == nil {
		return
	}
	row, err := c.en.Host.Get(nil, c.key())
	switch {
	case err == nil && row == nil:
		c.stray, c.since = false, 0
	case err == nil && len(row) == completenessLen && object.CheckRow(row) == nil:
		c.stray, c.since = row[1] != 0, object.HLC(binary.BigEndian.Uint64(row[2:]))
	default:
		c.stray = true
	}
	c.announce()
}

// announce passes the record on. Rounds cannot find all differences of an unaudited partition, so that partition is incomplete too.
func (c *Completeness) announce() {
	if c != nil {
		c.log.SetComplete(c.HasStrays(), c.since)
	}
}

// HasStrays reports whether the partition is incomplete for a reason of its own.
func (c *Completeness) HasStrays() bool { return c.stray || !c.en.Record.Audited }

// Incomplete reports whether the partition has a log, and needs a round to be complete.
func (c *Completeness) Incomplete() bool {
	return c != nil && (c.HasStrays() || c.since != c.log.Breaks())
}

// MayLackRows reports whether the log has skipped or taken back entries since the latest proof.
func (c *Completeness) MayLackRows() bool { return c != nil && c.since != c.log.Breaks() }

// NoteRow is called when the batch changes a replicated row.
func (c *Completeness) NoteRow() {
	if c != nil && !c.Merging {
		c.MarkStray()
	}
}

// MarkStray makes the partition incomplete, with this step's batch.
func (c *Completeness) MarkStray() {
	if c == nil {
		return
	}
	c.strays++
	if !c.stray {
		c.stray = true
		c.put()
	}
}

func (c *Completeness) put() {
	c.en.Out.PutRange(c.Rows()[0])
	c.announce()
}

// Witness is the state of a partition when a round begins.
type Witness struct {
	strays uint64
	breaks object.HLC
}

// Witness returns the argument for Prove.
func (c *Completeness) Witness() Witness {
	if c == nil {
		return Witness{}
	}
	return Witness{strays: c.strays, breaks: c.log.Breaks()}
}

// Prove follows a round that has brought all replicas in sync. The partition is complete if it has got no stray row since the round began:
// the round has then found nothing that it lacked, and has spread all that it has.
func (c *Completeness) Prove(before Witness) {
	if c.Incomplete() && c.en.Record.Audited && c.Witness() == before {
		c.stray, c.since = false, before.breaks
		c.put()
	}
}
