package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
)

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
