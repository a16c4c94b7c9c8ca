package cluster

import (
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo/request"
)

// Fence keeps a node from acknowledging writes while a restore checks that it would delete no key. The node still stores the writes that
// other nodes coordinate, so the check is valid only after the fences of all members are closed. It is safe for concurrent use.
type Fence struct {
	reason atomic.Pointer[error] // nil: open
}

// Fence returns the node's fence, which is open at first.
func (n *Node) Fence() *Fence { return &n.pauses.fence }

// Close lets no write succeed any more. A new write fails with reason, and stores nothing. A running write times out, so Close need not wait.
func (f *Fence) Close(reason error) { f.reason.Store(&reason) }

// Open lets writes succeed again.
func (f *Fence) Open() { f.reason.Store(nil) }

// refusal returns why a call may not start; nil if it may.
func (f *Fence) refusal(c *Call) error {
	if reason := f.reason.Load(); reason != nil && c.Write {
		return *reason
	}
	return nil
}

// withhold fails the finished writes that the check may have missed.
func (f *Fence) withhold(calls []*Call) {
	if f.reason.Load() == nil {
		return
	}
	for _, c := range calls {
		if c.Write && c.Err == nil {
			c.Err = &request.TimeoutError{Progress: request.Unknown}
		}
	}
}
