package span

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A Call costs an operation in each partition that it passes. So a transaction on healthy replicas first tries multi-steps, which
// take one message for each node and window of a phase, and no operation:
//
//	Lock              SlotLock at the primary ── SlotCompare at one follower
//	Lock, overwrites  SlotOverwrite at the primary, and at the same time any step at one follower
//	Check             SlotCheck at the primary ── SlotVote at one follower
//	Prepare, Commit   SlotPropose at the primary ── SlotVote at one follower, and perhaps SlotConfirm at the primary
//	Finish            SlotApply at all replicas ── SlotDrop at the primary, which at the home slot is Forget
//	Release           SlotDrop at the primary
//
// A multi-step never waits for keys, merges or repairs. A slot whose step is declined or not answered continues with a Call.

// Courier is the part of a Host that carries multi-steps.
type Courier interface {
	// Ring returns the ring in force; nil turns multi-steps off.
	Ring() *ring.Ring
	// Healthy reports whether a node, which may be this one, is reachable and neither sick nor overloaded.
	Healthy(object.NodeID) bool
	// NewCall returns an empty call. Recycle may use the memory of awaited calls again, except for their Results.
	NewCall() *MultiCall
	Recycle([]*MultiCall)
	// Send sets the ID of the message, and sends it. If it is for this node, Send does the steps and sets the Results.
	Send(*MultiCall)
	// Await returns once the Results of the calls are set and their rows are durable. After the Budget of a message, its Results are nil instead.
	// It is called once for each call, perhaps on the Host that Detach passes. This node's clock has observed the replies by then.
	Await([]*MultiCall)
	// Drop sends a drop to a node, which may be this one. The drop may wait briefly for another message, and may be lost.
	Drop(to object.NodeID, d wire.SlotDrop)
	// Flush sends the drops that wait.
	Flush()
}

// MultiCall is the steps for one node.
type MultiCall struct {
	To      object.NodeID
	Message wire.MultiStep
	Results []wire.SlotResult
	Owner   any // the Courier's

	items []int // by step: the index of its slot in the list that the wave was made for
}

// Reset empties a call, and keeps the memory of its steps. REQUIRES: no link has its message any more.
func (c *MultiCall) Reset() {
	clear(c.Message.Steps)
	*c = MultiCall{Message: wire.MultiStep{Steps: c.Message.Steps[:0]}, Owner: c.Owner, items: c.items[:0]}
}

const (
	// maxMultiReplicas is the most replicas of which the primary and one follower are a majority.
	maxMultiReplicas = 3
	// A window uses multi-steps if it has at most so many keys and bytes, and no range of more elements.
	maxMultiKeys, maxMultiBytes, maxMultiRun = 256, 64 << 10, 64
	// Each step raises these limits, so that a full window of usual keys qualifies.
	keysPerStep, bytesPerStep = 2, 1536
	// multiPatience is how long a node may take. A follower that only compares gets less time, since a Call can ask the other follower.
	multiPatience, comparePatience = 400 * timing.Millisecond, 50 * timing.Millisecond
)

// stepper makes the multi-steps of one attempt, by one ring.
type stepper struct {
	courier  Courier
	ring     *ring.Ring
	self     object.NodeID
	template wire.MultiStep
	healthy  []ring.NodeID // as far as the Courier was asked
	// silent says that a node has not answered. The attempt continues with Calls, or each window could wait for that node again.
	silent bool
}

// newStepper returns nil if the transaction cannot use multi-steps.
func newStepper(t *Transaction, id object.Stamp) *stepper {
	r := t.courier.Ring()
	if r == nil {
		return nil
	}
	budget := max(min(t.Timeout/2, multiPatience)/timing.Millisecond, 1)
	head := wire.Header{Epoch: uint64(r.Epoch()), Asker: t.Options.Inc, Budget: uint32(budget)}
	return &stepper{courier: t.courier, ring: r, self: t.Options.ID, template: wire.MultiStep{Header: head, Attempt: id}}
}

