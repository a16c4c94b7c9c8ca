package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/operation/multiread"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Every other plain read without elements runs as one slot of an MGET, which also reads keys of other slots. The checkers judge its answer
// like that of any read.

// multiReads is a node's driver of package multiread.
type multiReads struct {
	n      *node
	reader dynamo.SlotReader
	reads  []*multiRead
}

type multiRead struct {
	*multiread.Read
	call   *call
	agreed bool // the call has its reply
}

func (rs *multiReads) forget() { rs.reads = nil }

// run runs a client's call as a multi-read, if it can be one. If the result is false, the call must run as a full operation.
func (rs *multiReads) run(c *call) (agreed bool) {
	n, w, rec := rs.n, rs.n.w, c.rec
	if rec.write || rec.script || rec.id%2 == 0 || c.ReadLevel == atLinear || len(n.parts) == 0 || len(c.Op.Reads().Elements) > 0 {
		return false
	}
	keys := c.Op.Reads().Keys
	for i := range w.plan.keys {
		if k := &w.plan.keys[i]; k.slot != c.Slot && k.db == keys[0].DB && (i+int(rec.id))%3 == 0 {
			keys = append(keys, k.ref())
		}
	}
	r := &multiRead{call: c}
	r.Read = multiread.Start(n.time(), rs, multiread.Options{
		Self: n.id, Inc: n.inc, Ring: w.ringOf(n.target), Number: uint64(rec.id), Keys: keys, Level: c.ReadLevel.Level, Timeout: rec.timeout,
		SlotOf: layout.Slot, Sick: n.sick,
	})
	rs.reads = append(rs.reads, r)
	rs.tick(uint64(rec.id))
	c.task.wait()
	return r.agreed
}

func (rs *multiReads) tick(number uint64) {
	n := rs.n
	rs.step(number, func(r *multiread.Read) {
		r.Tick(n.time())
		if !r.Done() {
			n.w.after(max(n.virtual(r.NextTick())-n.w.now, 20*microsecond), n, func() { rs.tick(number) })
		}
	})
}

// step gives an input to a read that is under way. At the read's end, it wakes the call's task.
func (rs *multiReads) step(number uint64, input func(*multiread.Read)) {
	i := slices.IndexFunc(rs.reads, func(r *multiRead) bool { return uint64(r.call.rec.id) == number })
	if i < 0 {
		return
	}
	r, c := rs.reads[i], rs.reads[i].call
	input(r.Read)
	if !r.Done() {
		return
	}
	rs.reads = slices.Delete(rs.reads, i, i+1)
	r.agreed = new(multiread.Evaluator).EvalSlot(r.Read, c.Op, c.Slot)
	c.task.wake(0)
}

// receive reports whether a message belongs to a multi-read, and handles it.
func (rs *multiReads) receive(from *node, m wire.Message) bool {
	n := rs.n
	switch m := m.(type) {
	case *wire.MultiRead:
		slots, seen := rs.read(m)
		rs.n.whenDurable(seen, func() {
			rs.Send(from.id, &wire.MultiReadReply{Header: wire.Header{HLC: n.Now(), ID: m.ID, Asker: m.Asker}, Slots: slots})
		})
	case *wire.MultiReadReply:
		if err := n.Observe(m.HLC); err != nil {
			m = &wire.MultiReadReply{Header: m.Header, Status: wire.StatusDrift}
		}
		rs.step(multiread.NumberOf(m.ID), func(r *multiread.Read) { r.Receive(n.time(), from.id, m) })
	default:
		return false
	}
	return true
}

func (rs *multiReads) read(m *wire.MultiRead) (slots []wire.SlotReply, seen []batch) {
	n := rs.n
	slots = make([]wire.SlotReply, len(m.Slots))
	for i := 0; i < len(slots) && len(n.parts) > 0; i++ {
		p := n.w.partitionOf(m.Slots[i].Slot)
		part := n.parts[p]
		slots[i].Digest, slots[i].States = rs.reader.Read(part, nil, m, i)
		if part.Applied() > n.durable[p] {
			seen = append(seen, batch{part: p, number: part.Applied()})
		}
	}
	return slots, seen
}

// ReadOwn implements multiread.Host.
func (rs *multiReads) ReadOwn(m *wire.MultiRead) (slots []wire.SlotReply, durable bool) {
	slots, seen := rs.read(m)
	if len(seen) > 0 {
		rs.n.whenDurable(seen, func() {
			rs.step(multiread.NumberOf(m.ID), func(r *multiread.Read) { r.OwnDurable(rs.n.time(), m.ID) })
		})
	}
	return slots, len(seen) == 0
}

// Now implements multiread.Host.
func (rs *multiReads) Now() object.HLC { return rs.n.Now() }

// Alive implements multiread.Host.
func (rs *multiReads) Alive(id object.NodeID) bool { return rs.n.Alive(id) }

// Send implements multiread.Host.
func (rs *multiReads) Send(to object.NodeID, m wire.Message) bool {
	rs.n.send(to, m)
	return true
}

// Hedge implements multiread.Host.
func (rs *multiReads) Hedge(questions int) bool { return rs.n.Hedge(questions) }
