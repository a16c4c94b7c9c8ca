package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// auditOwner does this node's part in the audits of a partition, whichever node conducts them.
type auditOwner struct {
	*env
	transfers *transfers
}

// AuditCounts are what the audits of a partition have done on this node since it started.
type AuditCounts struct {
	// Passes over all rows have ended, and all owners took part.
	Passes uint64
	// Ranges were completed by this node as the primary. UnauditedRanges have moved its position while it was unaudited.
	Ranges, UnauditedRanges uint64
	// Repaired keys were changed by rows from another owner. That includes writes that were on their way.
	Repaired uint64
	// Lost keys are repaired keys that this node must have had before.
	Lost uint64
	// Failures are ranges that this node has given up, and sweeps that could not read.
	Failures uint64
	// Bytes of stored rows were read by the ranges that this node has conducted, and by its sweeps. Rows count once for each owner
	// that they were compared with.
	Bytes uint64
}

// receive answers a request once it is done.
func (o *auditOwner) receive(now Time, from object.NodeID, m *wire.Ask) {
	reply, done := audit.Reply{}, true
	q, err := audit.ParseRequest(m.Body, o.place.span())
	if err == nil && ring.Epoch(m.Epoch) == o.place.ring.Epoch() {
		reply, done = o.perform(now, copyOf{from: from, number: m.ID}, &q)
	}
	if done {
		o.out.send(from, &wire.Answer{Header: o.out.reply(&m.Header), Body: reply.Append(nil)})
	}
}

// perform does what a stage asks for. For Gather and Spread, which names the node to copy from.
func (o *auditOwner) perform(now Time, which copyOf, q *audit.Request) (reply audit.Reply, done bool) {
	r := &o.record
	if r.token == 0 {
		r.token = o.out.nextID() + uint64(o.opts.Inc)<<40
	}
	if o.place.self < 0 || o.transfers.moving() || q.Stage != audit.Open && q.Token != r.token {
		return audit.Reply{}, true
	}
	switch q.Stage {
	case audit.Gather, audit.Spread:
		copied, failed := o.transfers.continueAudit(now, which, q)
		if !copied {
			return audit.Reply{}, failed
		}
	case audit.Store:
		o.storePosition(q.Range)
	}
	return audit.Reply{Token: r.token, Audited: r.Audited, Position: r.Position(o.place.span())}, true
}

func (o *auditOwner) storePosition(compared object.Span) {
	record := o.record.Record
	if !record.Audited {
		o.audits.UnauditedRanges++
	}
	if record.Advance(compared, o.place.span(), o.host.Now()) {
		o.audits.Passes++
	}
	o.record.putAlone(record)
}

// continueAudit begins or resumes the copy of a range, unless the partition has another transfer: rounds and purges come first.
func (tr *transfers) continueAudit(now Time, which copyOf, q *audit.Request) (done, failed bool) {
	if before := tr.audit; before == nil || before.t.copies != which {
		tr.cancelAudit()
		c := &auditCopy{routine: q.Routine, finder: rangeFinder{next: q.Range.Lo, end: q.Range.Hi}}
		c.t = transfer{role: TransferAudit, does: c, copies: which, x: &exchange{peer: which.from, finder: &c.finder}}
		if q.Stage == audit.Gather {
			c.finder.limit, c.finder.total = tr.opts.Limits.AuditBytes, &tr.audits.Bytes
		}
		if before != nil && !before.t.done {
			c.t.slow = before.t.slow
		}
		tr.audit = c
	}
	t := &tr.audit.t
	if tr.active == nil && !t.done && t.last == 0 {
		tr.active, t.settles = t, false
		tr.agenda.wake(now)
	}
	return t.done, t.last != 0
}

// cancelAudit stops the copy of a range, if there is one.
func (tr *transfers) cancelAudit() {
	if tr.audit != nil && tr.active == &tr.audit.t {
		tr.active = nil
	}
}

// audited returns where the latest copy of a range has ended, and a span that includes all differences which it has met.
func (tr *transfers) audited() (end []byte, differs object.Span) {
	return tr.audit.finder.end, tr.audit.finder.differs
}

// nextRows returns the rows from whose beginning the next step hashes its share; false if it hashes none.
func (tr *transfers) nextRows() (object.Span, bool) {
	if t := tr.active; t != nil && t.x != nil {
		if f, ok := t.x.finder.(*rangeFinder); ok && f.ready(t.x) {
			return object.Span{Lo: f.next, Hi: f.end}, true
		}
	}
	return object.Span{}, false
}

// auditCopy copies the rows of a range that this node lacks, and counts them.
type auditCopy struct {
	copying
	t       transfer
	finder  rangeFinder
	routine bool // see audit.Request
}

func (c *auditCopy) took(tr *transfers, now Time, t *transfer, a *ask, m *wire.Fetched) {
	if tr.outdatedRows(m.HLC) { // a round has run meanwhile, and may purge the tombstones that cover these rows
		t.x.pieces = append(t.x.pieces, a.piece)
		return
	}
	c.copying.took(tr, now, t, a, m)
	written := map[string]bool{}
	for _, w := range tr.out.ready.Writes {
		if k, err := object.ParseRowKey(w.Key); err == nil && !object.InIndex(w.Key) && changesLeftovers(tr.env, w) {
			written[string(w.Key[:len(w.Key)-len(k.Sub)])] = true
		}
	}
	for rows := m.Rows; len(rows) > 0 && len(written) > 0; {
		first, n := rows[0], 1
		for n < len(rows) && rows[n].Slot == first.Slot && rows[n].Database == first.Database && sameRef(rows[n].Ref, first.Ref) {
			n++
		}
		first.Sub = nil
		if written[string(tr.keyOf(nil, &first))] {
			c.count(tr.env, rows[:n])
		}
		rows = rows[n:]
	}
}

// count counts a key that some rows have changed.
func (c *auditCopy) count(en *env, rows []wire.KeyedRow) {
	en.audits.Repaired++
	if !c.routine || slices.ContainsFunc(rows, func(r wire.KeyedRow) bool { return mayBeMissing(&r.Row, en) }) {
		return
	}
	en.audits.Lost++
	en.out.event(localEvent{Kind: EventLostRow, Peer: c.t.copies.from, Ref: rows[0].Ref})
}

// mayBeMissing reports whether a sound owner may lack a row. It has all writes up to the agreed mark, but it purges dead rows and cache
// keys in its own time.
func mayBeMissing(r *wire.Row, en *env) bool {
	var k object.KeyState
	switch {
	case r.Database, en.opts.Lifetime != nil && en.opts.Lifetime(r.Ref.Name) != 0:
		return true
	case len(r.Sub) > 0:
		var e object.ElementRow
		return e.DecodeRow(r.Bytes) != nil || e.Tombstone || e.Key != nil || e.Stamp.HLC > en.mark.agreed
	}
	return k.Row.DecodeRow(r.Bytes) != nil || !k.Stored() || k.Latest().HLC > en.mark.agreed
}
