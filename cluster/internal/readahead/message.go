package readahead

import (
	"hash/crc32"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// lane names messages that keep their order: those of a key, of a partition's register or scans, or of a slot's two-phase commits.
// Keys that share a lane by chance only wait longer.
type lane uint64

const (
	registerLanes lane = 1 << 32
	stepLanes     lane = 2 << 32
	scanLanes     lane = 3 << 32

	// MaxParsed limits the operations that are parsed only to find their rows, in bytes.
	MaxParsed = 64 << 10
)

func keyLane(ref object.KeyRef) lane { return lane(crc32.ChecksumIEEE(ref.Name)) }

func (r *Rows) follow(l lane) {
	if n := len(r.lanes); n == 0 || r.lanes[n-1] != l {
		r.lanes = append(r.lanes, l)
	}
}

// addMessage adds the rows that the step of a message will read, and the message's lanes.
func (r *Rows) addMessage(m wire.Message, to dynamo.Parser) {
	r.ordered = true
	register := registerLanes | lane(m.Head().Partition)
	switch m := m.(type) {
	case *wire.Read:
		for i := range m.Keys {
			r.AddKeyRow(m.Slot, m.Keys[i].Ref, true)
			if !m.Hints && (m.Keys[i].Whole || len(m.Keys[i].Runs) > 0) {
				r.rehearses = r.tiered && m.Slot < object.SlotCount
			}
			for _, sub := range m.Keys[i].Elements {
				r.Add(m.Slot, m.Keys[i].Ref, sub)
			}
		}
		if len(m.Keys) == 1 && !m.Keys[0].Count && !r.rehearses {
			r.SkipHead(0, object.Stamp{HLC: m.HLC})
		}
	case *wire.Write:
		r.AddMerged(m.Slot, m.Rows)
		if m.Commit != nil {
			r.follow(register)
		}
	case *wire.ReadReply: // its rows must not overtake the earlier entries of a stream
		for i := range m.Rows {
			r.follow(keyLane(m.Rows[i].Ref))
		}
	case *wire.Prepare:
		r.follow(register)
	case *wire.Accept:
		r.follow(register)
		for _, e := range m.Entries {
			r.AddMerged(e.Slot, e.Rows)
		}
	case *wire.Forward:
		r.addForward(m, to)
	}
}

// addTransfer adds the rows that an audit, a repair or a copy will read. The lane keeps the reads of a partition sequential.
func (r *Rows) addTransfer(m wire.Message) {
	r.ordered = false // the messages of clients must not wait for a whole page
	switch m := m.(type) {
	case *wire.Fetch:
		r.span = object.Span{Lo: m.From, Hi: m.To}
	case *wire.Compare:
		r.addQuestion(m.Body)
	case *wire.Fetched:
		for i := range m.Rows {
			if row := &m.Rows[i]; !row.Database {
				r.Add(row.Slot, row.Ref, row.Sub)
			}
		}
	default:
		return
	}
	if r.pending() {
		r.follow(scanLanes | lane(m.Head().Partition))
	}
}

// addQuestion ignores errors, which the core answers.
func (r *Rows) addQuestion(body []byte) {
	if q, err := audit.ParseQuestion(body); err == nil {
		r.span = object.Span{Lo: q.From, Hi: q.End()}
	} else if q, err := (journal.Keys{}).ParseQuestion(body); err == nil && q.Kind == journal.Rows { // that kind fits any journal
		r.AddRepaired(q.Keys, r.strings)
	}
}

// AddRepaired adds the rows whose engine keys a peer has named, with their key rows, and with their detached strings if strings is set.
func (r *Rows) AddRepaired(keys [][]byte, strings bool) {
	for _, key := range keys {
		k, err := object.ParseRowKey(key)
		if err != nil || k.Database {
			continue
		}
		r.Add(k.Slot, k.Ref, nil)
		if len(k.Sub) > 0 {
			r.Add(k.Slot, k.Ref, k.Sub)
		} else if strings {
			r.Add(k.Slot, k.Ref, object.StringOf(0).Sub)
		}
	}
}

// AddMerged adds the stored rows into which some rows are merged.
func (r *Rows) AddMerged(slot object.Slot, rows []wire.Row) {
	first, prefix := len(r.keys), r.warmer.Prefix(!wire.HasElements(rows))
	var last []byte
	for i := range rows {
		if !rows[i].Database {
			r.add(prefix, slot, rows[i].Ref, rows[i].Sub)
			last = rows[i].Bytes
		}
	}
	if r.warmer.PackedHead != nil && len(r.keys) == first+1 {
		r.SkipHead(first, tombstoneOf(last))
	}
}

// tombstoneOf returns zero for anything but a key row.
func tombstoneOf(row []byte) object.Stamp {
	var k object.KeyRow
	if err := k.DecodeRow(row); err != nil {
		return object.Stamp{}
	}
	return k.Tombstone
}

// addForward ignores errors, since the core parses the operation again and answers them.
func (r *Rows) addForward(m *wire.Forward, to dynamo.Parser) {
	if wire.IsStep(m.Body) {
		r.follow(stepLanes | lane(m.Slot))
	}
	if len(m.Body) > MaxParsed {
		return
	}
	if op, err := dynamo.ParseForwarded(to, m); err == nil {
		r.AddOp(op, func(object.KeyRef) object.Slot { return m.Slot })
		r.rehearses, r.op = r.tiered && m.Slot < object.SlotCount && NeedsRehearsal(op), op
	}
}
