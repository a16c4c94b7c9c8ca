package span

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A Call costs an operation in each partition that it passes. So a small transaction on healthy replicas first tries multi-steps, which
// take one message for each node and phase, and no operation:
//
//	Lock      SlotLock at the primary ── SlotCompare at one follower
//	Finish    SlotApply at all replicas ── SlotDrop at the primary, which at the home slot is Forget
//
// A multi-step never waits for keys, merges or repairs. A slot whose step is declined or not answered continues with a Call.

// Courier is a Host that carries multi-steps. With any other Host, all steps are Calls.
type Courier interface {
	// Ring returns the ring in force; nil until all members have wire.FeatureLevel5.
	Ring() *ring.Ring
	// Healthy reports whether a node, which may be this one, is reachable and neither sick nor overloaded.
	Healthy(object.NodeID) bool
	// Send sets the ID of the message, and sends it. If it is for this node, Send does the steps and sets the Results.
	Send(*MultiCall)
	// Await returns once the Results are set and their rows are durable. After the Budget of the message, it sets them to nil instead. It is
	// called once for each call, perhaps on the Host that Detach passes. This node's clock has observed the reply by then.
	Await(*MultiCall)
	// Drop sends a drop to a node, which may be this one. The drop may wait briefly for another message, and may be lost.
	Drop(to object.NodeID, d wire.SlotDrop)
}

// MultiCall is the steps for one node.
type MultiCall struct {
	To      object.NodeID
	Message wire.MultiStep
	Results []wire.SlotResult
	Owner   any // the Courier's

	items []int // by step: the index of its slot in the list that the wave was made for
}

const (
	// maxMultiReplicas is the most replicas of which the primary and one follower are a majority.
	maxMultiReplicas = 3
	// A transaction locks by multi-steps if its Lock has at most so many keys and bytes, and no range of more elements.
	maxMultiKeys, maxMultiBytes, maxMultiRun = 256, 64 << 10, 64
	// multiPatience is how long a node may take. A follower that only compares gets less time, since a Call can ask the other follower.
	multiPatience, comparePatience = 400 * dynamo.Millisecond, 50 * dynamo.Millisecond
)

// stepper makes the multi-steps of one attempt, by one ring.
type stepper struct {
	ring     *ring.Ring
	self     object.NodeID
	template wire.MultiStep
	healthy  []ring.NodeID // as far as the Courier was asked
}

