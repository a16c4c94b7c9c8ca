package cluster

import (
	"context"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
)

// trimmedStreams are the streams whose trimmed entries still have rows. The sweep purges them in turn. The list is in memory only: a stream
// that is missing from it is added again by a later write that sees such a row.
type trimmedStreams struct {
	mu     sync.Mutex // taken with the mutexes of partitions held
	queue  []string   // the engine keys of their key rows
	queued map[string]bool
}

const (
	// maxTrimmed limits the list. Further streams are left out.
	maxTrimmed = 1 << 14
	// purgeSteps is how many operations one pass of the sweep runs.
	purgeSteps = 8
)

// add puts a stream at the end of the list, unless it is there.
func (t *trimmedStreams) add(rowKey []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queued[string(rowKey)] || len(t.queue) == maxTrimmed {
		return
	}
	if t.queued == nil {
		t.queued = make(map[string]bool)
	}
	key := string(rowKey)
	t.queue, t.queued[key] = append(t.queue, key), true
}

// take removes the first stream from the list; nil if there is none.
func (t *trimmedStreams) take() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		return nil
	}
	key := t.queue[0]
	t.queue = slices.Delete(t.queue, 0, 1)
	delete(t.queued, key)
	return []byte(key)
}

// purge runs the steps of one pass, for the streams of which n is the primary. It reports whether the next pass should come soon.
func (t *trimmedStreams) purge(ctx context.Context, n *Node) (hurry bool) {
	for steps := 0; steps < purgeSteps; {
		row := t.take()
		if row == nil || ctx.Err() != nil {
			return false
		}
		key, err := object.ParseRowKey(row)
		if err != nil || !n.isPrimary(key.Slot) {
			continue
		}
		op := stream.NewPurge(key.Ref)
		c := &Call{Request: dynamo.Request{Op: op, Slot: key.Slot, Write: true}, aside: true}
		n.Start(c)
		n.Finish([]*Call{c})
		if c.Err != nil { // the next pass tries again
			t.add(row)
			return false
		}
		if steps++; op.More {
			t.add(row)
		}
	}
	return true
}
