package repair

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// Auditor compares the stored rows of a partition's owners, whatever their journals say: see docs/design/repair.md#the-audit.
type Auditor struct {
	conductor *Conductor

	owner auditOwner
	pass  *auditPass // that this node conducts; nil for none
}

// NewAuditor returns the auditor of a partition.
func NewAuditor(rounds *Conductor) Auditor {
	return Auditor{conductor: rounds, owner: auditOwner{&rounds.participant}}
}

// Receive answers a request of the node that conducts a pass.
func (a *Auditor) Receive(now timing.Time, from object.NodeID, m *wire.Ask) {
	a.owner.receive(now, from, m)
}

// AuditStatus is the state of a partition's audit on one node.
type AuditStatus struct {
	local.AuditCounts
	// Unaudited: this node is an owner whose journal may be incomplete, so no round purges.
	Unaudited bool
	// Needed: a round of this node has met an unaudited owner. Call Begin.
	Needed bool
	// Possible: Begin would begin a pass. AllAlive: all owners would take part.
	Possible, AllAlive bool
	// Passing: this node conducts a pass. Comparing: a range of it is under way. Call Continue between the ranges.
	Passing, Comparing bool
	// Interrupted: the stored position is in the middle of a pass.
	Interrupted bool
	// Unswept: call Sweep. Unsaved: call Save.
	Unswept, Unsaved bool
	// Moving: the partition's journal is needed for a move, or to replace damaged rows.
	Moving bool
	// Owner: this node is an owner in a cluster.
	Owner bool
	// Settled: Unaudited, Needed, Unswept and Unsaved are false. Until the next call of Options.AuditChanged they stay false, and Owner,
	// Interrupted, Ended and Passes do not change. Without that option no status is settled.
	Settled bool
	// Ended is when the last pass of all owners ended.
	Ended object.HLC
}

// Status returns the audit's state.
func (a *Auditor) Status() AuditStatus {
	en, r := a.owner.Env, &a.owner.Record
	s := AuditStatus{
		AuditCounts: a.owner.Audits, Owner: en.Place.Self >= 0 && !en.Alone, Needed: a.conductor.needsAudit,
		Comparing: a.comparing(), Interrupted: len(r.Next) > 0, Unsaved: r.Unsaved, Moving: a.owner.transfers.Moving(), Ended: r.Ended,
	}
	s.Unaudited = s.Owner && !r.Audited
	pending := s.Unaudited || s.Needed || s.Unsaved
	s.Settled = !pending && (!r.Audited || r.Unswept == 0)
	s.Unswept = r.MustSweep() && !s.Moving
	s.Possible = !en.Alone && !s.Moving && en.IsPrimary()
	s.Passing = a.pass != nil
	s.AllAlive = true
	for _, id := range en.Place.IDs {
		s.AllAlive = s.AllAlive && (id == en.Opts.ID || en.Alive(id))
	}
	return s
}

// Begin begins a pass in place of the current one, if that is possible. It goes on from the stored positions, unless restart is set.
func (a *Auditor) Begin(now timing.Time, restart bool) {
	a.pass = &auditPass{Env: a.owner.Env, self: &a.owner, restart: restart}
	a.NextRange(now)
}

// NextRange begins the next range of the pass, or repeats a range that has failed. It gives up a pass that is no longer possible.
func (a *Auditor) NextRange(now timing.Time) {
	switch s := a.Status(); {
	case !s.Passing || s.Comparing:
	case !s.Possible:
		a.pass, a.conductor.needsAudit = nil, false
	default:
		a.pass.beginRange(now)
	}
}

// Sweep purges the next dead rows that no journal names.
func (a *Auditor) Sweep() {
	if !a.Status().Unswept {
		return
	}
	en, record := a.owner.Env, a.owner.Record.Record
	span := en.Place.Span()
	span.Lo = object.MaxKey(span.Lo, record.Swept)
	next, read, err := a.owner.transfers.SweepSpan(span)
	if err != nil {
		en.RollBack()
		en.Out.Event(local.Event{Kind: local.EventCorrupt, Err: fmt.Errorf("remove dead rows: %w", err)})
		a.owner.Audits.Failures++
		return
	}
	a.owner.Audits.Bytes += uint64(read)
	record.Swept = next
	if next == nil {
		record.Unswept = 0
	}
	en.Record.PutAlone(record)
}

