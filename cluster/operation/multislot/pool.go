package multislot

import (
	"context"
	"sync"
)

// maxIdle limits the goroutines without a task. Further goroutines end after their task.
const maxIdle = 64

// Pool runs short tasks on goroutines that it keeps. A new goroutine would grow and copy its stack several times on its way through a
// partition and the store.
//
// Each task gets a goroutine at once, so a task may block. Callers limit their tasks.
type Pool struct {
	running *sync.WaitGroup

	mu      sync.Mutex
	idle    []chan func() // the last has run most recently, so its stack is likely in the processor's cache
	stopped bool
}

// NewPool returns a pool whose goroutines count in running. It keeps none once ctx has ended.
func NewPool(ctx context.Context, running *sync.WaitGroup) *Pool {
	p := &Pool{running: running}
	context.AfterFunc(ctx, p.stop)
	return p
}

// Go runs a task on another goroutine. It does not wait.
func (p *Pool) Go(task func()) {
	p.mu.Lock()
	last := len(p.idle) - 1
	if last < 0 {
		p.mu.Unlock()
		p.running.Go(func() { p.work(task) })
		return
	}
	next := p.idle[last]
	p.idle = p.idle[:last]
	p.mu.Unlock()
	next <- task
}

func (p *Pool) work(task func()) {
	for next := make(chan func(), 1); task != nil; task = <-next {
		task()
		if kept := p.keep(next); !kept {
			return
		}
	}
}

func (p *Pool) keep(next chan func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped || len(p.idle) == maxIdle {
		return false
	}
	p.idle = append(p.idle, next)
	return true
}

func (p *Pool) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, next := range p.idle {
		close(next)
	}
	p.idle, p.stopped = nil, true
}
