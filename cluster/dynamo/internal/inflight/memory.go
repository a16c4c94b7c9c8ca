package inflight

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/internal/invariants"
)

// Memory is the part of a step's memory that has operations and requests. Its lists for reuse are stacks, because the latest entry is the
// most likely to be in the processor's cache.
type Memory struct {
	Storing *Op   // whose rows are in the step's batch, so it fails if the store refuses them
	Free    []*Op // for reuse

	// The batch and the messages of a step may point into these, so they are reused only after the step.
	retired  []*request.Call   // the peers' requests that this step has answered
	unloaded []*request.Memory // of the writes that this step has stored

	requests []*request.Request // for the next requests of peers
	spare    []*request.Memory  // for the next requests that load rows
}

// MaxFree is how many entries of each kind a partition keeps for reuse. A Workspace keeps as many operations and requests as 64 pipelines
// have under way.
const (
	MaxFree          = 64
	maxWorkspaceFree = 1024
)

// wantsMore reports whether a list of operations or requests keeps another entry.
func (ot *Table) wantsMore(kept int) bool {
	return kept < MaxFree || ot.Shared && kept < maxWorkspaceFree
}

// NewRequest returns a zero request for the operation of a peer.
func (m *Memory) NewRequest() *request.Request {
	if r := pop(&m.requests); r != nil {
		return r
	}
	return new(request.Request)
}

// Retire lets other requests have a peer's request and its memory after this step. REQUIRES: its reply is encoded, or is not needed.
func (m *Memory) Retire(r *request.Call) { m.retired = append(m.retired, r) }

// NeedMemory gives a request memory for its rows, unless it has some.
func (m *Memory) NeedMemory(r *request.Call) {
	if r.Memory == nil {
		r.Memory = pop(&m.spare)
	}
	r.NeedMemory()
}

// Unload takes the memory of a blind write that only waits for acks. The operation keeps the changes, to be stamped again. So all the
// writes of a pipeline run in the same memory.
func (m *Memory) Unload(op *Op) {
	r := op.Req
	op.Reissue.changes = append(op.Reissue.changes[:0], r.Exec.Mutation.Changes...)
	m.unloaded, r.Memory = append(m.unloaded, r.Memory), nil
}

// Reload undoes Unload, except that the view is empty. It does nothing if the operation has its memory.
func (m *Memory) Reload(op *Op) {
	if r := op.Req; r.Memory == nil {
		m.NeedMemory(r)
		r.Exec.Mutation.Changes = append(r.Exec.Mutation.Changes[:0], op.Reissue.changes...)
	}
}

// EndStep keeps the requests and the memory that the step has freed.
func (ot *Table) EndStep() {
	ot.Storing = nil
	if len(ot.retired)+len(ot.unloaded) == 0 {
		return
	}
	for _, m := range ot.unloaded {
		ot.keepMemory(m)
	}
	for _, r := range ot.retired {
		ot.keepRequest(r)
	}
	local.Empty(&ot.unloaded)
	local.Empty(&ot.retired)
}

func (m *Memory) keepMemory(spare *request.Memory) {
	if spare != nil && len(m.spare) < MaxFree {
		spare.Release(request.MaxIdleScratch)
		m.spare = append(m.spare, spare)
	}
}

func (ot *Table) keepRequest(r *request.Call) {
	whole := r.Request
	if whole == nil { // the step has answered it again, because the store has refused the batch
		return
	}
	if invariants.Enabled {
		invariants.Assert(!ot.refersTo(r), "inflight: an operation has a retired request")
	}
	ot.keepMemory(r.Memory)
	r.CloseSnapshot()
	*whole = request.Request{}
	if ot.wantsMore(len(ot.requests)) {
		ot.requests = append(ot.requests, whole)
	}
}

// refersTo reports whether an operation under way would answer a request.
func (ot *Table) refersTo(r *request.Call) bool {
	return slices.ContainsFunc(ot.All.Entries, func(e Entry) bool {
		return e.Op != nil && e.Op.Req != nil && (e.Op.Req == r || slices.Contains(e.Op.Req.Members, r))
	})
}

// pop returns nil if the stack is empty.
func pop[T any](stack *[]*T) (top *T) {
	if last := len(*stack) - 1; last >= 0 {
		top, (*stack)[last] = (*stack)[last], nil
		*stack = (*stack)[:last]
	}
	return top
}
