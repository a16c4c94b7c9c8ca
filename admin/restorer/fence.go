package restorer

import (
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/resp"
)

// fenceLease is how long a node refuses writes for a leader that has gone silent. It covers three steps, and leaves a margin.
const fenceLease = 4 * ask.Timeout

// errFenced has a code that no client library retries by itself.
const errFenced resp.Error = "UNAVAILABLE a restore is about to restart the node; nothing was written, try again"

// leasedFence is a cluster.Fence that opens by itself. All methods require that steps is held.
type leasedFence struct {
	steps *stdx.LongMutex
	fence *cluster.Fence // nil: open
	lapse *time.Timer    // nil: the lease does not run
}

// close closes a fence for fenceLease.
func (f *leasedFence) close(fence *cluster.Fence) {
	f.keep()
	f.fence = fence
	fence.Close(errFenced)
	var lapse *time.Timer
	lapse = time.AfterFunc(fenceLease, func() {
		f.steps.Lock()
		defer f.steps.Unlock()
		if f.lapse == lapse {
			f.open()
		}
	})
	f.lapse = lapse
}

func (f *leasedFence) closed() bool { return f.fence != nil }

// keep ends the lease, and leaves the fence as it is.
func (f *leasedFence) keep() {
	if f.lapse != nil {
		f.lapse.Stop()
		f.lapse = nil
	}
}

func (f *leasedFence) open() {
	f.keep()
	if f.closed() {
		f.fence.Open()
		f.fence = nil
	}
}
