package leftover

import (
	"context"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// List is a queue of keys with leftover rows. The zero List is empty. Any goroutine may use it.
type List struct {
	mu      sync.Mutex // taken with the mutexes of partitions held
	queue   []Key
	queued  map[Key]bool
	skipped map[object.Slot]bool // slots with keys that the list has refused or dropped
}

// Key is a key on the list.
type Key struct {
	Row  string // the engine key of its key row
	Type object.Type
}

const (
	// maxLeftovers limits the list. Further keys are left to the search.
	maxLeftovers = 1 << 14
	// purgeSteps is how many operations one pass of the sweep runs.
	purgeSteps = 8
)

// Add puts a key at the end of the list, unless it is there.
func (t *List) Add(key Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queued[key] {
		return
	}
	if len(t.queue) == maxLeftovers {
		t.skipLocked(key)
		return
	}
	if t.queued == nil {
		t.queued = make(map[Key]bool)
	}
	t.queue, t.queued[key] = append(t.queue, key), true
}

// skip leaves a key to the search.
func (t *List) skip(key Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.skipLocked(key)
}

func (t *List) skipLocked(key Key) {
	if t.skipped == nil {
		t.skipped = make(map[object.Slot]bool)
	}
	slot, _, _ := object.ParseScanKey([]byte(key.Row))
	t.skipped[slot] = true
}

// takeSkipped returns the slots of the keys that were skipped since the last call.
func (t *List) takeSkipped() (slots map[object.Slot]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	slots, t.skipped = t.skipped, nil
	return slots
}

// Take removes the first key from the list; false if there is none.
func (t *List) Take() (key Key, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		return key, false
	}
	key = t.queue[0]
	t.queue = slices.Delete(t.queue, 0, 1)
	delete(t.queued, key)
	return key, true
}

// Purge runs the steps of one pass, for the keys of which this node is the primary. write runs one operation to its end.
// Purge reports whether the next pass should come soon.
func (t *List) Purge(ctx context.Context, v *view.View, write func(object.Slot, dynamo.Op) error) (hurry bool) {
	for steps := 0; steps < purgeSteps; {
		next, ok := t.Take()
		if !ok || ctx.Err() != nil {
			return false
		}
		key, err := object.ParseRowKey([]byte(next.Row))
		if err != nil || !v.IsPrimary(key.Slot) {
			t.skip(next)
			continue
		}
		op := rows.NewPurge(next.Type, key.Ref)
		err = write(key.Slot, op)
		if err != nil { // the next pass tries again
			t.Add(next)
			return false
		}
		steps++
		if op.More() {
			t.Add(next)
		}
	}
	return true
}
