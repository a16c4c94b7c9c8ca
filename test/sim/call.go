package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// call is an operation in one slot, and the operation.Host of its machine. It waits and steps the core, and the machine decides.
type call struct {
	request.Request
	machine operation.Machine
	view    operation.Node

	rec  *record
	node *node
	task *task // runs the machine
	part int

	core    *request.Request // the core's copy; nil: the next try makes it
	pending *coreTry         // nil: none
	granted Time             // how far the core has moved the deadline
}

// newCall returns a call whose timeout begins now.
func (t *task) newCall(rec *record, r request.Request) *call {
	n := t.node
	c := &call{Request: r, rec: rec, node: n, task: t, part: n.w.partitionOf(r.Slot)}
	c.view = operation.Node{
		View: recovery.View{
			Timeout: rec.timeout, Time: n.time, Clock: n.Now, Alive: n.Alive,
			Ring:   func() *ring.Ring { return n.w.ringOf(n.target) },
			Linked: func(id object.NodeID) bool { return n.linked(n.w.nodeOf(id)) },
		},
		BusyUntil: func() Time { return 0 }, // a step takes no time
	}
	c.machine.Init(&c.Request, c, &c.view, n.time())
	return c
}

// run starts the call, and waits for its result.
func (c *call) run() (recoverable bool) {
	c.machine.Start(c.node.time())
	return c.machine.Finish()
}

// Begin implements operation.Partition.
func (c *call) Begin(now Time) {
	n := c.node
	if c.core == nil {
		c.core = new(request.Request)
	}
	operation.Lend(&c.Request, c.core)
	try := &coreTry{node: n, rec: c.rec, req: c.core, began: n.w.now, deadline: c.Deadline}
	taken := n.offer(c.part, func(f *dynamo.FastPath, part *dynamo.Partition) bool { return f.Begin(part, now, c.core) })
	if taken {
		c.pending, n.tries = try, append(n.tries, try)
		return
	}
	n.step(c.part, func(part *dynamo.Partition) {
		part.Begin(now, c.core)
		if !c.core.Finished {
			c.pending, n.tries = try, append(n.tries, try)
		}
	})
	if c.core.Finished && !try.ended { // within Begin, or because the store has refused the batch
		c.pending = nil
		try.end()
	}
	c.takeBack(try)
}

func (c *call) takeBack(try *coreTry) {
	c.granted += c.core.Deadline - try.deadline
	try.deadline = c.core.Deadline
	operation.TakeBack(&c.Request, c.core)
}

// Pending implements operation.Partition.
func (c *call) Pending() bool { return c.pending != nil }

// Sleep implements operation.Host.
func (c *call) Sleep(t Time) { c.task.Sleep(t) }

// Await implements operation.Partition. Like a real node, it gives the core a tick at the deadline only if the core has asked for it.
func (c *call) Await() {
	n, try := c.node, c.pending
	for !try.ended && n.time() < c.Deadline {
		try.wake = c.task.alarm(c.Deadline)
		c.task.wait()
	}
	if at, armed := n.parts[c.part].NextTimer(); !try.ended && armed && at <= n.time() {
		n.tick(c.part)
	}
	c.takeBack(try)
	if try.ended {
		c.pending = nil
	}
}

// Abandon implements operation.Partition.
func (c *call) Abandon() error {
	c.pending.abandon()
	c.pending, c.core = nil, nil
	return c.diskTimeout()
}

// diskTimeout returns the error of a call that is not durable at its deadline.
func (c *call) diskTimeout() error {
	c.node.w.totals.diskTimeouts++
	return &request.TimeoutError{Acks: quorum.Count{Need: 1, Of: len(c.view.Ring().Lookup(ring.Slot(c.Slot)))}}
}

// Commit implements operation.Disk. The simulated disk syncs without being asked.
func (*call) Commit() {}

// AwaitDurable implements operation.Disk.
func (c *call) AwaitDurable() error {
	for n := c.node; c.Seq > n.durable[c.part]; {
		if n.time() >= c.Deadline {
			return c.diskTimeout()
		}
		n.whenDurable([]batch{{part: c.part, number: c.Seq}}, c.task.alarm(c.Deadline))
		c.task.wait()
	}
	return nil
}

// NearCeiling implements operation.Disk.
func (c *call) NearCeiling() bool {
	n := c.node
	return !n.clock.HasRoom(n.clock.Physical()) || n.meetsCeiling()
}

