package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/internal/route"
)

// call is an operation on a node.
type call struct {
	dynamo.Request
	rec    *record
	op     *op
	node   *node
	part   int
	client *client // nil: the final reads
	gone   bool    // the client does not wait any more
	held   bool    // it waits for a sync, or for the clock's ceiling: the driver's doing, not the core's
	again  bool    // it will begin again, for the ceiling's sake. What was answered within Begin is looked at twice

	pending bool // it has waited for other nodes
	due     Time // its first deadline

	stepped func(error) // of a step of a task, which has no op and no client: it gets the result
}

// patience is how much longer than the deadline a client waits.
const patience = 300 * millisecond

// begin hands an operation to a node.
func (w *world) begin(n *node, rec *record, cl *client) {
	chosen := rec.route(w)
	if chosen.Path == route.TwoPhase {
		cl.coordinate(n, rec)
		return
	}
	rec.atomic = chosen.Atomic
	c := &call{rec: rec, node: n, client: cl, op: &op{w: w, rec: rec}}
	c.Op, c.Slot, c.Write = c.op, w.plan.keys[rec.commands[0].key].slot, rec.write
	c.ReadLevel, c.WriteLevel = rec.levels[0], rec.levels[1]
	c.Route, c.Atomic, c.Aside = chosen, chosen.Atomic, rec.commands[0].verb.sweeps()
	c.submit()
}

// route asks the product how an operation runs. The simulated node has no joint operations, so it routes as a member of a cluster even
// while it is alone. The keys of a group are like those of a one-slot database, and a flush is one command on one partition.
func (r *record) route(w *world) route.Route {
	first := &r.commands[0]
	compound := len(r.commands) > 1 && first.verb != verbFlush
	op := route.Operation{
		Write: r.write, Level: r.levels[b2u(r.write)], Compound: compound, SeveralSlots: compound && w.plan.spans(r.commands),
		OneSlotDB: w.plan.groupOf(first.key) != nil, Unrepeatable: slices.ContainsFunc(r.commands, func(c command) bool { return c.verb.unrepeatable() }),
		Pops: slices.ContainsFunc(r.commands, func(c command) bool { return c.verb == verbPop }), Flush: first.verb == verbFlush,
	}
	return route.Choose(op, route.Cluster{Replicas: w.ring.Replicas(), PlainTransactions: !r.transacts})
}

func (c *call) submit() {
	c.node.w.after(0, c.node, func() { c.node.multiReads.start(c) })
	c.register()
}

// register gives the call its deadline. The caller starts it.
func (c *call) register() {
	n, w, rec := c.node, c.node.w, c.rec
	c.part, c.Deadline = w.partitionOf(c.Slot), n.time()+rec.timeout
	c.due, n.calls = c.Deadline, append(n.calls, c)
	life := n.life
	w.after(rec.timeout+rec.timeout/50+patience, nil, func() { c.giveUp(life, 0) })
}

// postponed returns how far the core has moved the deadline, because the call has waited for its turn. A real driver follows that too.
func (c *call) postponed() Time {
	t := c.Deadline - c.due
	return t + t/50
}

func (c *call) start() {
	n := c.node
	if c.Write || c.stepped != nil {
		n.makeRoom()
	}
	n.step(c.part, func(part *dynamo.Partition) { part.Begin(n.time(), &c.Request) })
	c.pending = !c.Finished
	switch {
	case !c.Finished || !n.has(c):
		// Ready.Done lists it, or has.
	case c.Err == nil && c.Seq > n.durable[c.part]:
		c.held = true
		n.waiting = append(n.waiting, waiting{c.part, c.Seq, c})
	default:
		c.answered(true)
	}
}

func (n *node) has(c *call) bool {
	for _, have := range n.calls {
		if have == c {
			return true
		}
	}
	return false
}

// done handles a request that the core has finished.
func (n *node) done(req *dynamo.Request) {
	for _, c := range n.calls {
		if &c.Request == req {
			c.answered(true)
			return
		}
	}
	n.w.fail("I12 answers", -1, "node %d answers a request twice, or one that it was not given", n.index)
}

