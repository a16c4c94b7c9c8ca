package cluster

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// Receipt says that a primary has stored a write, and what it replied.
type Receipt = receipt.Receipt

// ClientOp is the operation of a client's command. When another node fails, Finish tries it again as far as that is safe: see
// docs/design/recovery.md. The methods are called by the goroutine that called Finish.
type ClientOp interface {
	ForwardedOp
	dynamo.Recoverable
	// Abandoned reports whether the client has gone.
	Abandoned() bool
	// Pops reports whether the operation takes elements from lists or sorted sets, so that it is recovered by Renewal.
	Pops() bool
	// Renewal returns the operation that keeps a pop from losing elements, if the pop was forwarded when the clock read after and may be stored
	// on a dead node. REQUIRES: it WantsReceipt and Pops.
	Renewal(after object.HLC) ForwardedOp
	// Repeat returns the operation that completes such a write, of which first is the receipt or nil. REQUIRES: it WantsReceipt and is no pop.
	Repeat(after object.HLC, first *Receipt) Repeat
}

// Repeat is a write that runs a second time, unless another write has come in between.
type Repeat interface {
	ForwardedOp
	// Decided reports whether the reply is that of the write.
	Decided() bool
}

// Transient reports whether an operation has failed without storing anything, although enough replicas seem to be reachable.
func Transient(err error) bool {
	var timeout *TimeoutError
	var unavailable *UnavailableError
	return errors.As(err, &timeout) && timeout.Progress == dynamo.NotStarted ||
		errors.As(err, &unavailable) && unavailable.Have >= unavailable.Need
}

const (
	// popPatience is how many operation timeouts the recovery of a pop or a transaction may take. Other operations have one: to give up on a pop
	// can lose an element.
	popPatience = 4
	// The pause between two tries doubles from the first value to the second.
	firstRetryPause, longestRetryPause = time.Millisecond, 50 * time.Millisecond
	// receiptDelay is how long the rows of a write that got its stamp at the limit may take to reach a replica.
	receiptDelay = 50 * time.Millisecond
)

// retry is a client's call that has failed while it waited for other nodes.
type retry struct {
	node  *Node
	call  *Call
	op    ClientOp
	end   Time // no try goes on beyond this
	pause time.Duration

	patientUntil Time // no recovery of a transaction goes on beyond this; 0: there was none
}

// retryCall tries a failed call again where that is safe. The call has the final result afterwards.
func (n *Node) retryCall(c *Call) {
	op, ok := dynamo.NeedsOf(c.Op).Recovery.(ClientOp)
	if !ok {
		return
	}
	r := retry{node: n, call: c, op: op, end: max(c.Deadline, n.Time()) + n.timeout}
	if c.Atomic {
		r.end += (popPatience - 1) * n.timeout // a new primary that has just returned may need several tries to read all rows of a script
	}
	for c.Err != nil {
		var timeout *TimeoutError
		switch {
		case r.mayPass(c.Err):
			if !r.wait(r.end) || op.Abandoned() {
				return
			}
			r.run(c, r.end)
		case !errors.As(c.Err, &timeout) || timeout.Progress == dynamo.Unknown:
			return
		case timeout.Attempt.Ring != nil:
			if !r.recoverTransaction(timeout) {
				return
			}
		case !op.WantsReceipt():
			return
		case !op.Pops():
			r.recoverOverwrite(timeout)
			return
		case !r.recoverPop(timeout):
			return
		}
	}
}

// mayPass reports whether a try has stored nothing, and the next one may succeed. That is also so if replicas were missing that this node reaches
// now: an operation counts the replicas of its start, and other nodes notice a change a moment later. That gets only the first few tries.
func (r *retry) mayPass(err error) bool {
	var unavailable *UnavailableError
	if Transient(err) || !errors.As(err, &unavailable) || unavailable.DC != "" || r.pause == longestRetryPause {
		return Transient(err)
	}
	reachable, _ := r.reachable()
	return reachable >= unavailable.Need
}

// wait pauses before another try. It returns false if there is no time left for one.
func (r *retry) wait(end Time) bool {
	r.pause = min(max(2*r.pause, firstRetryPause), longestRetryPause)
	if r.node.Time()+2*Time(r.pause) >= end {
		return false
	}
	time.Sleep(r.pause)
	return true
}

// run runs a call once, until end at the latest.
func (r *retry) run(c *Call, end Time) {
	c.Present, c.Deadline = 0, min(end, r.node.Time()+c.budget(r.node.timeout))
	r.node.Start(c)
	r.node.Finish([]*Call{c})
}

// write runs another operation at the levels of the call, and again after transient failures. It reports whether it has succeeded.
func (r *retry) write(op ForwardedOp, end Time) bool {
	for {
		var c Call
		c.Op, c.Slot, c.Write, c.ReadLevel, c.WriteLevel = op, r.call.Slot, true, r.call.ReadLevel, r.call.WriteLevel
		r.run(&c, end)
		if !r.mayPass(c.Err) || !r.wait(end) {
			return c.Err == nil
		}
	}
}