// AwaitCeiling implements operation.Disk. Only a slow disk takes time to raise the ceiling.
func (c *call) AwaitCeiling() error {
	n, w := c.node, c.node.w
	if n.slowUntil > w.now {
		takes, left := w.plan.syncMean+w.disk.around(10*millisecond), max(c.Deadline-n.time(), 0)
		c.task.Sleep(min(takes, left))
		if takes > left {
			return request.ErrClockCeiling
		}
	}
	return n.clock.MakeRoom(hlc.Margin)
}

// Overloaded implements operation.Obstacles. The simulated links have no queues.
func (*call) Overloaded(Time) bool { return false }

// Walk implements operation.Obstacles. No simulated request sets ReadsLong, so the error stays and fails I12.
func (c *call) Walk() error { return c.Err }

// Fetch implements operation.Obstacles. Only a standalone node fails a try for a row in the tier.
func (*call) Fetch() bool { return false }

// Prepare implements operation.Obstacles. All rows are in memory.
func (*call) Prepare() {}

// coreTry is a request that the core has got.
//
// I12: the core finishes each request once, and by its deadline. The machine's own TIMEOUT hides a late core from the client, so this check
// goes on after the machine has abandoned the try.
type coreTry struct {
	node     *node
	rec      *record
	req      *request.Request
	began    Time
	deadline Time // of req, when its call last looked
	ended    bool
	wake     func() // nil until a task waits
}

// slack is how late an answer may be.
const slack = 50 * millisecond

// done handles a request that the core has finished.
func (n *node) done(req *request.Request) {
	i := slices.IndexFunc(n.tries, func(t *coreTry) bool { return t.req == req })
	if i < 0 {
		n.w.fail("I12 answers", -1, "node %d answers a request twice, or one that it was not given", n.index)
		return
	}
	n.tries[i].end()
}

func (t *coreTry) end() {
	n := t.node
	t.ended, n.tries = true, slices.DeleteFunc(n.tries, func(o *coreTry) bool { return o == t })
	n.w.totals.Ceilings += b2u(errors.Is(t.req.Err, request.ErrClockCeiling))
	t.checkInTime()
	if t.wake != nil {
		t.wake()
	}
}

// abandon is called when the machine stops waiting. Before the deadline, the core may still evaluate an operation that a real connection
// would reuse.
func (t *coreTry) abandon() {
	n := t.node
	if early := t.req.Deadline - n.time(); early > 0 {
		n.w.fail("I12 answers", t.rec.commands[0].key, "abandoned %d ms before the core's deadline: %v", early/millisecond, t.rec)
	}
	t.watch()
}

// watch checks an abandoned try until it ends.
func (t *coreTry) watch() {
	if !t.ended {
		t.checkInTime()
		t.node.w.after(slack, t.node, t.watch)
	}
}

func (t *coreTry) checkInTime() {
	n, w := t.node, t.node.w
	w.totals.Checks[checkInTime]++
	late := min(n.time()-t.req.Deadline, w.now-t.began) // after a pause, a try can begin after its deadline
	if late <= slack || n.pausedSince(t.began) {
		return
	}
	// A batch is durable after the sync that was under way, and the next sync.
	if t.waitsForDisk() && (n.slowUntil > t.began || late <= slack+n.syncTimes[0]+n.syncTimes[1]) {
		return
	}
	w.fail("I12 answers", t.rec.commands[0].key, "the core is %d ms late (finished: %t): %v", late/millisecond, t.ended, t.rec)
}

// waitsForDisk reports whether the core may hold the answer back for a sync, whatever its deadline. It does so for operations that begin
// again under another ring, after an owner has refused them, or after a wait for a locked key. At the only replica of a key, it also does
// so while the partition has transactions over several slots.
func (t *coreTry) waitsForDisk() bool {
	w, rec := t.node.w, t.rec
	k := &w.keys[rec.commands[0].key]
	if k.moved || t.node.standsIn > t.began || k.replicas == 1 && (w.plan.has(featureSpans) || w.plan.has(featureMixed)) {
		return true
	}
	// A weak write may begin again after a transaction. If it then changes nothing, its answer is like that of a read of this node's rows.
	// A forwarded read begins again when its replica is late.
	return (rec.write || w.plan.judgesLate()) && len(rec.evaluations) == 0 && w.readNeed(rec, rec.commands[0].key) == 1
}
