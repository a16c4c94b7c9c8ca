package inflight

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// List is the operations under way, ascending by id. Removing leaves a hole, so that thousands that linger for a silent replica
// cost no more each than a few.
type List struct {
	Entries []Entry
	holes   int
}

// Entry is an operation with its id, or the hole that it has left.
type Entry struct {
	id uint64
	Op *Op // nil: a hole
}

// Len returns how many operations there are.
func (t *List) Len() int { return len(t.Entries) - t.holes }

// OnlyFlushes reports whether there is no operation other than flushes.
func (t *List) OnlyFlushes() bool {
	return !slices.ContainsFunc(t.Entries, func(e Entry) bool { return e.Op != nil && !e.Op.Flush })
}

// Add appends an operation. REQUIRES: its id is above all others.
func (t *List) Add(op *Op) { t.Entries = append(t.Entries, Entry{op.ID, op}) }

func (t *List) index(id uint64) (int, bool) {
	return slices.BinarySearchFunc(t.Entries, id, func(e Entry, id uint64) int { return cmp.Compare(e.id, id) })
}

func (t *List) find(id uint64) *Op {
	if i, ok := t.index(id); ok {
		return t.Entries[i].Op
	}
	return nil
}

// Remove removes an operation, if it is there.
func (t *List) Remove(id uint64) {
	i, ok := t.index(id)
	if !ok || t.Entries[i].Op == nil {
		return
	}
	t.Entries[i].Op = nil
	t.holes++
	if t.holes == len(t.Entries) {
		t.Entries, t.holes = t.Entries[:0], 0
	} else if t.holes > 32 && t.holes > len(t.Entries)/2 {
		t.Entries = slices.DeleteFunc(t.Entries, func(e Entry) bool { return e.Op == nil })
		t.holes = 0
	}
}

// Spare returns how many elements of a key an operation reads beyond those that it asks for: others that read a run of it are under way, and may
// remove as many before it runs.
func (t *List) Spare(ref object.KeyRef) (n int) {
	latest := t.Entries[max(len(t.Entries)-maxLooked, 0):]
	for i := range latest {
		if op := latest[i].Op; op != nil && op.Phase == Gathering && op.Write && n < MaxSpare && op.takesFrom(ref) {
			n += op.Gather.Takes
		}
	}
	return min(n, MaxSpare)
}

// MaxSpare bounds them, and maxLooked how many operations are looked at: most that have begun before are past it.
const MaxSpare, maxLooked = 1024, 512

// takesFrom reports whether the operation reads a run of a key.
func (op *Op) takesFrom(ref object.KeyRef) bool {
	return slices.ContainsFunc(op.Reads.Elements, func(e object.ElementRef) bool {
		at := &op.Reads.Keys[e.Key]
		return e.Run != nil && at.DB == ref.DB && bytes.Equal(at.Name, ref.Name)
	})
}

// Memory is the part of a step's memory that has operations and requests.
type Memory struct {
	Storing *Op               // whose rows are in the step's batch, so it fails if the store refuses them
	Free    []*Op             // for reuse
	retired []*request.Call   // the peers' requests that this step has answered
	spare   []*request.Memory // for the next requests of peers
}

// Reset ends a step.
func (m *Memory) Reset() {
	m.Storing = nil
	if len(m.retired) > 0 {
		m.releaseRetired()
	}
}

// Retire lets another request have the memory of a peer's request after this step. REQUIRES: its reply is encoded, or is not needed.
func (m *Memory) Retire(r *request.Call) { m.retired = append(m.retired, r) }

func (m *Memory) releaseRetired() {
	for _, r := range m.retired {
		if r.Memory != nil && len(m.spare) < MaxFree {
			r.Release(request.MaxIdleScratch)
			m.spare, r.Memory = append(m.spare, r.Memory), nil
		}
	}
	local.Empty(&m.retired)
}

// TakeSpare returns nil if there is no spare memory.
func (m *Memory) TakeSpare() (spare *request.Memory) {
	if last := len(m.spare) - 1; last >= 0 {
		spare, m.spare[last] = m.spare[last], nil
		m.spare = m.spare[:last]
	}
	return spare
}

// MaxFree is how many operations a partition keeps for reuse. A Workspace keeps as many as 64 pipelines have under way.
const (
	MaxFree          = 64
	maxWorkspaceFree = 1024
)

// wantsFree reports whether another operation is kept for reuse.
func (ot *Table) wantsFree() bool {
	return len(ot.Free) < MaxFree || ot.Shared && len(ot.Free) < maxWorkspaceFree
}
