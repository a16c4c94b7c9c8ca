package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/datatype/object"
)

// Call is one operation that runs through a node. Set Op, Write, and Slot or Multi. Set the levels and the Deadline if they
// are not the defaults. Then Start and Finish it. Afterwards it can be Reset and used again.
//
// Err is set by Start or Finish if the operation failed; then its reply is void. Errors of the core are passed unchanged.
type Call struct {
	request.Request

	// Present may be set to a recent result of Node.Present. Calls that start one after the other then share one reading of the
	// wall clock, which costs a thirtieth of a GET. Only the first try uses it.
	Present object.HLC
	// Multi is set in place of Slot if the keys are in several slots. A call that is not pending and has changed nothing may be started
	// again with Multi, and then needs only one Finish. That suits a script which has met a key of another slot.
	Multi *MultiSlot
	// MultiRead is set in place of Slot and Multi for a read of several slots that need not be atomic.
	MultiRead *MultiRead
	// Earlier makes Start on a standalone node wait while blocked clients have their turns at the call's keys. It points to the caller's
	// calls that are started and not finished, which Start commits before it waits.
	Earlier *[]*Call
	// Patience makes Finish repeat a call in one slot while full queues refuse it, unless the call has a Deadline of its own. If it is nil,
	// the call fails with ErrOverloaded at once. The calls of one Finish must not have different values, except nil.
	Patience Patience

	machine     operation.Machine // runs the tries
	node        *Node
	part        *partition
	tier        *tierWait    // nil without a storage tier
	stored      []stored     // batches of Start that Finish waits for
	pending     bool         // Start left it unfinished: it waits for other nodes
	several     bool         // begun on a ring of several nodes, where the Deadline is kept
	coreRequest *coreRequest // for the core of such a ring; nil: the next operation makes it
	latch       *view.Latch  // nil until the call has been the first of a wait
}

// Pending reports whether a call that was started waits for other nodes. The next operation of the same connection on the
// same slot must not start before Finish has returned.
func (c *Call) Pending() bool { return c.pending }

// Linear reports whether the call is at LINEAR.
func (c *Call) Linear() bool {
	return c.Write && c.WriteLevel.Level == quorum.Linear || !c.Write && c.ReadLevel.Level == quorum.Linear
}

// Released reports whether the node refers to nothing of a finished call's operation. On a ring of several nodes it may, for replicas that
// have not answered yet.
func (c *Call) Released() bool { return c.part != nil && !c.several && c.Multi == nil && c.Err == nil }

// Reset makes the call ready for another operation, keeping its scratch room.
func (c *Call) Reset() {
	if b := c.TakeBuffer(); b != nil {
		c.part.node.workspaces.rowBuffers.Put(new(b))
	}
	c.Request.Reset()
	if c.coreRequest != nil {
		c.coreRequest.Reset()
	}
	clear(c.stored)
	c.Multi, c.MultiRead, c.Earlier, c.Patience, c.node, c.tier = nil, nil, nil, nil, nil, nil
	c.Present, c.part, c.stored, c.pending, c.several = 0, nil, c.stored[:0], false, false
}

// DefaultTimeout is how long an operation may take unless its Deadline says otherwise. It is below the shortest default timeout of
// known clients.
const DefaultTimeout = 800 * time.Millisecond

// Present returns the present time, for Call.Present.
func (n *Node) Present() object.HLC { return n.clock.Physical() }

// SkipClock takes readings of the node's clock that stamp no row: see hlc.Clock.Skip.
func (n *Node) SkipClock(present object.HLC, readings int) object.HLC {
	return n.clock.Skip(present, readings)
}

// Start runs an operation on any keys up to the point where it must wait. Unless the call is Pending then, its order is fixed and its
// writes are visible. Send the reply only after Finish.
func (n *Node) Start(c *Call) {
	c.node = n
	refused := n.lacksTime(c)
	c.warm(n)
	now := n.Time()
	c.machine.Init(&c.Request, c.host(), &n.operations, now)
	if refused {
		c.end(ErrTimeUnconfirmed)
		return
	}
	if err := n.pauses.fence.refusal(c); err != nil {
		c.end(err)
		return
	}
	if c.Multi == nil && c.MultiRead == nil {
		c.machine.Start(now)
		return
	}
	n.ticker.Standstill.Check(now)
	if c.Multi != nil {
		c.startMulti(now, n.view.Alone())
	} else {
		c.startMultiRead(n.multiReads, now)
	}
}

