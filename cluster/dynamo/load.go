package dynamo

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

var (
	// ErrLoadStopped ends an attempt to load, because the ring has changed or the store has refused a batch.
	ErrLoadStopped = errors.New("dynamo: the load was interrupted")

	errNoSource = errors.New("dynamo: this node cannot send the partition in this epoch")
)

// Loading is the core's part in a load, on the new owner and on the source. Package load moves the rows, outside the partition's lock.
type Loading struct{ p *Partition }

// LoadHead is the state of a source on which its stored rows depend.
type LoadHead struct {
	Clock, Agreed, Purged object.HLC
	Databases             [object.DBCount]object.Stamp // the tombstones
	Unaudited             bool
}

// LoadOffer describes a source.
type LoadOffer struct {
	Head LoadHead
	Span object.Span // of the partition's data rows
	// Version changes when rows may have been cut out of open snapshots.
	Version uint32
}

// LoadAttempt is one attempt of a new owner to load the rest of a partition.
type LoadAttempt struct {
	Ring      *ring.Ring
	Partition ring.Partition
	Rest      object.Span // begins at the stored position
	Resumes   bool        // an earlier attempt may have left rows in Rest
	Databases [object.DBCount]object.Stamp
	Journal   journal.Writer

	version uint32
}

// LoadBatch is what one step of a load stores. Each field is optional.
type LoadBatch struct {
	Table       object.Table // a finished table, in a batch of its own
	Head        *LoadHead    // the node has observed its Clock
	Writes      []object.Write
	Counted     *inventory.Load
	Recount     inventory.Range
	Position    []byte // the rows before it are complete
	Rows, Bytes int    // were received
}

// offerLoad returns the state of this node as a source, and counts the rows that it sends.
func (tr *transfers) offerLoad(epoch ring.Epoch, rows, bytes int) (LoadOffer, error) {
	if tr.place.ring.Epoch() != epoch || !tr.place.beingLoaded() || tr.place.self < 0 || tr.lost.any() || tr.halfLoaded {
		return LoadOffer{}, errNoSource
	}
	tr.stats.MovedOut += uint64(rows)
	tr.stats.MovedBytesOut += uint64(bytes)
	head := LoadHead{Clock: tr.host.Now(), Agreed: tr.mark.agreed, Purged: tr.mark.used, Databases: tr.tombstones.all(), Unaudited: !tr.record.Audited}
	return LoadOffer{Head: head, Span: tr.place.span(), Version: tr.version}, nil
}

// Unfinished reports whether the partition has the rows of an incomplete load. Only the load may change them. It is no step.
func (l *Loading) Unfinished() bool { return l.p.en.halfLoaded }

// beginLoad begins an attempt, and ends the previous attempt.
func (tr *transfers) beginLoad(now Time) (LoadAttempt, error) {
	if !tr.status().Loads {
		return LoadAttempt{}, ErrLoadStopped
	}
	tr.version++
	a := LoadAttempt{
		Ring: tr.place.ring, Partition: tr.place.number, Rest: tr.place.span(), Resumes: tr.halfLoaded, Databases: tr.tombstones.all(),
		Journal: tr.journal.entries, version: tr.version,
	}
	if a.Resumes {
		a.Rest.Lo = tr.loaded.next
		return a, nil
	}
	tr.ownBatch(now, tr.active)
	loadPosition{epoch: a.Ring.Epoch(), next: a.Rest.Lo}.put(tr.env)
	tr.record.trust()
	tr.record.put(tr.record.Record)
	return a, nil
}

// storeLoad stores a batch of an attempt.
func (tr *transfers) storeLoad(now Time, a *LoadAttempt, b *LoadBatch) error {
	if a.version != tr.version {
		return ErrLoadStopped
	}
	if b.Table != nil { // under the lock, so that the node cannot become an owner meanwhile
		return b.Table.Ingest()
	}
	tr.ownBatch(now, tr.active)
	if b.Head != nil {
		tr.adopt(b.Head)
		a.Databases = tr.tombstones.all()
	}
	tr.countMoved(tr.active, b.Rows, b.Bytes, true)
	for _, w := range b.Writes {
		tr.out.putRange(w)
	}
	tr.out.ready.Load = &loadCounts{Counted: b.Counted, Recount: b.Recount}
	switch {
	case bytes.Equal(b.Position, a.Rest.Hi):
		loadPosition{epoch: a.Ring.Epoch()}.put(tr.env)
		tr.store.Reset()
	case b.Position != nil:
		loadPosition{epoch: a.Ring.Epoch(), next: bytes.Clone(b.Position)}.put(tr.env)
	}
	return nil
}

