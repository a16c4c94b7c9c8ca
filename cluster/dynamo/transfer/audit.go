package transfer

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// auditCopy copies the rows of a range that this node lacks, and counts them.
type auditCopy struct {
	copying
	t       transfer
	finder  rangeFinder
	routine bool // see audit.Request
}

// ContinueAudit begins or resumes the copy of a range, unless the partition has another transfer: rounds and purges come first.
func (tr *Transfers) ContinueAudit(now timing.Time, which CopyOf, q *audit.Request) (done, failed bool) {
	if before := tr.audit; before == nil || before.t.copies != which {
		tr.CancelAudit()
		c := &auditCopy{routine: q.Routine, finder: rangeFinder{next: q.Range.Lo, end: q.Range.Hi}}
		c.t = transfer{role: Audit, does: c, copies: which, x: &exchange{peer: which.From, finder: &c.finder}}
		if q.Stage == audit.Gather {
			c.finder.limit, c.finder.total = tr.Opts.Limits.AuditBytes, &tr.Audits.Bytes
		}
		if before != nil && !before.t.done {
			c.t.slow = before.t.slow
		}
		tr.audit = c
	}
	t := &tr.audit.t
	if tr.active == nil && !t.done && t.last == 0 {
		tr.active, t.settles = t, false
		tr.Agenda.Wake(now)
	}
	return t.done, t.last != 0
}

// missed notes an answer that is dropped because another transfer has taken the copy's place. The question is repeated as soon as the copy
// resumes, and the answered try does not count.
func (c *auditCopy) missed(from object.NodeID, id uint64) {
	x := c.t.x
	if x == nil || x.peer != from {
		return
	}
	for _, a := range x.asks {
		if a.id == id && a.due != 0 {
			a.due, a.tries = 0, a.tries-1
		}
	}
}

// CancelAudit stops the copy of a range, if there is one.
func (tr *Transfers) CancelAudit() {
	if tr.audit != nil && tr.active == &tr.audit.t {
		tr.active = nil
	}
}

// Audited returns where the latest copy of a range has ended, and a span that includes all differences which it has met.
func (tr *Transfers) Audited() (end []byte, differs object.Span) {
	return tr.audit.finder.end, tr.audit.finder.differs
}

// NextRows returns the rows from whose beginning the next step hashes its share; false if it hashes none.
func (tr *Transfers) NextRows() (object.Span, bool) {
	if t := tr.active; t != nil && t.x != nil {
		if f, ok := t.x.finder.(*rangeFinder); ok && f.ready(t.x) {
			return object.Span{Lo: f.next, Hi: f.end}, true
		}
	}
	return object.Span{}, false
}

func (c *auditCopy) took(tr *Transfers, now timing.Time, t *transfer, a *ask, m *wire.Fetched) {
	if tr.OutdatedRows(m.HLC) { // a round has run meanwhile, and may purge the tombstones that cover these rows
		t.x.pieces = append(t.x.pieces, a.piece)
		return
	}
	c.copying.took(tr, now, t, a, m)
	written := map[string]bool{}
	for _, w := range tr.Out.Ready.Writes {
		if k, err := object.ParseRowKey(w.Key); err == nil && !object.IsLocalRow(w.Key) && changesLeftovers(tr.Env, w) {
			written[string(w.Key[:len(w.Key)-len(k.Sub)])] = true
		}
	}
	for rows := m.Rows; len(rows) > 0 && len(written) > 0; {
		first, n := rows[0], 1
		for n < len(rows) && rows[n].Slot == first.Slot && rows[n].Database == first.Database && local.SameRef(rows[n].Ref, first.Ref) {
			n++
		}
		first.Sub = nil
		if written[string(tr.KeyOf(nil, &first))] {
			c.count(tr.Env, rows[:n])
		}
		rows = rows[n:]
	}
}

// count counts a key that some rows have changed.
func (c *auditCopy) count(en *local.Env, rows []wire.KeyedRow) {
	en.Audits.Repaired++
	if !c.routine || slices.ContainsFunc(rows, func(r wire.KeyedRow) bool { return mayBeMissing(&r.Row, en) }) {
		return
	}
	en.Audits.Lost++
	en.Out.Event(local.Event{Kind: local.EventLostRow, Peer: c.t.copies.From, Ref: rows[0].Ref})
}

// mayBeMissing reports whether a sound owner may lack a row. It has all writes up to the agreed mark, but it purges dead rows and cache
// keys in its own time.
func mayBeMissing(r *wire.Row, en *local.Env) bool {
	k := object.KeyState{Database: en.Tombstones.Of(r.Ref.DB)}
	switch {
	case r.Database, en.Opts.Lifetime(r.Ref.Name) != 0:
		return true
	case len(r.Sub) > 0:
		var e object.ElementRow
		return e.DecodeRow(r.Bytes) != nil || e.Tombstone || e.Key != nil || e.Stamp.HLC > en.Mark.Agreed
	}
	return k.Row.DecodeRow(r.Bytes) != nil || !k.Stored() || k.Latest().HLC > en.Mark.Agreed
}
