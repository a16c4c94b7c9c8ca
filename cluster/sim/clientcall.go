package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/internal/route"
)

// clientCall is a client's operation in one slot.
//
// I12: unless the node is paused, the operation has its result by its deadline, however slow the disk is. Only a recovery may take longer.
type clientCall struct {
	*call
	op         *op
	client     *client // nil: the final reads
	timesOut   Time    // by the node's clock, without the time that the core grants
	recovering bool
	gone       bool // the client does not wait any more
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
	t := &task{node: n, rec: rec, timeout: rec.timeout}
	c := &clientCall{op: w.newOp(rec), client: cl, timesOut: n.time() + rec.timeout}
	c.call = t.newCall(rec, dynamo.Request{
		Op: c.op, Slot: w.plan.keys[rec.commands[0].key].slot, Write: rec.write, ReadLevel: rec.levels[0], WriteLevel: rec.levels[1],
		Route: chosen, Atomic: chosen.Atomic, Aside: rec.commands[0].verb.sweeps(),
	})
	t.start(c.serve, c.answer)
	c.watch()
}

// route asks the product how an operation runs. The simulated node has no joint operations, so it routes as a member of a cluster even
// while it is alone. The keys of a group are like those of a one-slot database, and a flush is one command on one partition.
func (r *record) route(w *world) route.Route {
	first := &r.commands[0]
	compound := r.script || len(r.commands) > 1 && first.verb != verbFlush
	op := route.Operation{
		Write: r.write, Level: r.levels[b2u(r.write)], Compound: compound, SeveralSlots: compound && w.plan.spans(r.commands),
		OneSlotDB: w.plan.groupOf(first.key) != nil, Unrepeatable: slices.ContainsFunc(r.commands, func(c command) bool { return c.verb.unrepeatable() }),
		Pops: slices.ContainsFunc(r.commands, func(c command) bool { return c.verb == verbPop }), Flush: first.verb == verbFlush,
	}
	return route.Choose(op, route.Cluster{Replicas: w.ring.Replicas(), PlainTransactions: !r.transacts})
}

// serve is the goroutine of the client's connection.
func (c *clientCall) serve() error {
	n, w := c.node, c.node.w
	agreed := n.multiReads.run(c.call)
	recoverable := !agreed && c.run()
	if late := c.lateBy(); late > slack && !n.pausedSince(c.rec.invoked) {
		w.fail("I12 answers", c.rec.commands[0].key, "answered %d ms late: %v", late/millisecond, c.rec)
	}
	if recoverable && !c.gone && c.wantsRecovery() {
		c.recovering, c.view.Timeout = true, w.plan.deadline // only the first try is hurried
		c.runRecovery(c.op)
	}
	return c.Err
}

func (c *clientCall) lateBy() Time { return c.node.time() - c.timesOut - c.granted }

// wantsRecovery reports whether a recoverable call is recovered. A recovery run recovers all that a real node does. Other runs recover
// only transactions, and leave a quarter of them open for the checks of unknown outcomes.
func (c *clientCall) wantsRecovery() bool {
	if c.node.w.plan.has(featureRecovery) {
		return true
	}
	timeout, ok := errors.AsType[*dynamo.TimeoutError](c.Err)
	return ok && timeout.Attempt.Ring != nil && c.rec.id%4 != 0
}

// watch ends the client's wait when its patience is over.
func (c *clientCall) watch() {
	switch n, left := c.node, patience-c.lateBy(); {
	case c.gone, c.recovering:
	case left > 0:
		n.w.after(left+microsecond, nil, c.watch)
	case n.pausedSince(c.rec.invoked):
		c.answer(errBroken)
	default:
		n.w.fail("I12 answers", c.rec.commands[0].key, "never answered: %v", c.rec)
	}
}

// answer gives the client its result, unless the client has gone.
func (c *clientCall) answer(err error) {
	if c.gone {
		return
	}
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