func (s *stepper) replicas(slot object.Slot) []ring.NodeID { return s.ring.Lookup(ring.Slot(slot)) }

func (s *stepper) primary(slot object.Slot) object.NodeID { return object.NodeID(s.replicas(slot)[0]) }

func (s *stepper) near(id ring.NodeID) bool { return s.ring.DC(id) == s.ring.DC(ring.NodeID(s.self)) }

// serves reports whether a slot may use multi-steps. Without a replica in this datacenter, Lock would cross to other datacenters twice.
func (s *stepper) serves(c Courier, slot object.Slot) bool {
	list := s.replicas(slot)
	if len(list) < 2 || len(list) > maxMultiReplicas || len(s.ring.Moving(s.ring.PartitionOf(ring.Slot(slot)))) > 0 {
		return false
	}
	for _, id := range list {
		if slices.Contains(s.healthy, id) {
			continue
		}
		if !c.Healthy(object.NodeID(id)) {
			return false
		}
		s.healthy = append(s.healthy, id)
	}
	return slices.Contains(list, ring.NodeID(s.self)) || slices.ContainsFunc(list, s.near)
}

// follower chooses the follower that compares or votes: this node, else a node of this datacenter, else a node that is asked anyway.
func (s *stepper) follower(slot object.Slot, asked func(object.NodeID) bool) object.NodeID {
	followers := s.replicas(slot)[1:]
	a, b := followers[int(slot)%len(followers)], followers[(int(slot)+1)%len(followers)]
	switch {
	case slices.Contains(followers, ring.NodeID(s.self)):
		return s.self
	case s.near(a) != s.near(b):
		if s.near(b) {
			a = b
		}
	case asked(object.NodeID(b)):
		a = b
	}
	return object.NodeID(a)
}

// wave is calls that are sent together, at most one for each node.
type wave []*MultiCall

func (w wave) find(to object.NodeID) *MultiCall {
	if i := slices.IndexFunc(w, func(c *MultiCall) bool { return c.To == to }); i >= 0 {
		return w[i]
	}
	return nil
}

func (w wave) has(to object.NodeID) bool { return w.find(to) != nil }

// add adds a step for a node to a wave.
func (s *stepper) add(w *wave, to object.NodeID, step wire.SlotStep, item int) {
	c := w.find(to)
	if c == nil {
		c = s.courier.NewCall()
		steps := c.Message.Steps
		c.To, c.Message = to, s.template
		c.Message.Steps, *w = steps, append(*w, c)
	}
	c.Message.Steps, c.items = append(c.Message.Steps, step), append(c.items, item)
}

// send sends a wave. The peers come first, so they work while this node does.
func (s *stepper) send(c Courier, now object.HLC, w wave, patience timing.Time) {
	for _, call := range w {
		call.Message.HLC = now
		call.limit(patience)
		if call.To != s.self {
			c.Send(call)
		}
	}
	if own := w.find(s.self); own != nil {
		c.Send(own)
	}
}

func (c *MultiCall) limit(patience timing.Time) {
	c.Message.Budget = min(c.Message.Budget, uint32(patience/timing.Millisecond))
}

func (s *stepper) await(c Courier, w wave) {
	if len(w) > 0 {
		c.Await(w)
	}
	s.silent = s.silent || slices.ContainsFunc(w, func(call *MultiCall) bool { return call.Results == nil })
}

// eachDone calls fn for the steps that were done.
func (w wave) eachDone(fn func(c *MultiCall, step int)) {
	for _, c := range w {
		if len(c.Results) != len(c.items) {
			continue
		}
		for i := range c.items {
			if c.Results[i].Done {
				fn(c, i)
			}
		}
	}
}

