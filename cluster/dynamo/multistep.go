package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// StepSlot is a step that does step i of a MultiStep, and fills its result. Refused may still clear the result. It counts only once the
// batches up to Applied are durable.
func (p *Partition) StepSlot(now timing.Time, m *wire.MultiStep, i int, result *wire.SlotResult) {
	p.beginStep()
	en, s, tx := &p.en, &m.Steps[i], &p.dispatch.txns
	if en.Host.Observe(m.HLC) != nil || !p.replica().takesSteps(m) {
		return
	}
	switch s.Kind {
	case wire.SlotClock:
		result.Done = true
	case wire.SlotLock, wire.SlotOverwrite:
		*result = tx.Lend(now, m, s)
	case wire.SlotCompare:
		result.Done = p.replica().hasLent(s)
	case wire.SlotCheck:
		result.Carried = tx.CheckCarried(m, s)
		result.Done = result.Carried != nil
	case wire.SlotPropose:
		result.Carried = tx.ProposeCarried(now, m, s)
		result.Done = result.Carried != nil
	case wire.SlotConfirm:
		result.Done = tx.HasCarried(m.Attempt, s.Slot)
	case wire.SlotVote:
		result.Done = p.voter.VoteCarried(now, s)
		if en.Led {
			tx.CheckBallot(now)
		}
	case wire.SlotApply:
		if en.Led {
			result.Done = tx.ApplySpan(now, m.Attempt, s.Slot)
		} else {
			result.Done = p.voter.ApplySpan(m.Attempt, s)
		}
	}
	if en.Out.Step.Batch {
		en.Out.Undo.Result = result
	}
	p.doWork(now)
}

// DropSlot is a step that does a drop of a MultiStep.
func (p *Partition) DropSlot(now timing.Time, d wire.SlotDrop) {
	p.beginStep()
	p.dispatch.txns.DropStored(now, d.Attempt, d.Slot)
	p.doWork(now)
}

// takesSteps reports whether this node is the replica that the sender of a MultiStep takes it for, with all its rows.
func (rp *replica) takesSteps(m *wire.MultiStep) bool {
	if ring.Epoch(m.Epoch) != rp.Place.Ring.Epoch() || !rp.Place.Leads() || rp.OutdatedRows(m.HLC) {
		return false
	}
	return !rp.voter.IsLost() && !rp.Lost.Any() && !rp.transfers.AwaitsCopy()
}

// hasLent does a SlotCompare. It needs no guard, since Prepare, Check or Commit confirms the primary's ballot.
func (rp *replica) hasLent(s *wire.SlotStep) bool {
	reads := object.ReadSet{Keys: make([]object.KeyRef, len(s.Keys)), Elements: request.WithCounts(nil, len(s.Keys)), KeepsStrings: true}
	for i := range s.Keys {
		reads.Keys[i] = s.Keys[i].Ref
	}
	x := &rp.Local
	defer x.Release()
	if err := rp.LoadView(x, &rp.Bufs, s.Slot, &reads, local.FromData); err != nil {
		return false // a Read reports the error
	}
	for i := range x.View.Keys {
		if !rp.digestsAs(&x.View.Keys[i], s.Digests[i]) {
			return false
		}
	}
	return true
}

// RegisterLevels is how many levels PrefetchRegister has.
const RegisterLevels = txn.PrefetchLevels

// PrefetchRegister prefetches one level of the memory that StepSlot and DropSlot touch. It reads the levels above. It is no step.
func (p *Partition) PrefetchRegister(level int) {
	if level == 0 && p.permission.contest != nil {
		prefetch.Of(p.permission.contest)
	}
	p.voter.PrefetchLevel(level)
	p.dispatch.txns.PrefetchLevel(level)
}

// SpanEntry returns this node's entry of a slot in a transaction over several slots; nil if it has none. It is no step.
func (p *Partition) SpanEntry(id object.Stamp, slot object.Slot) *wire.Entry {
	return p.voter.SpanEntry(id, slot)
}
