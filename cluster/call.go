package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/home"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// Call is one operation that runs through a node. Set Op, Write, and Slot or Multi. Set the levels and the Deadline if they
// are not the defaults. Then Start and Finish it. Afterwards it can be Reset and used again.
//
// Err is set by Start or Finish if the operation failed; then its reply is void. Errors of the core are passed unchanged.
type Call struct {
	dynamo.Request

	// Present may be set to a recent result of Node.Present. Calls that start one after the other then share one reading of the
	// wall clock, which costs a thirtieth of a GET.
	Present object.HLC
	// Multi is set in place of Slot if the keys are in several slots. A call that is not pending and has changed nothing may be started
	// again with Multi, and then needs only one Finish. That suits a script which has met a key of another slot.
	Multi *MultiSlot
	// MultiRead is set in place of Slot and Multi for a read of several slots that need not be atomic.
	MultiRead *MultiRead
	// Deprecated: Bundle has no effect.
	Bundle *Bundle
	// Earlier makes Start on a standalone node wait while blocked clients have their turns at the call's keys. It points to the caller's
	// calls that are started and not finished, which Start commits before it waits.
	Earlier *[]*Call

	part        *partition
	tier        *tierWait    // nil without a storage tier
	stored      []stored     // batches of Start that Finish waits for
	pending     bool         // Start left it unfinished: it waits for other nodes
	open        bool         // no Deadline was set by the caller
	aside       bool         // it expires or evicts. A standalone node runs it on a full disk too
	several     bool         // begun on a ring of several nodes, where the Deadline is kept
	epoch       ring.Epoch   // of the ring when it was started with no Deadline, for its recovery
	storeWait   dynamo.Time  // how far the Deadline has moved while this node's store was busy
	coreRequest *coreRequest // for the core of such a ring; nil: the next operation makes it
}

// coreRequest is the core's copy of a call in which other nodes may take part. The core may hold an answer back until a batch is
// durable, however long the disk takes. A call whose deadline has passed returns and leaves its core request behind.
type coreRequest struct {
	dynamo.Request
	done  chan struct{}
	alarm alarm
}

// wake tells Finish that the core has finished the call.
func (e *coreRequest) wake() { e.done <- struct{}{} }

// send makes the core request of a call that is about to begin.
func (c *Call) send() *dynamo.Request {
	if c.coreRequest == nil {
		c.coreRequest = &coreRequest{done: make(chan struct{}, 1)}
		c.coreRequest.Owner = c.coreRequest
	}
	r := &c.coreRequest.Request
	r.Op, r.Slot, r.Write, r.Deadline, r.ReadLevel, r.WriteLevel = c.Op, c.Slot, c.Write, c.Deadline, c.ReadLevel, c.WriteLevel
	r.ReadsLong, r.FixedDeadline, r.Bytes, r.Atomic = c.ReadsLong, c.FixedDeadline, c.Bytes, c.Atomic
	r.Route, r.Repeat = c.Route, c.Repeat
	return r
}

// Pending reports whether a call that was started waits for other nodes. The next operation of the same connection on the
// same slot must not start before Finish has returned.
func (c *Call) Pending() bool { return c.pending }

// Linear reports whether the call is at LINEAR.
func (c *Call) Linear() bool {
	return c.Write && c.WriteLevel.Level == LevelLinear || !c.Write && c.ReadLevel.Level == LevelLinear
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
	c.Multi, c.MultiRead, c.Bundle, c.Earlier, c.tier = nil, nil, nil, nil, nil
	c.Present, c.part, c.stored, c.pending, c.several, c.storeWait = 0, nil, c.stored[:0], false, false, 0
}

const (
	// DefaultTimeout is how long an operation may take unless its Deadline says otherwise. It is below the shortest default
	// timeout of known clients.
	DefaultTimeout = 800 * time.Millisecond

	// ceilingTries is how often an operation is begun again because the clock's ceiling was too near.
	ceilingTries = 8
)

// setDefaults sets the fields that the caller left empty.
func (c *Call) setDefaults(now, timeout dynamo.Time) {
	if c.ReadLevel.Level == 0 {
		c.ReadLevel.Level = quorum.Quorum
	}
	if c.WriteLevel.Level == 0 {
		c.WriteLevel.Level = quorum.Quorum
	}
	if c.Deadline == 0 {
		c.Deadline = now + c.budget(timeout)
	}
}

// budget returns how long one try of a call may take: the timeout, and the time to carry its bytes to other nodes.
func (c *Call) budget(timeout dynamo.Time) dynamo.Time {
	if _, ok := c.Op.(*dynamo.HomeOp); ok {
		return home.Timeouts * timeout
	}
	return timeout + dynamo.CarryTime(c.Bytes)
}

// Present returns the present time, for Call.Present.
func (n *Node) Present() object.HLC { return n.clock.Physical() }

// SkipClock takes readings of the node's clock that stamp no row: see hlc.Clock.Skip.
func (n *Node) SkipClock(present object.HLC, readings int) object.HLC {
	return n.clock.Skip(present, readings)
}

