package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// auditor compares the stored rows of a partition's owners, whatever their journals say: see docs/design/repair.md#the-audit.
type auditor struct {
	en        *env
	conductor *conductor

	owner auditOwner
	pass  *auditPass // that this node conducts; nil for none
}

// newAuditor returns the auditor of a partition.
func newAuditor(en *env, tr *transfers, rounds *conductor) auditor {
	return auditor{en: en, conductor: rounds, owner: auditOwner{env: en, transfers: tr}}
}

// receive answers a request of the node that conducts a pass.
func (a *auditor) receive(now Time, from object.NodeID, m *wire.Ask) { a.owner.receive(now, from, m) }

// AuditStatus is the state of a partition's audit on one node.
type AuditStatus struct {
	AuditCounts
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
	// Ended is when the last pass of all owners ended.
	Ended object.HLC
}

// Status returns the audit's state.
func (a *auditor) Status() AuditStatus {
	en, r := a.en, &a.en.record
	s := AuditStatus{
		AuditCounts: a.en.audits, Unaudited: !r.Audited && en.place.self >= 0 && !en.alone, Needed: a.conductor.needsAudit,
		Comparing: a.comparing(), Interrupted: len(r.Next) > 0, Unsaved: r.unsaved, Moving: a.owner.transfers.moving(), Ended: r.Ended,
	}
	s.Unswept = r.mustSweep() && !s.Moving
	s.Possible = !en.alone && !s.Moving && en.isPrimary()
	s.Passing = a.pass != nil
	s.AllAlive = true
	for _, id := range en.place.ids {
		s.AllAlive = s.AllAlive && (id == en.opts.ID || en.host.Alive(id))
	}
	return s
}

// Begin begins a pass in place of the current one, if that is possible. It goes on from the stored positions, unless restart is set.
func (a *auditor) Begin(now Time, restart bool) {
	a.pass = &auditPass{env: a.en, self: &a.owner, restart: restart}
	a.nextRange(now)
}

// nextRange begins the next range of the pass, or repeats a range that has failed. It gives up a pass that is no longer possible.
func (a *auditor) nextRange(now Time) {
	switch s := a.Status(); {
	case !s.Passing || s.Comparing:
	case !s.Possible:
		a.pass, a.conductor.needsAudit = nil, false
	default:
		a.pass.beginRange(now)
	}
}

// Sweep purges the next dead rows that no journal names.
func (a *auditor) Sweep() {
	if !a.Status().Unswept {
		return
	}
	en, record := a.en, a.en.record.Record
	span := en.place.span()
	span.Lo = object.MaxKey(span.Lo, record.Swept)
	next, read, err := a.owner.transfers.sweepSpan(span)
	if err != nil {
		en.rollBack()
		en.out.event(localEvent{Kind: EventCorrupt, Err: fmt.Errorf("remove dead rows: %w", err)})
		a.en.audits.Failures++
		return
	}
	a.en.audits.Bytes += uint64(read)
	record.Swept = next
	if next == nil {
		record.Unswept = 0
	}
	en.record.putAlone(record)
}

// Save stores the record that says whether the partition is audited.
func (a *auditor) Save() {
	a.en.record.putAlone(a.en.record.Record)
}

// dropJournal deletes this node's journal. The partition is unaudited afterwards.
func (a *auditor) dropJournal() {
	en := a.en
	a.conductor.leave()
	a.interrupt()
	en.journal.drop()
	en.record.Record = en.record.unaudited()
	en.record.putAlone(en.record.Record)
}

// interrupt makes the ranges fail in which this node takes part.
func (a *auditor) interrupt() {
	a.en.record.token = 0
	a.owner.transfers.cancelAudit()
	if a.comparing() {
		a.pass.abortRange()
	}
}

func (a *auditor) comparing() bool { return a.pass != nil && a.pass.run != nil }

// stage returns how far the range is that this node conducts; false if there is none.
func (a *auditor) stage() (audit.Stage, bool) {
	if !a.comparing() {
		return 0, false
	}
	return a.pass.run.stage, true
}

// due reports whether work has a question to ask.
func (a *auditor) due(now Time) bool { return a.comparing() && now >= a.pass.run.again }

// work is the pass's share of a tick.
func (a *auditor) work(now Time) {
	if a.due(now) {
		a.pass.ask(now)
		a.noteEnd()
	}
}

// receiveAnswer takes an owner's reply in the pass that this node conducts.
func (a *auditor) receiveAnswer(now Time, from object.NodeID, m *wire.Answer) {
	if a.comparing() {
		a.pass.receiveAnswer(now, from, m)
		a.noteEnd()
	}
}

func (a *auditor) noteEnd() {
	if a.pass.ended {
		a.pass, a.conductor.needsAudit = nil, false
	}
}

// wake lets the next tick come when the pass needs it.
func (a *auditor) wake() {
	if a.comparing() {
		a.en.agenda.wake(a.pass.run.again)
	}
}

// Auditor compares the stored rows of a partition's owners, whatever their journals say: see docs/design/repair.md#the-audit. Its driver polls
// Status, and sets the pace. Begin, Continue, Sweep, Save and DropJournal are steps of the partition.
type Auditor struct{ p *Partition }

// Status returns the audit's state. It is no step.
func (a *Auditor) Status() AuditStatus { return a.p.audit.Status() }

// NextRows returns the rows from whose beginning the next Move hashes a step's worth; false if it hashes none. It is no step.
func (a *Auditor) NextRows() (object.Span, bool) { return a.p.transfers.nextRows() }

// Begin begins a pass in place of the current one, if that is possible. It goes on from the stored positions, unless restart is set.
func (a *Auditor) Begin(now Time, restart bool) {
	a.p.beginStep()
	a.p.audit.Begin(now, restart)
}

// Continue begins the next range of the pass, or repeats a range that has failed. It gives up a pass that is no longer possible.
func (a *Auditor) Continue(now Time) {
	a.p.beginStep()
	a.p.audit.nextRange(now)
}

// Sweep purges the next dead rows that no journal names.
func (a *Auditor) Sweep() {
	a.p.beginStep()
	a.p.audit.Sweep()
}

// Save stores the record that says whether the partition is audited.
func (a *Auditor) Save() {
	a.p.beginStep()
	a.p.audit.Save()
}

// DropJournal deletes this node's journal because it is damaged or too large. The partition is unaudited afterwards.
func (a *Auditor) DropJournal() {
	a.p.beginStep()
	a.p.audit.dropJournal()
}