// recoverOverwrite completes a write that only replaces or removes what it names. The call keeps its timeout if that fails.
func (r *retry) recoverOverwrite(timeout *TimeoutError) {
	a := timeout.Attempt
	first := Receipt{Primary: a.Node, First: a.After + 1, Last: a.Limit}
	verdict := receipt.Found
	if timeout.Progress == dynamo.Stored {
		first.Reply = r.op.AppendReply(nil)
	} else if first, verdict = r.find(a, r.end); verdict == receipt.Absent {
		r.passLimit(a)
		first, verdict = r.find(a, r.end)
	}
	if verdict == receipt.Unknown || r.op.Abandoned() {
		return
	}
	again := r.op.Repeat(a.After, nil)
	if verdict == receipt.Found {
		again = r.op.Repeat(a.After, &first)
	}
	if r.write(again, r.end) && again.Decided() {
		r.op.TakeReply(again.AppendReply(nil))
		r.call.Err = nil
	}
}

// recoverPop delivers what a pop has taken, or makes sure that it has taken nothing: then the call's error becomes transient. It returns false if
// neither is possible.
func (r *retry) recoverPop(timeout *TimeoutError) bool {
	if timeout.Progress == dynamo.Stored {
		r.call.Err = nil // at worst the element is delivered again
		return true
	}
	a, end := timeout.Attempt, r.node.Time()+popPatience*r.node.timeout
	first, verdict := r.find(a, end)
	if verdict == receipt.Absent {
		// The primary may be back with the pop on its disk before the limit has passed. The second renewal is the one that must succeed.
		r.write(r.op.Renewal(a.After), min(end, r.node.Time()+r.node.timeout/2))
		r.passLimit(a)
		first, verdict = r.find(a, end)
	}
	if verdict == receipt.Absent {
		if !r.renew(a, end) {
			return false
		}
		// The primary may have run the pop as a transaction, which the renewal has just caused to be committed.
		if again, v := r.find(a, end); v == receipt.Found {
			first, verdict = again, v
		}
	}
	switch verdict {
	case receipt.Found:
		r.op.TakeReply(first.Reply)
		r.call.Err = nil
	case receipt.Absent:
		r.call.Err = &TimeoutError{Acks: timeout.Acks, Progress: dynamo.NotStarted}
	default:
		return false
	}
	return true
}

// recoverTransaction finds out what has become of a transaction. If it is committed, the call gets its reply. If it is aborted, the call's
// error becomes transient. It returns false if the outcome stays unknown.
func (r *retry) recoverTransaction(timeout *TimeoutError) bool {
	n, a := r.node, timeout.Attempt
	if r.patientUntil == 0 {
		r.patientUntil = n.Time() + popPatience*n.timeout
	}
	// A forwarded transaction can still start until its limit.
	for final := timeout.Progress == dynamo.Proposed; ; {
		barrier := newBarrier(r.call.Slot)
		r.run(barrier, r.patientUntil)
		_, replicas := r.reachable()
		switch first, verdict := n.receipts.findCommitted(r.call.Slot, a); {
		// With an even number of replicas a read of half of them has to see the rows, which the barrier brings to a majority.
		case verdict == receipt.Found && (barrier.Err == nil || replicas%2 == 1):
			return r.committed(timeout, first)
		case !final:
			r.passLimit(a)
			final = true
		case verdict == receipt.Absent && barrier.Err == nil:
			r.call.Err, r.end = &TimeoutError{Acks: timeout.Acks, Progress: dynamo.NotStarted}, max(r.end, r.patientUntil)
			return true
		case barrier.Err != nil && !r.reachesMajority(), !r.wait(r.patientUntil), r.op.Abandoned():
			n.log.Debug("the outcome of a transaction stays unknown", "slot", r.call.Slot, "verdict", verdict, "barrier", barrier.Err)
			return false
		}
	}
}

// committed gives the call the reply of its committed transaction, unless a majority may not meet its level.
func (r *retry) committed(timeout *TimeoutError, first Receipt) bool {
	if level := r.call.WriteLevel.Level; level == LevelAll || level == LevelEachQuorum || level == LevelLocalQuorum || level <= MaxReplicas && level > 2 {
		return false
	}
	if timeout.Progress == dynamo.Forwarded {
		r.op.TakeReply(first.Reply)
	}
	r.call.Err = nil
	return true
}

// reachable returns how many replicas of the call's slot seem to be alive, and how many there are.
func (r *retry) reachable() (alive, all int) {
	list := r.node.ring.Load().Lookup(ring.Slot(r.call.Slot))
	for _, id := range list {
		alive += one(r.node.hears(object.NodeID(id)))
	}
	return alive, len(list)
}

func (r *retry) reachesMajority() bool {
	alive, all := r.reachable()
	return 2*alive > all
}

// renew runs the renewal of a pop until it succeeds or the time is up. It may run any number of times.
func (r *retry) renew(a dynamo.Attempt, end Time) bool {
	for !r.write(r.op.Renewal(a.After), end) {
		if !r.wait(end) {
			return false
		}
	}
	return true
}

// find asks the replicas for the receipt of a write, again and again while one that seems alive does not answer.
func (r *retry) find(a dynamo.Attempt, end Time) (Receipt, receipt.Verdict) {
	for {
		found, verdict, err := r.node.receipts.find(r.call.Slot, a)
		if err == nil || !r.wait(end) {
			return found, verdict
		}
	}
}

// passLimit waits until a forwarded write cannot start any more. From then on this node's clock is above any stamp that the write may have.
func (r *retry) passLimit(a dynamo.Attempt) {
	clock := r.node.clock
	time.Sleep(time.Duration(a.Limit.Millis()-clock.Read().Millis())*time.Millisecond + receiptDelay)
	if err := clock.Observe(a.Limit + 1); err != nil {
		r.node.log.Warn("the clock has not reached the limit of a forwarded write", "error", err)
	}
}
