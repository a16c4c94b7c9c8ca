package cluster

import (
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/operation"
	"github.com/rondokv/rondo/cluster/internal/ticker"
)

// coreRequest is the core's copy of a call in which other nodes may take part. The core may hold an answer back until a batch is
// durable, however long the disk takes. A call whose deadline has passed returns and leaves its core request behind.
type coreRequest struct {
	// waiter is nil, the latch of a waiting goroutine, or alreadyWoken. It is one word, since the call may be reused as soon as it is woken.
	waiter atomic.Pointer[ticker.Latch]
	dynamo.Request
}

// alreadyWoken is only an address.
var alreadyWoken = new(ticker.Latch)

// wake notifies Finish that the core has finished the call. It does not wait.
func (e *coreRequest) wake() {
	if l := e.waiter.Swap(alreadyWoken); l != nil {
		l.Arrive()
	}
}

// woken reports whether wake was called since lend.
func (e *coreRequest) woken() bool { return e.waiter.Load() == alreadyWoken }

// lend returns the core request of a call that is about to begin.
func (c *Call) lend() *dynamo.Request {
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
func awaitCores(calls []*Call, margin dynamo.Time, now func() dynamo.Time) {
	var l *ticker.Latch
	var deadline dynamo.Time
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

func (c *Call) ownLatch() *ticker.Latch {
	if c.latch == nil {
		c.latch = ticker.NewLatch()
	}
	return c.latch
}
