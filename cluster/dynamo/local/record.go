package local

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// AuditRecord says whether this node's journal can be trusted. It is stored as the first row of the journal, so whatever deletes the
// journal leaves the partition unaudited.
type AuditRecord struct {
	audit.Record
	en *Env

	Token   uint64 // see audit.Reply; 0 until the next audit asks for it
	Unsaved bool
	batch   uint64 // the latest that stores the record
}

// Key returns the engine key of the record.
func (r *AuditRecord) Key() []byte {
	return object.AppendSideKey(nil, object.SpaceJournal, r.en.Place.FirstSlot)
}

// Open reads the record when the node starts. An unreadable record counts as unaudited.
func (r *AuditRecord) Open() {
	en := r.en
	row, err := en.Host.Get(nil, r.Key())
	if err == nil && row != nil {
		r.Record, err = audit.ParseRecord(bytes.Clone(row))
	}
	owns := en.Place.Self >= 0 && !en.Alone
	switch {
	case err != nil, en.Alone, en.Opts.AcceptDataLoss, r.movesWithLoss():
		r.Record, r.Unsaved = r.Unaudited(), owns || row != nil
	case row != nil:
	case owns && en.Mark.Agreed == 0 && r.empty():
		r.Trust()
	default:
		r.Record = r.Unaudited()
	}
}

// RingChanged updates the record after a switch of the ring.
func (r *AuditRecord) RingChanged(before *Placement, wasAlone bool) {
	en, wasOwner := r.en, before.Self >= 0
	r.Notify()
	switch {
	case en.Alone && wasAlone:
	case en.Alone, r.movesWithLoss(): // a standalone node keeps no journal
		r.Distrust()
	case before.Loads(en.Opts.ID): // the record covers the loaded or kept rows, and a scan would hold up the switch
	case (wasAlone || !wasOwner) && en.Place.Self >= 0 && r.empty():
		r.Trust()
	case wasAlone:
		r.Distrust()
	}
}

func (r *AuditRecord) movesWithLoss() bool {
	pl := &r.en.Place
	return pl.Self >= 0 && pl.Ring.Lossy() && len(pl.Ring.Moving(pl.Number)) > 0
}

// empty reports whether this node stores no row. Then its journal will name every row that it gets.
func (r *AuditRecord) empty() bool {
	some, err := r.en.StoresSome()
	return err == nil && !some
}

// Unaudited returns the record of a partition that loses its trust now.
func (r *AuditRecord) Unaudited() audit.Record { return audit.Record{Unswept: r.en.Host.Now()} }

// Trust makes the partition audited. Auditor.Save stores that later.
func (r *AuditRecord) Trust() {
	r.Record, r.Unsaved = audit.Record{Audited: true, Ended: r.en.Host.Now()}, true
	if o := r.en.Opts; o.GuessesTime() {
		r.Ended = object.HLCOf(o.WallMillis())
	}
}

// Distrust makes the partition unaudited, with this step's batch.
func (r *AuditRecord) Distrust() {
	r.Record, r.Token = r.Unaudited(), 0
	r.Put(r.Record)
}

// Put adds a new record to the batch.
func (r *AuditRecord) Put(record audit.Record) {
	out := &r.en.Out
	out.Put(r.Key(), record.Append(nil))
	r.en.recordBefore, r.Record, r.batch, r.Unsaved = r.Record, record, out.Applied, false
	r.Notify()
}

// Notify calls Options.AuditChanged.
func (r *AuditRecord) Notify() { r.en.Opts.AuditChanged(r.en.Place.Number) }

// PutAlone is Put for a step that otherwise only deletes rows, so that a full disk accepts the batch.
func (r *AuditRecord) PutAlone(record audit.Record) {
	r.Put(record)
	r.en.Out.Ready.Purge, r.en.Out.Undo.Audit = true, true
}

// rolledBack is for a batch that was not stored. It takes back the batch's progress, but never a distrust.
func (r *AuditRecord) rolledBack() {
	if r.batch > r.en.Out.Applied {
		r.Record, r.batch, r.Unsaved = r.en.recordBefore, 0, true
	}
}

// MustSweep reports whether dead rows without journal entries can be purged now.
func (r *AuditRecord) MustSweep() bool {
	return r.Audited && r.Unswept != 0 && r.en.Purged() >= r.Unswept
}

// LoadPosition says how far this node has loaded the partition. It is stored before the first row, and deleted with the last:
//
//	'm' 'l' first slot u16 -> epoch u64 | next
type LoadPosition struct {
	Epoch ring.Epoch // the loading epoch; 0 if the rows come from no load
	Next  []byte     // empty once the load is complete
}

// errHalfLoaded refuses to read a partition while its rows are those of an unfinished load.
var errHalfLoaded = errors.New("dynamo: the rows of an unfinished load are not deleted yet")

func (pl *Placement) positionKey() []byte {
	return binary.BigEndian.AppendUint16([]byte{object.SpaceState, 'l'}, uint16(pl.FirstSlot))
}

// read replaces the position with the stored position.
func (at *LoadPosition) read(en *Env) error {
	row, err := en.Host.Get(nil, en.Place.positionKey())
	if err == nil && row != nil && len(row) < 8 {
		err = object.ErrCorrupt
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrMarkUnreadable, err)
	}
	*at, en.HalfLoaded = LoadPosition{}, len(row) > 8
	if row != nil {
		*at = LoadPosition{Epoch: ring.Epoch(binary.BigEndian.Uint64(row)), Next: bytes.Clone(row[8:])}
	}
	return nil
}

// Put adds the position to the batch.
func (at LoadPosition) Put(en *Env) {
	var row []byte
	if at.Epoch != 0 {
		row = append(binary.BigEndian.AppendUint64(nil, uint64(at.Epoch)), at.Next...)
	}
	en.Out.Put(en.Place.positionKey(), row)
	en.Loaded, en.HalfLoaded = at, len(at.Next) > 0
}

// CompleteIn reports whether the load of an epoch is complete.
func (at *LoadPosition) CompleteIn(epoch ring.Epoch) bool {
	return at.Epoch == epoch && len(at.Next) == 0
}

// Useless reports whether the loaded rows must be deleted, because their load can never be completed. No write was acknowledged on them.
func (at *LoadPosition) Useless(en *Env) bool {
	if at.Epoch == en.Place.Ring.Epoch() {
		return en.Lost.Any()
	}
	return en.HalfLoaded
}
