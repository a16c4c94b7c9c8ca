package inflight

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/engine/object"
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
