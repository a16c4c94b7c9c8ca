package sim

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Two in three transactions over several slots may use multi-steps. The others take the slow path, to which multi-steps fall back.

var _ span.Courier = (*task)(nil)

// sentSteps is span.MultiCall.Owner.
type sentSteps struct {
	call   *span.MultiCall
	ended  bool
	waiter *task // nil until Await
}

// end gives a call its first results.
func (s *sentSteps) end(results []wire.SlotResult) {
	if s.ended {
		return
	}
	s.ended, s.call.Results = true, results
	if s.waiter != nil {
		s.waiter.wake(0)
	}
}

// Ring implements span.Courier.
func (t *task) Ring() *ring.Ring {
	if t.rec != nil && t.rec.id%3 == 0 {
		return nil
	}
	return t.node.w.ringOf(t.node.target)
}

// Healthy implements span.Courier.
func (t *task) Healthy(id object.NodeID) bool {
	n := t.node
	return (id == n.id || n.Alive(id)) && !n.sick(id)
}

// Send implements span.Courier.
func (t *task) Send(call *span.MultiCall) {
	n, m, sent := t.node, &call.Message, &sentSteps{call: call}
	call.Owner = sent
	for _, s := range m.Steps {
		t.watch(phaseOf(&s), s.Slot)
	}
	if n.spans.sent == nil {
		n.spans.sent = map[uint64]*sentSteps{}
	}
	n.spans.lastID++
	m.ID, n.spans.sent[n.spans.lastID] = n.spans.lastID, sent
	n.w.after(Time(m.Budget)*millisecond, n, func() {
		delete(n.spans.sent, m.ID)
		sent.end(nil)
	})
	if call.To != n.id {
		n.send(call.To, m)
		return
	}
	results, seen := n.stepSlots(m)
	call.Results = results
	n.whenDurable(seen, func() { sent.end(results) })
}

// phaseOf returns the kind of the Call that a step replaces.
func phaseOf(s *wire.SlotStep) wire.StepKind {
	switch {
	case len(s.Keys) > 0:
		return wire.StepLock
	case s.Kind == wire.SlotApply:
		return wire.StepFinish
	case s.Entry == nil:
		return wire.StepCheck
	case s.Entry.Prepared():
		return wire.StepPrepare
	}
	return wire.StepCommit
}

// Drop implements span.Courier. Each drop waits for a time of its own, so a decision may be dropped before the prepared entries.
func (t *task) Drop(to object.NodeID, d wire.SlotDrop) {
	n := t.node
	t.watch(wire.StepForget, d.Slot)
	n.w.after(oneOf(n.spans.random, 0, n.spans.random.around(10*millisecond)), n, func() {
		m := &wire.MultiStep{Header: wire.Header{HLC: n.Now(), Asker: n.inc}, Drops: []wire.SlotDrop{d}}
		if to == n.id {
			n.stepSlots(m)
		} else {
			n.send(to, m)
		}
	})
}

// Flush implements span.Courier. The wait of a drop stands for a slow link then.
func (*task) Flush() {}

// Await implements span.Courier.
func (t *task) Await(call *span.MultiCall) {
	if sent := call.Owner.(*sentSteps); !sent.ended {
		sent.waiter = t
		t.wait()
	}
}

// receiveSteps reports whether a message belongs to a multi-step, and handles it.
func (n *node) receiveSteps(from *node, m wire.Message) bool {
	switch m := m.(type) {
	case *wire.MultiStep:
		results, seen := n.stepSlots(m)
		if len(m.Steps) == 0 {
			break
		}
		n.whenDurable(seen, func() {
			n.send(from.id, &wire.MultiStepReply{Header: wire.Header{HLC: n.Now(), ID: m.ID, Asker: m.Asker}, Results: results})
		})
	case *wire.MultiStepReply:
		if sent := n.spans.sent[m.ID]; sent != nil && m.Asker == n.inc && n.Observe(m.HLC) == nil {
			sent.end(m.Results)
		}
	default:
		return false
	}
	return true
}

// stepSlots returns the results of a request, and the batches that must be durable before they count.
func (n *node) stepSlots(m *wire.MultiStep) (results []wire.SlotResult, seen []batch) {
	n.makeRoom()
	results = make([]wire.SlotResult, len(m.Steps))
	for i := 0; i < len(results) && len(n.parts) > 0; i++ {
		p, last := n.w.partitionOf(m.Steps[i].Slot), uint64(0)
		n.trail.HearStep(uint16(p), m, i)
		n.step(p, func(part *dynamo.Partition) {
			part.StepSlot(n.time(), m, i, &results[i])
			last = part.Applied()
		})
		if results[i].Done {
			n.w.totals.slotSteps[m.Steps[i].Kind]++
			seen = append(seen, batch{part: p, number: last})
		}
	}
	for i := 0; i < len(m.Drops) && len(n.parts) > 0; i++ {
		n.step(n.w.partitionOf(m.Drops[i].Slot), func(part *dynamo.Partition) { part.DropSlot(n.time(), m.Drops[i]) })
	}
	return results, seen
}
