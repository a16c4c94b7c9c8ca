package dynamo

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
)

// requestMemory is what a request needs while it is evaluated and stored.
type requestMemory struct {
	exec  Execution
	steps scratch
	arena object.Arena
}

func (m *requestMemory) release(most int) {
	m.exec.Release()
	m.steps.keep(most)
	m.steps.long = false
}

// needMemory gives a request memory of its own, unless it has some.
func (r *Request) needMemory() {
	if r.requestMemory == nil {
		r.requestMemory = new(requestMemory)
	}
	r.exec.arena = &r.arena
}

// Workspace is memory for a request that is finished within Begin. Hundreds of requests and a thousand partitions take turns, so their
// own memory has left the processor's caches by their next turn. One Workspace that serves them all stays there.
//
//	Borrow ── Begin ── Quiet, or Ready and Release ── Return
//
// The zero Workspace is ready for use.
type Workspace struct {
	memory requestMemory
	ready  Ready
}

// maxWorkspaceScratch is how many bytes of each kind a Workspace keeps. There are few of them.
const maxWorkspaceScratch = 64 << 10

// NeedsBuffer reports whether w has left its buffer for rows to a request, and got none back.
func (w *Workspace) NeedsBuffer() bool { return w.memory.steps.rows == nil }

// UseBuffer gives w what TakeBuffer has returned.
func (w *Workspace) UseBuffer(b []byte) { w.memory.steps.rows = b }

// TakeBuffer takes the buffer with the rows that r has read, if it is too large for an idle request; else it returns nil. Call it just before
// Reset.
func (r *Request) TakeBuffer() (b []byte) {
	if cap(r.shown) > maxIdleScratch {
		b, r.shown = r.shown, nil
	}
	return b
}

// Borrow lets the next Begin, which must be of r, run in w. It does nothing where the partition has other replicas.
func (p *Partition) Borrow(w *Workspace, r *Request) {
	if r.Write {
		prefetch.At(&p.healing, 2*prefetch.Line) // the fields that only writes touch
	}
	if p.single {
		p.Release()
		p.ready, r.requestMemory = &w.ready, &w.memory
	}
}

// Return frees w for other requests. The rows that were read stay with r until its Reset, since the reply may point into them.
func (p *Partition) Return(w *Workspace, r *Request) {
	if r.requestMemory != &w.memory {
		return
	}
	p.Release()
	p.ready, r.requestMemory = &p.ownReady, nil
	w.memory.release(maxWorkspaceScratch)
	if op, ok := r.Op.(Detacher); !ok || !op.Detached() {
		r.shown, w.memory.steps.rows = w.memory.steps.rows, r.shown
	}
}

// Detacher is an operation that can tell, after its step, that nothing of it points into the rows that it has seen.
type Detacher interface {
	Detached() bool
}
