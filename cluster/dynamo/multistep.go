package dynamo

import (
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// maxLentBytes limits the keys or entries in the reply to a MultiStep. Each step gets an equal share.
const maxLentBytes = 4 << 20

// StepSlot is a step that does step i of a MultiStep, and fills its result. Refused may still clear the result. It counts only once the
// batches up to Applied are durable.
func (p *Partition) StepSlot(now Time, m *wire.MultiStep, i int, result *wire.SlotResult) {
	p.beginStep()
	en, s, tx := &p.en, &m.Steps[i], p.coord.ops.txns
	if en.Host.Observe(m.HLC) != nil || !p.replica.takesSteps(m) {
		return
	}
	switch s.Kind {
	case wire.SlotLock:
		*result = p.coord.lend(now, m, s)
	case wire.SlotCompare:
		result.Done = p.replica.hasLent(s)
	case wire.SlotCheck, wire.SlotPropose:
		result.Carried = p.coord.carry(now, m, s)
		result.Done = result.Carried != nil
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
func (p *Partition) DropSlot(now Time, d wire.SlotDrop) {
	p.beginStep()
	p.coord.ops.txns.DropStored(now, d.Attempt, d.Slot)
	p.doWork(now)
}

// takesSteps reports whether this node is the replica that the sender of a MultiStep takes it for, with all its rows.
func (rp *replica) takesSteps(m *wire.MultiStep) bool {
	if ring.Epoch(m.Epoch) != rp.Place.Ring.Epoch() || !rp.Place.Leads() || rp.OutdatedRows(m.HLC) {
		return false
	}
	return !rp.voter.IsLost() && !rp.Lost.Any() && !rp.transfers.AwaitsCopy()
}

// lend does a SlotLock. The clock's reading in the reply reaches the follower that compares, so a majority knows of a passed expiry.
func (co *coordinator) lend(now Time, m *wire.MultiStep, step *wire.SlotStep) (declined wire.SlotResult) {
	s := request.SpanStep{Step: wire.Step{
		Kind: wire.StepLock, ID: m.Attempt, Age: m.Attempt, Patience: m.Patience, Lasts: m.Lasts, Home: m.Home,
		Keys: step.Keys, MaxBytes: uint32(maxLentBytes / len(m.Steps)),
	}}
	if !co.claim.undisputed() || s.DecodeReads() != nil {
		return declined
	}
	reads, x := s.Reads(), &co.Local
	if !co.ops.txns.MayLend(s.ID, step.Slot, reads.Keys) {
		return declined
	}
	defer x.Release()
	if err := co.LoadView(x, &co.Bufs, step.Slot, &reads, local.FromData); err != nil || !lendable(x.View.Keys, int(s.MaxBytes)) {
		return declined // a StepLock reports the error
	}
	issued, ok := co.Host.Tick(0, 1)
	if !ok {
		return declined
	}
	digests := make([]uint64, len(x.View.Keys))
	for i := range x.View.Keys {
		digests[i] = x.View.Keys[i].Digest(co.Opts.Secret)
		x.View.Keys[i].Look(issued)
	}
	if s.Eval(nil, &x.View, nil); s.Reply.Verdict != wire.VerdictDone {
		return declined
	}
	co.ops.txns.Lend(now, &s, step.Slot, issued)
	r := &s.Reply
	return wire.SlotResult{
		Done: true, Crowded: co.ops.txns.Crowded(), First: r.First, Token: r.Token, Lender: r.Lender, Disowned: r.Disowned, Keys: r.Keys, Digests: digests,
	}
}

// carry does a SlotCheck or a SlotPropose. It returns nil if it declines.
func (co *coordinator) carry(now Time, m *wire.MultiStep, s *wire.SlotStep) *wire.Carried {
	switch {
	case !co.claim.undisputed():
		return nil
	case s.Kind == wire.SlotCheck:
		return co.ops.txns.CheckCarried(m, s)
	}
	return co.ops.txns.ProposeCarried(now, m, s, maxLentBytes/len(m.Steps))
}

// lendable reports whether equal summaries at a follower are enough for some keys, and whether their rows have at most so many bytes.
func lendable(keys []object.KeyState, bytes int) bool {
	for i := range keys {
		k := &keys[i]
		bytes -= k.Row.EncodedLen()
		for j := range k.Elements {
			bytes -= k.Elements[j].Row.EncodedLen()
		}
		if rows.AfterMissing(k) != 0 {
			return false
		}
	}
	return bytes >= 0 && !needsElements(keys)
}

// hasLent does a SlotCompare. It needs no guard, since Prepare, Check or Commit confirms the primary's ballot. A primary that this node has
// bypassed must send a Read, to be notified.
func (rp *replica) hasLent(s *wire.SlotStep) bool {
	if rp.claim.owesNotice() {
		return false
	}
	reads := object.ReadSet{Keys: make([]object.KeyRef, len(s.Keys)), Elements: request.WithCounts(nil, len(s.Keys))}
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

// owesNotice reports whether an owner has yet to learn that this node has bypassed it.
func (c *claim) owesNotice() bool { return c.contest != nil && len(c.bypassed) > 0 }

// undisputed reports whether this node has the permission to write, and no other owner waits for it.
func (c *claim) undisputed() bool { return len(c.missing) == 0 && !c.Defers() }