// newStepper returns nil if the transaction cannot use multi-steps.
func newStepper(t *Transaction, id object.Stamp) *stepper {
	if t.courier == nil {
		return nil
	}
	r := t.courier.Ring()
	if r == nil {
		return nil
	}
	budget := max(min(t.Timeout/2, multiPatience)/dynamo.Millisecond, 1)
	head := wire.Header{Epoch: uint64(r.Epoch()), Asker: t.Options.Inc, Budget: uint32(budget)}
	return &stepper{ring: r, self: t.Options.ID, template: wire.MultiStep{Header: head, Attempt: id}}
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

// comparer chooses the follower that compares a slot: this node, else a node of this datacenter, else a node that the wave asks anyway.
func (s *stepper) comparer(slot object.Slot, w wave) object.NodeID {
	followers := s.replicas(slot)[1:]
	a, b := followers[int(slot)%len(followers)], followers[(int(slot)+1)%len(followers)]
	switch {
	case slices.Contains(followers, ring.NodeID(s.self)):
		return s.self
	case s.near(a) != s.near(b):
		if s.near(b) {
			a = b
		}
	case w.find(object.NodeID(b)) != nil:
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

// add adds a step for a node to a wave.
func (s *stepper) add(w *wave, to object.NodeID, step wire.SlotStep, item int) {
	c := w.find(to)
	if c == nil {
		const room = 8
		c = &MultiCall{To: to, Message: s.template, items: make([]int, 0, room)}
		c.Message.Steps, *w = make([]wire.SlotStep, 0, room), append(*w, c)
	}
	c.Message.Steps, c.items = append(c.Message.Steps, step), append(c.items, item)
}

// send sends a wave. The peers come first, so they work while this node does.
func (s *stepper) send(c Courier, now object.HLC, w wave) {
	for _, call := range w {
		m := &call.Message
		if m.HLC = now; call.To == s.self {
			continue
		}
		if m.Steps[0].Kind == wire.SlotCompare { // locks come first
			m.Budget = min(m.Budget, uint32(comparePatience/dynamo.Millisecond))
		}
		c.Send(call)
	}
	if own := w.find(s.self); own != nil {
		c.Send(own)
	}
}

func (w wave) await(c Courier) {
	for _, call := range w {
		c.Await(call)
	}
}

// eachDone calls fn for the steps that were done.
func (w wave) eachDone(fn func(item int, step *wire.SlotStep, result *wire.SlotResult)) {
	for _, c := range w {
		if len(c.Results) != len(c.items) {
			continue
		}
		for i, item := range c.items {
			if c.Results[i].Done {
				fn(item, &c.Message.Steps[i], &c.Results[i])
			}
		}
	}
}

// lockTogether runs locks as multi-steps, if all of them qualify. It returns the calls that are left.
func (ls *loans) lockTogether(calls []*Call) (left []*Call, err error) {
	t := ls.t
	if t.Attempts > 1 || t.lockLevel() != atQuorum() || !ls.firstAndSmall(calls) {
		return calls, nil
	}
	s := newStepper(t, ls.id)
	if s == nil || slices.ContainsFunc(calls, func(c *Call) bool { return !s.serves(t.courier, c.Slot) }) {
		return calls, nil
	}
	for i, agreed := range s.lock(t.courier, ls.host, calls) {
		if !agreed {
			left = append(left, calls[i]) // it joins the hold, if there is one
			continue
		}
		if err := ls.take(calls[i]); err != nil {
			return nil, err
		}
		ls.bySlot[calls[i].Slot].together = true
	}
	return left, nil
}

// firstAndSmall reports whether locks are the first of their slots, and ask for little. A multi-step gets no more time for its size.
func (ls *loans) firstAndSmall(calls []*Call) bool {
	keys, bytes := 0, 0
	for _, c := range calls {
		if c.Step.Token != 0 || c.Step.Batch != 0 {
			return false
		}
		keys, bytes = keys+len(c.Step.Keys), bytes+c.Step.Bytes()
		for _, w := range ls.bySlot[c.Slot].waiting {
			if slices.ContainsFunc(w.elements, mayBeMany) {
				return false
			}
		}
	}
	return keys <= maxMultiKeys && bytes <= maxMultiBytes
}

func mayBeMany(e object.ElementRef) bool {
	if r := e.Run; r != nil {
		return r.Most <= 0 || r.Most+r.Skip > maxMultiRun || r.Tally
	}
	return len(e.Sub) == 0 && !e.Count
}

// lock gives the calls their replies. It returns, by call, whether a majority has the lent rows.
//
// Invariant: a follower compares after the primary has locked. An earlier comparison could miss a write that the primary lacks too.
func (s *stepper) lock(c Courier, h Host, calls []*Call) (agreed []bool) {
	s.template.Patience, s.template.Lasts, s.template.Home = calls[0].Step.Patience, calls[0].Step.Lasts, calls[0].Step.Home
	var own, peers, last wave
	for i, call := range calls {
		w, to := &peers, s.primary(call.Slot)
		if to == s.self {
			w = &own
		}
		s.add(w, to, wire.SlotStep{Kind: wire.SlotLock, Slot: call.Slot, Keys: call.Step.Keys}, i)
	}
	s.send(c, h.Now(), own)
	s.addCompares(&peers, own)
	s.send(c, h.Now(), peers)
	peers.await(c)
	s.addCompares(&last, peers)
	s.send(c, h.Now(), last)
	last.await(c)
	own.await(c)

	lent, same := make([]bool, len(calls)), make([]bool, len(calls))
	slices.Concat(own, peers, last).eachDone(func(i int, step *wire.SlotStep, result *wire.SlotResult) {
		if step.Kind == wire.SlotCompare {
			same[i] = true
			return
		}
		lent[i], calls[i].Step.Reply = true, result.Loan()
	})
	for i := range lent {
		lent[i] = lent[i] && same[i]
	}
	return lent
}

// addCompares adds a SlotCompare to a wave for each loan of an earlier wave.
func (s *stepper) addCompares(w *wave, locks wave) {
	locks.eachDone(func(i int, step *wire.SlotStep, result *wire.SlotResult) {
		if step.Kind == wire.SlotLock && len(result.Digests) == len(step.Keys) {
			s.add(w, s.comparer(step.Slot, *w), wire.SlotStep{Kind: wire.SlotCompare, Slot: step.Slot, Keys: step.Keys, Digests: result.Digests}, i)
		}
	})
}

// applier has prepared entries applied by multi-steps.
type applier struct {
	*stepper
	slots []preparedSlot
	sent  wave
	home  bool // the home slot may use multi-steps too
}

// applyTogether sends SlotApply for the entries that qualify, and removes them from the finisher. It returns nil if there are none.
//
// These rows do not travel behind the primary's earlier messages. So only slots qualify whose keys were free and in sync at the Lock.
func (c *committer) applyTogether(f *finisher) *applier {
	s := newStepper(c.Transaction, c.id)
	if s == nil {
		return nil
	}
	qualifies := func(slot object.Slot) bool { return c.bySlot[slot].together && s.serves(c.courier, slot) }
	a, left := &applier{stepper: s, home: qualifies(f.home)}, f.left[:0]
	for _, p := range f.left {
		if !qualifies(p.slot) {
			left = append(left, p)
			continue
		}
		for _, id := range s.replicas(p.slot) {
			s.add(&a.sent, object.NodeID(id), wire.SlotStep{Kind: wire.SlotApply, Slot: p.slot}, len(a.slots))
		}
		a.slots = append(a.slots, p)
	}
	if f.left = left; len(a.slots) == 0 {
		return nil
	}
	s.send(c.courier, c.host.Now(), a.sent)
	return a
}

// conclude is finisher.conclude for a transaction with an applier. calls are the ended calls of the finisher.
//
// An entry is dropped only if all replicas have its rows. Otherwise Finish has the primary send the rows, or keep hints.
func (a *applier) conclude(h Host, f *finisher, calls []*Call) {
	c := h.(Courier)
	a.sent.await(c)
	stored := make([]int, len(a.slots))
	a.sent.eachDone(func(i int, _ *wire.SlotStep, _ *wire.SlotResult) { stored[i]++ })
	drop := func(slot object.Slot) { c.Drop(a.primary(slot), wire.SlotDrop{Attempt: f.id, Slot: slot}) }
	missed := finisher{id: f.id, level: f.level}
	for i, p := range a.slots {
		if stored[i] == len(a.replicas(p.slot)) {
			drop(p.slot)
		} else {
			missed.left = append(missed.left, p)
		}
	}
	if f.left = append(f.left, missed.left...); a.home && len(f.left) == 0 {
		drop(f.home)
		return
	}
	f.conclude(h, append(calls, missed.send(h)...), h.Run)
}