// Start runs an operation on any keys up to the point where it must wait. Unless the call is Pending then, its order is fixed and its
// writes are visible. Send the reply only after Finish.
func (n *Node) Start(c *Call) {
	if n.prefetcher.warmer.Cold() {
		c.warm(n)
	}
	alone, now := n.view.Alone(), n.Time()
	n.ticker.Standstill.Check(now)
	if c.open = c.Deadline == 0; c.open && !alone {
		c.epoch = n.view.Ring().Epoch()
	}
	c.Bytes = dynamo.NeedsOf(c.Op).Bytes
	c.setDefaults(now, n.timeout)
	if c.Multi != nil {
		c.startMulti(n, alone)
		return
	}
	if c.MultiRead != nil {
		n.multiReads.start(c, now)
		return
	}
	if n.overload.QueuesFull(c.Slot, c.Write, c.ReadLevel, c.WriteLevel) || n.overload.TooLong(&c.Request, now) {
		c.Err = ErrOverloaded
		return
	}
	c.startInSlot(n, now, alone)
	for c.tier != nil && c.tier.fetch(c, c.Err) {
		c.startInSlot(n, n.Time(), alone)
	}
}

// startInSlot begins a call in its partition.
func (c *Call) startInSlot(n *Node, now dynamo.Time, alone bool) {
	p := n.partitions.of(c.Slot)
	present := c.Present
	if present == 0 {
		present = n.clock.Physical()
	}
	for range ceilingTries {
		if (c.Write || !alone) && !n.clock.HasRoom(present) {
			if c.Err = n.makeRoom(c, alone); c.Err != nil {
				return
			}
			now = n.Time() // makeRoom may have taken long
		}
		if again := p.begin(c, now, present); !again {
			if c.Err != nil && dynamo.Unwalked(c.Err) != nil {
				c.startAfterWalk(n)
			}
			return
		}
		present = n.clock.Physical()
		// The goroutine slept for so long that the ceiling came near, or a row is stamped ahead of the clock.
	}
}

// makeRoom waits until the clock has room, on a ring of several nodes until the call's deadline at most.
func (n *Node) makeRoom(c *Call, alone bool) error {
	if alone {
		return n.clock.MakeRoom(hlc.Margin)
	}
	if c.FixedDeadline {
		return n.ceiling.Await(c.Deadline)
	}
	until, err := n.ceiling.AwaitWhileBusy(c.Deadline, dynamo.MaxBusyWait-c.storeWait)
	c.Deadline, c.storeWait = until, c.storeWait+until-c.Deadline
	return err
}

// Finish waits until each of the calls may be answered. Then its own writes, and the writes that it saw, are as durable as the
// policy says, and as many other nodes have answered as its level needs. Failures are left in Err.
//
// It waits for all commits before it waits for any read. If it waited in the order of the calls, two pipelines that read what the
// other writes later could wait for each other for ever.
//
// On a ring of several nodes it waits until the Deadline at most, both for other nodes and for the disk, so commit waiters wait
// for the commits. A ClientOp without a Deadline of its own may be tried again after that. On a ring of one no other node could answer, and the caller waits for its commits itself, which costs least.
//
// Pending calls on several slots run last, in their order.
func (n *Node) Finish(calls []*Call) {
	commitCalls(calls, n.commitWaiters)
	var multi multiCalls
	var failed []*Call
	for _, c := range calls {
		switch {
		case c.Multi != nil:
			c.finishJoint()
			if c.pending {
				multi = append(multi, c)
			}
		case c.pending && c.MultiRead != nil:
			n.multiReads.finish(c)
		case c.pending:
			open := c.open
			n.await(c)
			if errors.Is(c.Err, dynamo.ErrClockCeiling) && n.Time() < c.Deadline {
				// The ceiling was too near when other nodes had answered. Nothing was done, and Start makes room, which may
				// wait for the disk.
				n.Start(c)
				n.Finish([]*Call{c})
			}
			if c.Err != nil && open {
				failed = append(failed, c)
			}
		case c.Err != nil || c.part == nil:
		case c.several:
			c.Err = n.awaitDurable(c)
		default:
			c.Err = c.part.await(c.Seq, noDeadline)
		}
	}
	if failed != nil {
		n.retryCalls(failed)
	}
	if multi != nil {
		multi.finish(n)
	}
	if n.evictor.Behind() && slices.ContainsFunc(calls, func(c *Call) bool { return c.Write && !c.aside }) {
		n.evictor.Throttle()
	}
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

// await waits until the core has finished a call, or its deadline has passed.
func (n *Node) await(c *Call) {
	e := c.coreRequest
	c.pending = false
	for !e.alarm.wait(e.done, c.Deadline, n.Time) {
		finished, deadline := c.part.hurry(e)
		if finished {
			break
		}
		if deadline > c.Deadline {
			c.Deadline = deadline
		} else if !c.extendWait(n) {
			// It is answered, but what it wrote or saw is not durable yet.
			e.CloseSnapshot()
			c.coreRequest = nil
			c.Finished, c.Err = true, c.part.late()
			return
		}
	}
	c.Finished, c.Err, c.Seq, c.Deadline = true, e.Err, e.Seq, max(c.Deadline, e.Deadline)
}

// awaitDurable waits until the batches that a finished call wrote or saw are durable, or its deadline has passed.
func (n *Node) awaitDurable(c *Call) error {
	for {
		err := c.part.await(c.Seq, c.Deadline)
		if err == nil || errors.Is(err, ErrNotDurable) || !c.extendWait(n) {
			return err
		}
	}
}
