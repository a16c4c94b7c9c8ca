package dynamo

import (
	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// requestMemory is what a request needs while it is evaluated and stored.
type requestMemory struct {
	exec  execution
	steps rows.Scratch
	arena object.Arena
}

// release drops the rows, and keeps at most so many bytes of each buffer.
func (m *requestMemory) release(most int) {
	m.exec.Release()
	m.steps.Trim(most)
	m.steps.Long = false
}

// needMemory gives a request memory of its own, unless it has some.
func (r *call) needMemory() {
	if r.requestMemory == nil {
		r.requestMemory = new(requestMemory)
	}
	r.exec.arena = &r.arena
}

// stepMemory has the effects and the buffers of a step. Nothing in it says anything to a later step.
type stepMemory struct {
	ready  effects
	undo   undo
	local  execution // of operations that have no request
	bufs   rows.Scratch
	heads  register.Buffer
	states []object.KeyState // rows on the wire
	refs   []object.KeyRef   // their keys
	shared bool              // it is a Workspace's. There are few of those, so they may keep more

	entryBytes   journal.Buffer
	recordBefore audit.Record // see auditRecord.rolledBack
}

// opMemory is the part of a step's memory that has operations and requests.
type opMemory struct {
	storing *operation       // whose rows are in the step's batch, so it fails if the store refuses them
	free    []*operation     // for reuse
	retired []*call          // the peers' requests that this step has answered
	spare   []*requestMemory // for the next requests of peers
}

// memory is what a partition needs from the beginning of a step to its Release. Nothing in it says anything to a later step.
type memory struct {
	ready Ready
	ops   opMemory
	step  stepMemory
}

// retire lets another request have the memory of a peer's request after this step. REQUIRES: its reply is encoded, or is not needed.
func (m *opMemory) retire(r *call) { m.retired = append(m.retired, r) }

func (m *opMemory) releaseRetired() {
	for _, r := range m.retired {
		if r.requestMemory != nil && len(m.spare) < maxFree {
			r.release(maxIdleScratch)
			m.spare, r.requestMemory = append(m.spare, r.requestMemory), nil
		}
	}
	empty(&m.retired)
}

// takeSpare returns nil if there is no spare memory.
func (m *opMemory) takeSpare() (spare *requestMemory) {
	if last := len(m.spare) - 1; last >= 0 {
		spare, m.spare[last] = m.spare[last], nil
		m.spare = m.spare[:last]
	}
	return spare
}

// maxFree is how many operations a partition keeps for reuse. A Workspace keeps as many as 64 pipelines have under way.
const (
	maxFree          = 64
	maxWorkspaceFree = 1024
)

// needMemory lets the next step run in the partition's own memory, unless it has borrowed a Workspace.
func (p *Partition) needMemory() {
	if p.mem != nil {
		return
	}
	if p.own == nil {
		p.own = new(memory)
	}
	p.useMemory(p.own)
}

// useMemory lets the next steps run in m.
func (p *Partition) useMemory(m *memory) {
	p.mem, p.en.stepMemory, p.en.out.stepMemory, p.coord.ops.opMemory = m, &m.step, &m.step, &m.ops
}

// wantsFree reports whether another operation is kept for reuse.
func (ot *opTable) wantsFree() bool {
	return len(ot.free) < maxFree || ot.shared && len(ot.free) < maxWorkspaceFree
}

// releaseRows lets go of the rows that a step has seen, and of large buffers.
func (m *stepMemory) releaseRows() {
	if m.shared {
		m.bufs.Trim(maxWorkspaceScratch)
		m.heads.Reset(maxWorkspaceScratch)
		m.entryBytes.Reset(maxWorkspaceScratch)
	} else {
		m.bufs.Trim(maxIdleScratch)
		m.heads.Reset(maxIdleScratch)
		m.entryBytes.Reset(maxIdleScratch)
	}
	m.states, m.refs = idle(m.states), idle(m.refs)
}

// Workspace is memory for steps, and for a request that is finished within Begin. Hundreds of requests and a thousand partitions take turns,
// so their own memory has left the processor's caches by their next turn. One Workspace that serves them all stays there.
//
//	Borrow ── steps, each with Ready ── Return
//
// The zero Workspace is ready for use. One partition at a time may have it.
type Workspace struct {
	memory requestMemory
	steps  memory
}

// maxWorkspaceScratch is how many bytes of each kind a Workspace keeps. There are few of them.
const maxWorkspaceScratch = 64 << 10

// NeedsBuffer reports whether w has left its buffer for rows to a request, and got none back.
func (w *Workspace) NeedsBuffer() bool { return w.memory.steps.Rows == nil }

// UseBuffer gives w what TakeBuffer has returned.
func (w *Workspace) UseBuffer(b []byte) { w.memory.steps.Rows = b }

// TakeBuffer takes the buffer with the rows that r has read, if it is too large for an idle request; else it returns nil. Call it just before
// Reset.
func (r *Request) TakeBuffer() (b []byte) {
	if cap(r.call.shown) > maxIdleScratch {
		b, r.call.shown = r.call.shown, nil
	}
	return b
}

// Borrow lets the next steps run in w. r is nil, or the request of the first, a Begin. On a ring of one r runs in w too.
func (p *Partition) Borrow(w *Workspace, r *Request) {
	if !p.en.alone {
		p.coord.ops.prefetchLists()
	}
	p.Release()
	w.steps.step.shared = true
	p.useMemory(&w.steps)
	if r != nil && p.en.alone && p.en.single {
		callOf(r).requestMemory = &w.memory
	}
}

// Return frees w for other partitions. The rows that r has read stay with it until its Reset, since the reply may point into them.
func (p *Partition) Return(w *Workspace, r *Request) {
	p.Release()
	p.mem, p.en.stepMemory, p.en.out.stepMemory, p.coord.ops.opMemory = nil, nil, nil, nil
	if r == nil {
		return
	}
	c := callOf(r)
	if c.requestMemory != &w.memory {
		return
	}
	c.requestMemory = nil
	w.memory.release(maxWorkspaceScratch)
	if !OutcomeOf(r.Op).Detached {
		c.shown, w.memory.steps.Rows = w.memory.steps.Rows, c.shown
	}
}

// reset ends a step.
func (m *opMemory) reset() {
	m.storing = nil
	if len(m.retired) > 0 {
		m.releaseRetired()
	}
}
