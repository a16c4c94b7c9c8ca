package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Auditor compares the stored rows of a partition's owners, whatever their journals say: see docs/design/repair.md#the-audit. Its driver polls
// Status, and sets the pace. Begin, Continue, Sweep, Save and DropJournal are steps of the partition.
type Auditor struct {
	en          *env
	steps       *Partition
	conductor   *conductor
	participant *participant

	owner auditOwner
	pass  *auditPass // that this node conducts; nil for none
}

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

// Status returns the audit's state. It is no step.
func (a *Auditor) Status() AuditStatus {
	en, r := a.en, &a.en.record
	s := AuditStatus{
		AuditCounts: a.owner.counts, Unaudited: !r.Audited && en.place.self >= 0 && !en.alone, Needed: a.conductor.needsAudit,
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

// NextRows returns the rows from whose beginning the next Move hashes a step's worth; false if it hashes none. It is no step.
func (a *Auditor) NextRows() (object.Span, bool) {
	if t := a.owner.transfers.active; t != nil && t.x != nil {
		if f, ok := t.x.finder.(*rangeFinder); ok && f.ready(t.x) {
			return object.Span{Lo: f.next, Hi: f.end}, true
		}
	}
	return object.Span{}, false
}

// Begin begins a pass in place of the current one, if that is possible. It goes on from the stored positions, unless restart is set.
func (a *Auditor) Begin(now Time, restart bool) {
	a.steps.beginStep()
	a.pass = &auditPass{env: a.en, self: &a.owner, restart: restart}
	a.nextRange(now)
}

// Continue begins the next range of the pass, or repeats a range that has failed. It gives up a pass that is no longer possible.
func (a *Auditor) Continue(now Time) {
	a.steps.beginStep()
	a.nextRange(now)
}

func (a *Auditor) nextRange(now Time) {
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
	a.steps.beginStep()
	if !a.Status().Unswept {
		return
	}
	en, record := a.en, a.en.record.Record
	span, b := en.place.span(), budget{rows: en.opts.Limits.AuditRows, bytes: stepBytes}
	span.Lo = object.MaxKey(span.Lo, record.Swept)
	s := sweep{leftovers: leftovers{env: en}}
	next, err := s.purgeSpan(span, &b)
	if err != nil {
		en.rollBack()
		en.out.event(Event{Kind: EventCorrupt, Err: fmt.Errorf("remove dead rows: %w", err)})
		a.owner.counts.Failures++
		return
	}
	a.owner.counts.Bytes += uint64(stepBytes - b.bytes)
	record.Swept = next
	if next == nil {
		record.Unswept = 0
	}
	en.record.putAlone(record)
}

// Save stores the record that says whether the partition is audited.
func (a *Auditor) Save() {
	a.steps.beginStep()
	a.en.record.putAlone(a.en.record.Record)
}

// DropJournal deletes this node's journal because it is damaged or too large. The partition is unaudited afterwards.
func (a *Auditor) DropJournal() {
	a.steps.beginStep()
	a.dropJournal()
}

func (a *Auditor) dropJournal() {
	en := a.en
	a.conductor.abort()
	a.participant.round = nil
	a.interrupt()
	en.journal.drop()
	en.record.Record = en.record.unaudited()
	en.record.putAlone(en.record.Record)
}

// interrupt makes the ranges fail in which this node takes part.
func (a *Auditor) interrupt() {
	a.en.record.token = 0
	a.owner.cancelCopy()
	if a.comparing() {
		a.pass.abortRange()
	}
}

func (a *Auditor) comparing() bool { return a.pass != nil && a.pass.run != nil }

func (a *Auditor) due(now Time) bool { return a.comparing() && now >= a.pass.run.again }

// work is the pass's share of a tick.
func (a *Auditor) work(now Time) {
	if a.due(now) {
		a.pass.ask(now)
		a.noteEnd()
	}
}

func (a *Auditor) receiveAnswer(now Time, from object.NodeID, m *wire.Answer) {
	if a.comparing() {
		a.pass.receiveAnswer(now, from, m)
		a.noteEnd()
	}
}

func (a *Auditor) noteEnd() {
	if a.pass.ended {
		a.pass, a.conductor.needsAudit = nil, false
	}
}

func (a *Auditor) wake() {
	if a.comparing() {
		a.en.agenda.wake(a.pass.run.again)
	}
}
