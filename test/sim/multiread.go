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
	task *task // of the record whose id is the read's number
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
	r := rs.begin(c.task, keys)
	return new(multiread.Evaluator).Eval(r.Read, c.Op, multiread.Part{To: len(c.Op.Reads().Keys)}) == multiread.Answered
}

// begin runs the first pass over some keys, at the read level of a task's record.
func (rs *multiReads) begin(t *task, keys []object.KeyRef) *multiRead {
	n, w := rs.n, rs.n.w
	r := &multiRead{task: t}
	r.Read = multiread.Start(n.time(), rs, multiread.Options{
		Self: n.id, Inc: n.inc, Ring: w.ringOf(n.target), Number: uint64(t.rec.id), Keys: keys, Level: t.rec.levels[0].Level, Timeout: t.rec.timeout,
		SlotOf: layout.Slot, Sick: n.sick, Secret: &w.secret,
	})
	rs.await(r)
	return r
}

// await waits until a pass has ended.
func (rs *multiReads) await(r *multiRead) {
	rs.reads = append(rs.reads, r)
	rs.tick(uint64(r.task.rec.id))
	r.task.wait()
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

// step gives an input to a read that is under way. At the read's end, it wakes its task.
func (rs *multiReads) step(number uint64, input func(*multiread.Read)) {
	i := slices.IndexFunc(rs.reads, func(r *multiRead) bool { return uint64(r.task.rec.id) == number })
	if i < 0 {
		return
	}
	r := rs.reads[i]
	input(r.Read)
	if !r.Done() {
		return
	}
	rs.reads = slices.Delete(rs.reads, i, i+1)
	r.task.wake(0)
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

// snapshot is a read of several slots that locks only the keys that change, like MGET. It takes the place of the server's executor. Each
// command is a part, and each full operation is a record of its own.
type snapshot struct {
	task    *task
	results []result
	read    []bool // by command: its result counts while its key is steady
	ended   bool
}

// takesSnapshot reports whether a record on several slots runs as a snapshot. The other records lock their keys, like SINTER.
func (r *record) takesSnapshot() bool {
	scripted := slices.ContainsFunc(r.commands, func(c command) bool { return c.scripted })
	return !r.write && !r.script && !scripted && !r.locks && r.levels[0] == atQuorum && r.id%4 != 0
}

// readSnapshot starts a client's snapshot.
func (c *client) readSnapshot(n *node, rec *record) {
	rec.spans, rec.unlocked = true, true
	s := &snapshot{task: &task{node: n, rec: rec, timeout: rec.timeout}, results: make([]result, len(rec.commands)), read: make([]bool, len(rec.commands))}
	s.task.start(s.run, func(err error) {
		s.ended = true
		n.w.conclude(rec, err, s.results)
		n.w.totals.effects[snapshots] += b2u(err == nil)
		c.answered(rec)
	})
}

func (s *snapshot) run() error {
	n, rec := s.task.node, s.task.rec
	keys := make([]object.KeyRef, len(rec.commands))
	for i, c := range rec.commands {
		keys[i] = n.w.plan.keys[c.key].ref()
	}
	r := n.multiReads.begin(s.task, keys)
	for {
		ran, err := s.readParts(r.Read)
		if err != nil {
			return err
		}
		r.Recheck(n.time(), ran)
		n.multiReads.await(r)
		if r.Confirmed() {
			return nil
		}
	}
}

// readParts gives each command a result. ran says that a full operation was needed.
func (s *snapshot) readParts(r *multiread.Read) (ran bool, err error) {
	var unsteady []int
	for i := 0; i < len(s.read) && err == nil; i++ {
		part := multiread.Part{From: i, To: i + 1}
		if s.read[i] && r.Steady(part) {
			continue
		}
		alone := *s.task.rec
		alone.commands, alone.before = alone.commands[i:i+1], alone.before[i:i+1]
		alone.multi, alone.shared, alone.spans = false, false, false
		o := s.task.node.w.newOp(&alone)
		result := new(multiread.Evaluator).Eval(r, o, part)
		s.read[i] = result != multiread.Unsteady
		switch result {
		case multiread.Answered:
			s.results[i] = o.results[0]
		case multiread.Incomplete:
			ran, err = true, s.readFully([]int{i})
		case multiread.Unsteady:
			unsteady = append(unsteady, i)
		}
	}
	if err != nil || len(unsteady) == 0 {
		return ran, err
	}
	return true, s.readFully(unsteady)
}

// readFully runs some commands as one operation.
func (s *snapshot) readFully(indexes []int) error {
	n, w, whole := s.task.node, s.task.node.w, s.task.rec
	if len(n.parts) == 0 {
		return errBroken
	}
	commands := make([]command, len(indexes))
	for at, i := range indexes {
		commands[at] = whole.commands[i]
	}
	w.guests++
	rec := w.invoke(w.plan.clients+w.guests, n, commands, whole.levels, len(commands) > 1 && !whole.shared, whole.timeout)
	rec.locks, rec.shared = true, len(commands) > 1 && whole.shared
	w.begin(n, rec, &client{w: w, guest: true, told: func(*record) {
		if !s.ended && n.up {
			s.task.wake(0)
		}
	}})
	s.task.wait()
	for at := 0; at < len(indexes) && rec.err == nil; at++ {
		s.results[indexes[at]] = rec.results[at]
	}
	return rec.err
}
