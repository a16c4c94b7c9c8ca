package machine

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/stdx"
)

// GovernCores runs the process on one core while one core is enough, and on all its cores otherwise.
//
// Whenever a goroutine becomes ready, Go wakes the thread of an idle core to look for it. A request passes between goroutines about ten
// times, so a node with idle cores spends much of its CPU time on these wake-ups. On one core, the same goroutines work in rounds:
//
//	poll ── connections and links that are ready ── one write of the log ── one write for each link ── poll
//
// A system call that waits does not keep the core, so a slow disk stops no other goroutine. Code that computes for long calls UseAll.
// See docs/design/node.md#cores.

// scheduler is the state of Go's scheduler as this package has set it.
type scheduler struct {
	longWork atomic.Bool // UseAll was called since the last sample

	mu    sync.Mutex   // held during a change, which waits for the end of a garbage collection
	limit atomic.Int32 // GOMAXPROCS before it was set to 1; 0: the process has all cores

	quota atomic.Pointer[quota] // the latest reading
}

//lint:global a process has one scheduler
var process scheduler

// UseAllCores gives the process all its cores for at least a second. Call it before or during work that would keep other clients waiting.
func UseAllCores() {
	if !process.longWork.Load() {
		process.longWork.Store(true)
	}
	if process.limit.Load() != 0 {
		process.use(false)
	}
}

// GovernCores adapts GOMAXPROCS to the load until ctx ends, or until the process has the cores of a large node. A switch stops all cores, and
// one core would be too small a part of such a node. REQUIRES: nothing else sets GOMAXPROCS, not even the environment.
func GovernCores(ctx context.Context) {
	used, known := CPUTime()
	if !known {
		return
	}
	defer process.use(false)
	var p policy
	pause := p.interval()
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for began := time.Now(); !sizing.Large(LimitCores()); {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		runtime.Gosched() // the goroutine of a timer runs ahead of the queue that it is to measure
		took := time.Since(began)
		total, _ := CPUTime()
		p.observe(sample{took: took, used: total - used, waited: took - pause, longWork: process.longWork.Swap(false)})
		process.use(p.one)
		if time.Since(began)-took > time.Millisecond { // the time of a change is no part of the next sample
			total, _ = CPUTime()
		}
		used, began, pause = total, time.Now(), stdx.UntilTick(p.interval())
		timer.Reset(pause)
	}
}

func (s *scheduler) use(one bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch hasOne := s.limit.Load() != 0; {
	case one && !hasOne && !s.longWork.Load():
		s.limit.Store(int32(runtime.GOMAXPROCS(0)))
		runtime.GOMAXPROCS(1)
	case !one && hasOne:
		runtime.SetDefaultGOMAXPROCS() // it follows the CPU limit of a container again
		s.limit.Store(0)
	}
}
