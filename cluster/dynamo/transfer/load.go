package transfer

import (
	"bytes"
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/datatype/object"
)

var (
	// ErrLoadStopped ends an attempt to load, because the ring has changed or the store has refused a batch.
	ErrLoadStopped = errors.New("dynamo: the load was interrupted")

	errNoSource = errors.New("dynamo: this node cannot send the partition in this epoch")
)

// LoadHead is the state of a source on which its stored rows depend.
type LoadHead struct {
	Clock, Agreed, Purged object.HLC
	Databases             object.DBStamps // the tombstones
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
	Databases object.DBStamps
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

// OfferLoad returns the state of this node as a source, and counts the rows that it sends.
func (tr *Transfers) OfferLoad(epoch ring.Epoch, rows, bytes int) (LoadOffer, error) {
	if tr.Place.Ring.Epoch() != epoch || !tr.Place.BeingLoaded() || tr.Place.Self < 0 || tr.Lost.Any() || tr.HalfLoaded {
		return LoadOffer{}, errNoSource
	}
	tr.Stats.MovedOut += uint64(rows)
	tr.Stats.MovedBytesOut += uint64(bytes)
	head := LoadHead{Clock: tr.Host.Now(), Agreed: tr.Mark.Agreed, Purged: tr.Mark.Used, Databases: tr.Tombstones.All(), Unaudited: !tr.Record.Audited}
	return LoadOffer{Head: head, Span: tr.Place.Span(), Version: tr.version}, nil
}

// decideLoad lets this node load the partition only if it has no rows of it.
func (tr *Transfers) decideLoad(t *transfer) {
	some, err := tr.StoresSome()
	keeps := some || err != nil // a table would replace rows that no other node may have
	t.mayLoad, t.loads, t.done = false, !keeps, keeps
}

// BeginLoad begins an attempt, and ends the previous attempt.
func (tr *Transfers) BeginLoad(now timing.Time) (LoadAttempt, error) {
	if !tr.Status().Loads {
		return LoadAttempt{}, ErrLoadStopped
	}
	tr.version++
	a := LoadAttempt{
		Ring: tr.Place.Ring, Partition: tr.Place.Number, Rest: tr.Place.Span(), Resumes: tr.HalfLoaded, Databases: tr.Tombstones.All(),
		Journal: tr.Journal.Entries, version: tr.version,
	}
	if a.Resumes {
		a.Rest.Lo = tr.Loaded.Next
		return a, nil
	}
	tr.ownBatch(now, tr.active)
	local.LoadPosition{Epoch: a.Ring.Epoch(), Next: a.Rest.Lo}.Put(tr.Env)
	tr.Record.Trust()
	tr.Record.Put(tr.Record.Record)
	return a, nil
}

// StoreLoad stores a batch of an attempt.
func (tr *Transfers) StoreLoad(now timing.Time, a *LoadAttempt, b *LoadBatch) error {
	if a.version != tr.version {
		return ErrLoadStopped
	}
	if b.Table != nil { // under the lock, so that the node cannot become an owner meanwhile
		return b.Table.Ingest()
	}
	tr.ownBatch(now, tr.active)
	if b.Head != nil {
		tr.adopt(b.Head)
		a.Databases = tr.Tombstones.All()
	}
	tr.countMoved(tr.active, b.Rows, b.Bytes, true)
	for _, w := range b.Writes {
		tr.Out.PutRange(w)
	}
	tr.Out.Ready.Load = &local.LoadCounts{Counted: b.Counted, Recount: b.Recount}
	switch {
	case bytes.Equal(b.Position, a.Rest.Hi):
		local.LoadPosition{Epoch: a.Ring.Epoch()}.Put(tr.Env)
		tr.Store.Reset()
	case b.Position != nil:
		local.LoadPosition{Epoch: a.Ring.Epoch(), Next: bytes.Clone(b.Position)}.Put(tr.Env)
	}
	return nil
}

// adopt takes over the state of a source. Its rows leave out what its tombstones cover, and what it has purged.
func (tr *Transfers) adopt(h *LoadHead) {
	m := tr.Mark
	m.Agreed, m.Used = max(m.Agreed, h.Agreed), max(m.Used, h.Purged)
	if m != tr.Mark {
		tr.PutMark(m)
	}
	for db, tombstone := range h.Databases {
		tr.PutDatabase(uint8(db), tombstone)
	}
	if h.Unaudited { // with every page, because the store may have refused the record of an earlier page
		tr.Record.Distrust()
	}
}