// adopt takes over the state of a source. Its rows leave out what its tombstones cover, and what it has purged.
func (tr *transfers) adopt(h *LoadHead) {
	m := tr.mark
	m.agreed, m.used = max(m.agreed, h.Agreed), max(m.used, h.Purged)
	if m != tr.mark {
		tr.putMark(m)
	}
	for db, tombstone := range h.Databases {
		tr.putDatabase(uint8(db), tombstone)
	}
	if h.Unaudited && tr.record.Audited {
		tr.record.distrust()
	}
}

// Change returns the batch as the partition's inventory takes it.
func (r *Ready) Change() inventory.Change {
	c := inventory.Change{Writes: r.Writes, Counts: r.Counts, Clears: r.Clears}
	if r.load != nil {
		c.Load, c.Recount = r.load.Counted, r.load.Recount
	}
	return c
}

// beingLoaded reports whether any node loads the partition in this epoch.
func (pl *placement) beingLoaded() bool { return len(pl.ring.Loaders(pl.number)) > 0 }

// changes reports whether the plan under way gives the partition another list.
func (pl *placement) changes() bool { return pl.beingLoaded() || len(pl.ring.Moving(pl.number)) > 0 }

// loads reports whether a node loads the partition in this epoch.
func (pl *placement) loads(id object.NodeID) bool {
	return slices.Contains(pl.ring.Loaders(pl.number), ring.NodeID(id))
}

// loadPosition says how far this node has loaded the partition. It is stored before the first row, and deleted with the last:
//
//	'm' 'l' first slot u16 -> epoch u64 | next
type loadPosition struct {
	epoch ring.Epoch // the loading epoch; 0 if the rows come from no load
	next  []byte     // empty once the load is complete
}

func (pl *placement) positionKey() []byte {
	return binary.BigEndian.AppendUint16([]byte{object.SpaceState, 'l'}, uint16(pl.firstSlot))
}

// read replaces the position with the stored position.
func (at *loadPosition) read(en *env) error {
	row, err := en.host.Get(nil, en.place.positionKey())
	if err == nil && row != nil && len(row) < 8 {
		err = object.ErrCorrupt
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrMarkUnreadable, err)
	}
	*at, en.halfLoaded = loadPosition{}, len(row) > 8
	if row != nil {
		*at = loadPosition{epoch: ring.Epoch(binary.BigEndian.Uint64(row)), next: bytes.Clone(row[8:])}
	}
	return nil
}

// put adds the position to the batch.
func (at loadPosition) put(en *env) {
	var row []byte
	if at.epoch != 0 {
		row = append(binary.BigEndian.AppendUint64(nil, uint64(at.epoch)), at.next...)
	}
	en.out.put(en.place.positionKey(), row)
	en.loaded, en.halfLoaded = at, len(at.next) > 0
}

// completeIn reports whether the load of an epoch is complete.
func (at *loadPosition) completeIn(epoch ring.Epoch) bool {
	return at.epoch == epoch && len(at.next) == 0
}

// useless reports whether the loaded rows must be deleted, because their load can never be completed. No write was acknowledged on them.
func (at *loadPosition) useless(en *env) bool {
	if at.epoch == en.place.ring.Epoch() {
		return en.lost.any()
	}
	return en.halfLoaded
}

// Offer returns the state of this node as a source, and counts the rows that it sends. It is no step.
//
// A source must be in the loading epoch. From then on it joins no round, so no owner drops the journal entry of a version that it lacks.
func (l *Loading) Offer(epoch ring.Epoch, rows, bytes int) (LoadOffer, error) {
	return l.p.transfers.offerLoad(epoch, rows, bytes)
}

// Begin is the step that begins an attempt, and ends the previous attempt. REQUIRES: TransferStatus.Loads, or it fails.
func (l *Loading) Begin(now Time) (LoadAttempt, error) {
	l.p.beginStep()
	return l.p.transfers.beginLoad(now)
}

// Store is the step that stores a batch. If the store refuses it, the attempt ends.
func (l *Loading) Store(now Time, a *LoadAttempt, b *LoadBatch) error {
	l.p.beginStep()
	return l.p.transfers.storeLoad(now, a, b)
}

// errHalfLoaded refuses to read a partition while its rows are those of an unfinished load.
var errHalfLoaded = errors.New("dynamo: the rows of an unfinished load are not deleted yet")