// answered ends the call. inTime reports that only the core decided when.
func (c *call) answered(inTime bool) {
	n, w := c.node, c.node.w
	if c.again {
		return
	}
	if errors.Is(c.Err, dynamo.ErrClockCeiling) && n.time() < c.Deadline {
		c.held, c.again = true, true
		w.totals.Ceilings++
		w.after(w.plan.syncMean+5*millisecond, n, func() {
			n.mustMakeRoom(0)
			c.Err, c.Finished, c.Seq, c.again = nil, false, 0, false
			c.start()
		})
		return
	}
	n.drop(c)
	if c.gone {
		return
	}
	w.totals.Checks[checkInTime]++
	late := w.now - c.rec.invoked - c.rec.timeout - c.rec.timeout/50 - c.postponed()
	if inTime && !c.held && late > c.mayBeLate() && n.lastPause < c.rec.invoked && !c.slowed() {
		w.fail("I12 answers", c.rec.commands[0].key, "answered %d ms late: %v", late/millisecond, c.rec)
	}
	switch {
	case c.stepped != nil:
		c.gone = true
		c.stepped(c.Err)
	case c.needsRecovery():
		c.startRecovery()
	default:
		c.finish(c.Err)
	}
}

// slowed reports that the core may hold the answer back for a slow disk, as it does for operations that begin again under another
// ring, after an owner has refused them, or after a wait for a locked key. A real driver answers these with a timeout.
func (c *call) slowed() bool { return c.node.slowUntil > c.rec.invoked && c.waitsForDisk() }

// waitsForDisk reports that the answer may wait for a sync, whatever its deadline. The only replica of a key always waits so. Usually its
// driver does that (see held), but the core does while the partition has transactions over several slots.
func (c *call) waitsForDisk() bool {
	w := c.node.w
	k := &w.keys[c.rec.commands[0].key]
	if k.moved || c.node.standsIn > c.rec.invoked || k.replicas == 1 && (w.plan.has(featureSpans) || w.plan.has(featureMixed)) {
		return true
	}
	// A weak write may begin again after a transaction. If it then changes nothing, its answer is like that of a read of this node's rows.
	return c.rec.write && len(c.rec.evaluations) == 0 && w.readNeed(c.rec, c.rec.commands[0].key) == 1
}

// slack is how late an answer may be.
const slack = 50 * millisecond

// mayBeLate is slack, and more for an operation that may have begun again under another ring: the core holds its answer back until its batch
// is on the disk, which takes the sync that was under way and the next one.
func (c *call) mayBeLate() Time {
	if !c.waitsForDisk() {
		return slack
	}
	return slack + c.node.syncTimes[0] + c.node.syncTimes[1]
}

func (c *call) finish(err error) {
	c.gone = true
	w := c.node.w
	w.conclude(c.rec, err, c.op.results)
	if c.rec.outcome == succeeded {
		w.chaser.chase(c.rec)
	}
	if c.client != nil {
		c.client.answered(c.rec)
		return
	}
	w.final.answered(c.rec)
}

// broken is what the client sees when the node dies.
func (c *call) broken() {
	if !c.gone && c.stepped == nil {
		c.finish(errBroken)
	}
	c.gone = true
}

// giveUp ends the client's wait. allowed is how much of postponed it has waited for already.
func (c *call) giveUp(life uint32, allowed Time) {
	if c.gone {
		return
	}
	n := c.node
	if t := c.postponed(); t > allowed {
		n.w.after(t-allowed, nil, func() { c.giveUp(life, t) })
		return
	}
	if n.life == life && n.pausedUntil == 0 && n.lastPause < c.rec.invoked && !c.held && !c.slowed() {
		n.w.fail("I12 answers", c.rec.commands[0].key, "never answered: %v", c.rec)
	}
	if c.stepped == nil { // a task waits as long as its node lives
		c.finish(errBroken)
	}
}

func (n *node) drop(c *call) {
	for i, have := range n.calls {
		if have == c {
			n.calls = append(n.calls[:i:i], n.calls[i+1:]...)
			return
		}
	}
}