// lockTogether runs a window of locks as multi-steps, if all of them qualify. It returns the calls that are left.
func (ls *loans) lockTogether(calls []*Call) (left []*Call, err error) {
	t := ls.t
	if !ls.mayLockTogether() || t.lockLevel() != atQuorum() || ls.stepper != nil && ls.stepper.silent || !ls.firstAndSmall(calls) {
		return calls, nil
	}
	s := newStepper(t, ls.id)
	if s == nil || slices.ContainsFunc(calls, func(c *Call) bool { return !s.serves(t.courier, c.Slot) }) {
		return calls, nil
	}
	ls.stepper = s
	lock := s.lock
	if ls.overwrites {
		lock = s.lockForOverwrite
	}
	first := &calls[0].Step
	s.template.Patience, s.template.Lasts, s.template.Home, s.template.Heads = first.Patience, first.Lasts, first.Home, first.Heads
	s.template.Unread = ls.unread
	outcomes := lock(t.courier, ls.host, calls)
	ls.memory.exposed = ls.memory.exposed || s.silent
	for i, o := range outcomes {
		if !o.agreed() {
			left = append(left, calls[i]) // it joins the hold, if there is one
			continue
		}
		calls[i].Step.Reply, ls.crowded = o.result.Loan(), ls.crowded || o.result.Crowded
		if err := ls.take(calls[i]); err != nil {
			return nil, err
		}
		p := ls.bySlot[calls[i].Slot]
		p.together, p.spare = true, calls[i]
	}
	return left, nil
}

// mayLockTogether reports whether the attempt may use multi-steps, whose locks have the age of that attempt. Overwrites of random keys seldom
// lose twice, so their second attempt does without its seniority.
func (ls *loans) mayLockTogether() bool {
	return ls.t.Attempts == 1 || ls.t.Attempts == 2 && ls.overwrites && ls.t.lost
}

// releaseUnchanged is release for slots without an entry.
func (ls *loans) releaseUnchanged(parts []*part) {
	var left []*part
	for _, p := range parts {
		if p.together {
			ls.t.courier.Drop(p.lender, wire.SlotDrop{Attempt: ls.id, Slot: p.slot})
		} else {
			left = append(left, p)
		}
	}
	if len(left) < len(parts) {
		ls.t.courier.Flush()
	}
	ls.release(left)
}

// firstAndSmall reports whether locks are the first of their slots, and ask for little.
func (ls *loans) firstAndSmall(calls []*Call) bool {
	for _, c := range calls {
		if c.Step.Token != 0 || c.Step.Batch != 0 {
			return false
		}
		for _, w := range ls.bySlot[c.Slot].waiting {
			if slices.ContainsFunc(w.elements, mayBeMany) {
				return false
			}
		}
	}
	return areSmall(calls)
}

// areSmall reports whether the steps of a window fit into multi-steps, which get no more time for their size.
func areSmall(calls []*Call) bool {
	keys, bytes := 0, 0
	for _, c := range calls {
		keys, bytes = keys+len(c.Step.Keys), bytes+c.Step.Bytes()
	}
	return keys <= maxMultiKeys+keysPerStep*len(calls) && bytes <= maxMultiBytes+bytesPerStep*len(calls)
}

func mayBeMany(e object.ElementRef) bool {
	if r := e.Run; r != nil {
		return r.Most <= 0 || r.Most+r.Skip > maxMultiRun || r.Tally
	}
	return len(e.Sub) == 0 && !e.Count
}

// lock runs locks. Where a follower agrees, a majority has the lent rows.
func (s *stepper) lock(c Courier, h Host, calls []*Call) []outcome {
	x := exchange{stepper: s, calls: calls, patience: multiPatience, followerPatience: comparePatience}
	x.atPrimary = func(call *Call) wire.SlotStep {
		return wire.SlotStep{Kind: wire.SlotLock, Slot: call.Slot, Keys: call.Step.Keys}
	}
	x.atFollower = func(step *wire.SlotStep, r *wire.SlotResult, w wave) (object.NodeID, wire.SlotStep) {
		if r.Lent == nil || len(r.Lent.Digests) != len(step.Keys) {
			return 0, wire.SlotStep{}
		}
		return s.follower(step.Slot, w.has), wire.SlotStep{Kind: wire.SlotCompare, Slot: step.Slot, Keys: step.Keys, Digests: r.Lent.Digests}
	}
	return x.run(c, h)
}