func (c *Call) host() operation.Host {
	if c.Multi != nil {
		return jointHost{(*callHost)(c)}
	}
	return (*callHost)(c)
}

// Finish waits until each of the calls may be answered. Then its own writes, and the writes that it saw, are as durable as the
// policy says, and as many other nodes have answered as its level needs. Failures are left in Err.
//
// It waits for all commits before it waits for any read. If it waited in the order of the calls, two pipelines that read what the
// other writes later could wait for each other for ever.
//
// On a ring of several nodes it waits until the Deadline at most, both for other nodes and for the disk, so commit waiters wait
// for the commits. A Recoverable operation without a Deadline of its own may be tried again after that. On a ring of one no other node could answer, and the caller waits for its commits itself, which costs least.
//
// Pending calls on several slots run last, in their order.
func (n *Node) Finish(calls []*Call) {
	multi := n.finishStarted(calls)
	n.awaitQueues(calls)
	if multi != nil {
		multi.finish(n)
	}
	n.pauses.fence.withhold(calls)
	if n.evictor.Behind() && slices.ContainsFunc(calls, func(c *Call) bool { return c.Write && !c.Aside }) {
		n.evictor.Throttle()
	}
}

// finishStarted waits for the tries that have begun, and recovers those that fail. It returns the calls that have yet to run.
func (n *Node) finishStarted(calls []*Call) (multi multiCalls) {
	commitCalls(calls, n.commitWaiters)
	// One wake-up usually serves all calls. A call that has failed early keeps half of its time for another try. A multi-read cannot
	// wait, because this goroutine drives it.
	if len(calls) > 1 && !n.view.Alone() && !slices.ContainsFunc(calls, func(c *Call) bool { return c.MultiRead != nil }) {
		awaitCores(calls, n.timeout/2, n.Time)
	}
	var failed []*Call
	for _, c := range calls {
		switch {
		case c.Multi != nil:
			c.finishJoint()
			if c.pending {
				multi = append(multi, c)
			}
		case c.pending && c.MultiRead != nil:
			c.finishMultiRead(n.multiReads)
		case c.part != nil:
			recoverable := c.machine.Finish()
			if recoverable {
				failed = append(failed, c)
			}
		}
	}
	if failed != nil {
		n.retryCalls(failed)
	}
	return multi
}

// commitCalls sees to it that the batches of started calls become durable.
func commitCalls(calls []*Call, waiters commitWaiters) {
	for _, c := range calls {
		if c.Multi != nil {
			c.commitJoint()
		}
		switch {
		case len(c.stored) == 0:
			continue
		case c.several:
			waiters.hand(c.stored)
		default:
			if err := settleAll(c.stored); err != nil {
				c.Err = fmt.Errorf("commit: %w", err)
			}
		}
		clear(c.stored)
		c.stored = c.stored[:0]
	}
}

// callHost is the operation.Host of a call in one slot. It locks, waits and reads the clocks, and decides nothing.
type callHost Call

// Begin implements operation.Partition.
func (h *callHost) Begin(now timing.Time) {
	h.node.ticker.Standstill.Check(now)
	h.node.partitions.of(h.Slot).begin((*Call)(h), now, h.wallClock())
	h.Present = 0
}

// wallClock returns the present time. A try reads it once at most.
func (h *callHost) wallClock() object.HLC {
	if h.Present == 0 {
		h.Present = h.node.clock.Physical()
	}
	return h.Present
}

// Pending implements operation.Partition.
func (h *callHost) Pending() bool { return h.pending }

// Await implements operation.Partition.
func (h *callHost) Await() {
	e := h.coreRequest
	awaitCores([]*Call{(*Call)(h)}, 0, h.node.Time)
	finished := e.woken() || h.part.hurry(&h.Request, e)
	if finished {
		operation.TakeBack(&h.Request, &e.Request)
		h.pending, h.Finished = false, true
	}
}

// Abandon implements operation.Partition.
func (h *callHost) Abandon() error {
	h.coreRequest.CloseSnapshot()
	h.pending, h.coreRequest = false, nil
	return h.part.late()
}

// Commit implements operation.Disk.
func (h *callHost) Commit() { commitCalls([]*Call{(*Call)(h)}, h.node.commitWaiters) }