// Save stores the record that says whether the partition is audited.
func (a *Auditor) Save() {
	a.owner.Record.PutAlone(a.owner.Record.Record)
}

// DropJournal deletes this node's journal. The partition is unaudited afterwards.
func (a *Auditor) DropJournal() {
	en := a.owner.Env
	a.conductor.leave()
	a.Interrupt()
	en.Journal.Drop()
	en.Record.Record = en.Record.Unaudited()
	en.Record.PutAlone(en.Record.Record)
}

// Interrupt makes the ranges fail in which this node takes part.
func (a *Auditor) Interrupt() {
	a.owner.Record.Token = 0
	a.owner.transfers.CancelAudit()
	if a.comparing() {
		a.pass.abortRange()
	}
}

func (a *Auditor) comparing() bool { return a.pass != nil && a.pass.run != nil }

// Stage returns how far the range is that this node conducts; false if there is none.
func (a *Auditor) Stage() (audit.Stage, bool) {
	if !a.comparing() {
		return 0, false
	}
	return a.pass.run.stage, true
}

// Due reports whether Work has a question to ask.
func (a *Auditor) Due(now timing.Time) bool { return a.comparing() && now >= a.pass.run.again }

// Work is the pass's share of a tick.
func (a *Auditor) Work(now timing.Time) {
	if a.Due(now) {
		a.pass.ask(now)
		a.noteEnd()
	}
}

// ReceiveAnswer takes an owner's reply in the pass that this node conducts.
func (a *Auditor) ReceiveAnswer(now timing.Time, from object.NodeID, m *wire.Answer) {
	if a.comparing() {
		a.pass.receiveAnswer(now, from, m)
		a.noteEnd()
	}
}

func (a *Auditor) noteEnd() {
	if a.pass.ended {
		a.pass = nil
		a.conductor.auditEnded()
	}
}

// Wake lets the next tick come when the pass needs it.
func (a *Auditor) Wake() {
	if a.comparing() {
		a.owner.Agenda.Wake(a.pass.run.again)
	}
}

// auditOwner does this node's part in the audits of a partition, whichever node conducts them.
type auditOwner struct{ *participant }

// receive answers a request once it is done.
func (o *auditOwner) receive(now timing.Time, from object.NodeID, m *wire.Ask) {
	reply, done := audit.Reply{}, true
	q, err := audit.ParseRequest(m.Body, o.Place.Span())
	if err == nil && ring.Epoch(m.Epoch) == o.Place.Ring.Epoch() {
		reply, done = o.perform(now, transfer.CopyOf{From: from, Number: m.ID}, &q)
	}
	if done {
		o.Out.Send(from, &wire.Answer{Header: o.Out.Reply(&m.Header), Body: reply.Append(nil)})
	}
}

// perform does what a stage asks for. For Gather and Spread, which names the node to copy from.
func (o *auditOwner) perform(now timing.Time, which transfer.CopyOf, q *audit.Request) (reply audit.Reply, done bool) {
	r := &o.Record
	if r.Token == 0 {
		r.Token = o.Out.NextID() + uint64(o.Opts.Inc)<<40
	}
	if o.Place.Self < 0 || o.transfers.Moving() || q.Stage != audit.Open && q.Token != r.Token {
		return audit.Reply{}, true
	}
	switch q.Stage {
	case audit.Gather, audit.Spread:
		copied, failed := o.transfers.ContinueAudit(now, which, q)
		if !copied {
			return audit.Reply{}, failed
		}
	case audit.Store:
		o.storePosition(q.Range)
	}
	return audit.Reply{Token: r.Token, Audited: r.Audited, Position: r.Position(o.Place.Span())}, true
}

func (o *auditOwner) storePosition(compared object.Span) {
	record := o.Record.Record
	if !record.Audited {
		o.Audits.UnauditedRanges++
	}
	if record.Advance(compared, o.Place.Span(), o.Host.Now()) {
		o.Audits.Passes++
	}
	o.Record.PutAlone(record)
}
