package dynamo

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/engine/object"
)

// auditRecord says whether this node's journal can be trusted. It is stored as the first row of the journal, so whatever deletes the
// journal leaves the partition unaudited.
type auditRecord struct {
	audit.Record
	en *env

	token   uint64 // see audit.Reply; 0 until the next audit asks for it
	unsaved bool
	batch   uint64 // the latest that stores the record
}

// span is bounds as a span.
func (pl *placement) span() object.Span {
	lo, hi := pl.bounds()
	return object.Span{Lo: lo, Hi: hi}
}

// key returns the engine key of the record.
func (r *auditRecord) key() []byte {
	return object.AppendSideKey(nil, object.SpaceJournal, r.en.place.firstSlot)
}

// open reads the record when the node starts. An unreadable record counts as unaudited.
func (r *auditRecord) open() {
	en := r.en
	row, err := en.host.Get(nil, r.key())
	if err == nil && row != nil {
		r.Record, err = audit.ParseRecord(bytes.Clone(row))
	}
	owns := en.place.self >= 0 && !en.alone
	switch {
	case err != nil, en.alone, en.opts.AcceptDataLoss, r.movesWithLoss():
		r.Record, r.unsaved = r.unaudited(), owns || row != nil
	case row != nil:
	case owns && en.mark.agreed == 0 && r.empty():
		r.trust()
	default:
		r.Record = r.unaudited()
	}
}

// ringChanged updates the record after a switch of the ring.
func (r *auditRecord) ringChanged(wasOwner, wasAlone bool) {
	en := r.en
	switch {
	case en.alone && wasAlone:
	case en.alone, r.movesWithLoss(): // a standalone node keeps no journal
		r.distrust()
	case (wasAlone || !wasOwner) && en.place.self >= 0 && r.empty():
		r.trust()
	case wasAlone:
		r.distrust()
	}
}

func (r *auditRecord) movesWithLoss() bool {
	pl := &r.en.place
	return pl.self >= 0 && pl.ring.Lossy() && len(pl.ring.Moving(pl.number)) > 0
}

// empty reports whether this node stores no row. Then its journal will name every row that it gets.
func (r *auditRecord) empty() bool {
	some, err := r.en.storesSome()
	return err == nil && !some
}

// unaudited returns the record of a partition that loses its trust now.
func (r *auditRecord) unaudited() audit.Record { return audit.Record{Unswept: r.en.host.Now()} }

// trust makes the partition audited. Auditor.Save stores that later.
func (r *auditRecord) trust() {
	r.Record, r.unsaved = audit.Record{Audited: true, Ended: r.en.host.Now()}, true
}

// distrust makes the partition unaudited, with this step's batch.
func (r *auditRecord) distrust() {
	r.Record, r.token = r.unaudited(), 0
	r.put(r.Record)
}

// put adds a new record to the batch.
func (r *auditRecord) put(record audit.Record) {
	out := &r.en.out
	out.put(r.key(), record.Append(nil))
	r.en.recordBefore, r.Record, r.batch, r.unsaved = r.Record, record, out.applied, false
}

// putAlone is put for a step that otherwise only deletes rows, so that a full disk accepts the batch.
func (r *auditRecord) putAlone(record audit.Record) {
	r.put(record)
	r.en.out.ready.Purge, r.en.out.undo.audit = true, true
}

// rolledBack is for a batch that was not stored. It takes back the batch's progress, but never a distrust.
func (r *auditRecord) rolledBack() {
	if r.batch > r.en.out.applied {
		r.Record, r.batch, r.unsaved = r.en.recordBefore, 0, true
	}
}

// mustSweep reports whether dead rows without journal entries can be purged now.
func (r *auditRecord) mustSweep() bool {
	return r.Audited && r.Unswept != 0 && r.en.purged() >= r.Unswept
}
