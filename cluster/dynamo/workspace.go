package dynamo

import (
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
)

// memory is what a partition needs from the beginning of a step to its Release. Nothing in it says anything to a later step.
type memory struct {
	ready Ready
	ops   inflight.Memory
	step  local.Memory

	parsed *parsedForward // nil unless the fast path has parsed the message of this step
}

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
	p.mem, p.en.Memory, p.en.Out.Memory, p.dispatch.ops.Memory = m, &m.step, &m.step, &m.ops
}

// Workspace is memory for steps, and for a request that is finished within Begin. Hundreds of requests and a thousand partitions take turns,
// so their own memory has left the processor's caches by their next turn. One Workspace that serves them all stays there.
//
//	Borrow ── steps, each with Ready ── Return
//
// The zero Workspace is ready for use. One partition at a time may have it.
type Workspace struct {
	memory request.Memory
	steps  memory
}

// NeedsBuffer reports whether w has left its buffer for rows to a request, and got none back.
func (w *Workspace) NeedsBuffer() bool { return w.memory.Steps.Rows == nil }

// UseBuffer gives w what TakeBuffer has returned.
func (w *Workspace) UseBuffer(b []byte) { w.memory.Steps.Rows = b }

// PrefetchLists prefetches the lists that the steps of operations touch.
func (p *Partition) PrefetchLists() {
	if !p.en.Alone {
		p.dispatch.ops.PrefetchLists()
	}
}

// Borrow lets the next steps run in w. r is nil, or the request of the first, a Begin. On a ring of one r runs in w too.
func (p *Partition) Borrow(w *Workspace, r *request.Request) {
	p.Release()
	if !w.steps.step.Shared {
		w.steps.step.Shared = true
		w.steps.step.Local.Share()
		w.memory.Exec.Share()
	}
	p.useMemory(&w.steps)
	if r != nil && p.en.Alone && p.en.Single {
		request.CallOf(r).Memory = &w.memory
	}
}

// Return frees w for other partitions. The rows that r has read stay with it until its Reset, since the reply may point into them.
func (p *Partition) Return(w *Workspace, r *request.Request) {
	p.Release()
	p.mem, p.en.Memory, p.en.Out.Memory, p.dispatch.ops.Memory = nil, nil, nil, nil
	if r == nil {
		return
	}
	c := request.CallOf(r)
	if c.Memory != &w.memory {
		return
	}
	c.Memory = nil
	w.memory.Release(local.MaxWorkspaceScratch)
	if !r.Op.Outcome().Detached {
		c.Shown, w.memory.Steps.Rows = w.memory.Steps.Rows, c.Shown
	}
}

// Borrowing reports whether the partition has a Workspace.
func (p *Partition) Borrowing() bool { return p.mem != nil && p.mem != p.own }