// AwaitDurable implements operation.Disk.
func (h *callHost) AwaitDurable() error {
	if !h.several {
		return h.part.await(h.Seq, noDeadline)
	}
	return h.part.await(h.Seq, h.Deadline)
}

// NearCeiling implements operation.Disk. A read of a standalone node takes no stamp.
func (h *callHost) NearCeiling() bool {
	return (h.Write || !h.node.view.Alone()) && !h.node.clock.HasRoom(h.wallClock())
}

// AwaitCeiling implements operation.Disk.
func (h *callHost) AwaitCeiling() error {
	if h.node.view.Alone() {
		return h.node.clock.MakeRoom(hlc.Margin)
	}
	return h.node.ceiling.Await(h.Deadline)
}

// Overloaded implements operation.Obstacles.
func (h *callHost) Overloaded(now timing.Time) bool {
	guard := h.node.overload
	return guard.QueuesFull(h.Slot, h.Write, h.ReadLevel, h.WriteLevel) || guard.TooLong(&h.Request, now)
}

// Walk implements operation.Obstacles.
func (h *callHost) Walk() error {
	r := (*Call)(h).request()
	h.node.long.walk(r)
	return r.Err
}

// Fetch implements operation.Obstacles.
func (h *callHost) Fetch() bool { return h.tier != nil && h.tier.fetch((*Call)(h), h.Err) }

// Prepare implements operation.Obstacles.
func (h *callHost) Prepare() {
	h.Present = 0
	(*Call)(h).warm(h.node)
}

// Sleep implements operation.Host.
func (*callHost) Sleep(t timing.Time) { time.Sleep(time.Duration(t)) }

// coreRequest is the core's copy of a call in which other nodes may take part. The core may hold an answer back until a batch is
// durable, however long the disk takes. A call whose deadline has passed returns and leaves its core request behind.
type coreRequest struct {
	// waiter is nil, the latch of a waiting goroutine, or alreadyWoken. It is one word, since the call may be reused as soon as it is woken.
	waiter atomic.Pointer[view.Latch]
	request.Request
}

// alreadyWoken is only an address.
var alreadyWoken = new(view.Latch)

// wake notifies Finish that the core has finished the call. It does not wait.
func (e *coreRequest) wake() {
	if l := e.waiter.Swap(alreadyWoken); l != nil {
		l.Arrive()
	}
}

// woken reports whether wake was called since lend.
func (e *coreRequest) woken() bool { return e.waiter.Load() == alreadyWoken }

// lend returns the core request of a call that is about to begin.
func (c *Call) lend() *request.Request {
	if c.coreRequest == nil {
		c.coreRequest = new(coreRequest)
		c.coreRequest.Owner = c.coreRequest
	}
	c.coreRequest.waiter.Store(nil)
	operation.Lend(&c.Request, &c.coreRequest.Request)
	return &c.coreRequest.Request
}

// inCore reports whether a core has yet to wake the call.
func (c *Call) inCore() bool {
	return c.pending && c.Multi == nil && c.MultiRead == nil && !c.coreRequest.woken()
}

// awaitCores waits until no call is inCore, or until margin before the earliest deadline.
func awaitCores(calls []*Call, margin timing.Time, now func() timing.Time) {
	var l *view.Latch
	var deadline timing.Time
	for _, c := range calls {
		if !c.inCore() {
			continue
		}
		if l == nil {
			l, deadline = calls[0].ownLatch(), c.Deadline
		}
		deadline = min(deadline, c.Deadline)
		l.Expect()
		if watched := c.coreRequest.waiter.CompareAndSwap(nil, l); !watched {
			l.Cancel()
		}
	}
	allWoken := l == nil || l.Wait(deadline-margin, now)
	if allWoken {
		return
	}
	for _, c := range calls {
		if removed := c.inCore() && c.coreRequest.waiter.CompareAndSwap(l, nil); removed {
			l.Cancel()
		}
	}
}

func (c *Call) ownLatch() *view.Latch {
	if c.latch == nil {
		c.latch = view.NewLatch()
	}
	return c.latch
}

// runner is the node's entry point, for the parts that run operations of their own.
type runner interface {
	Start(*Call)
	Finish([]*Call)
}

// runRequest runs a copy of a request to its end.
func runRequest(node runner, r *request.Request) error {
	c := &Call{Request: *r}
	node.Start(c)
	node.Finish([]*Call{c})
	return c.Err
}
