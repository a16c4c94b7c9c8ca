package multislot

import (
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// maxResolving is how many groups are resolved at once. The partitions report the other entries again.
	maxResolving = 256
	// resolvePause is the least time between two tries to resolve a group.
	resolvePause = 50 * dynamo.Millisecond
)

// doubts groups the entries that wait to be resolved. A large transaction has thousands of prepared entries. If each asked for the outcome,
// the questions would starve the coordinator.
type doubts struct {
	mu     sync.Mutex
	groups map[doubtKey]*doubtGroup // those that a goroutine resolves
}

// doubtKey names the prepared entries of an attempt, or its decision.
type doubtKey struct {
	id       object.Stamp
	prepared bool
}

type doubtGroup struct {
	known   map[object.Stamp]bool // the entries that wait or are being resolved
	waiting []*wire.Entry
}

// add puts an entry into its group. It returns true if the group is new, and so needs a goroutine.
func (d *doubts) add(key doubtKey, e *wire.Entry, limited bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	g, exists := d.groups[key]
	if !exists {
		if limited && len(d.groups) >= maxResolving {
			return false
		}
		if d.groups == nil {
			d.groups = make(map[doubtKey]*doubtGroup)
		}
		g = &doubtGroup{known: make(map[object.Stamp]bool)}
		d.groups[key] = g
	}
	if !g.known[e.Stamp] {
		g.known[e.Stamp], g.waiting = true, append(g.waiting, e)
	}
	return !exists
}

// next forgets the entries that were tried, and returns those that have arrived since. If there are none, the group ends.
func (d *doubts) next(key doubtKey, tried []*wire.Entry) []*wire.Entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := d.groups[key]
	for _, e := range tried {
		delete(g.known, e.Stamp)
	}
	entries := g.waiting
	g.waiting = nil
	if len(entries) == 0 {
		delete(d.groups, key)
	}
	return entries
}

// Resolve handles a dynamo.EventDoubt. It does not wait.
func (c *Coordinator) Resolve(e *wire.Entry) {
	h, key := &c.host, doubtKey{id: e.Stamp}
	if e.Prepared() {
		key = doubtKey{id: e.Span.ID, prepared: true}
	}
	if h.ctx.Err() != nil || !c.doubts.add(key, e, !h.View.Alone()) {
		return
	}
	c.o.Running.Go(func() {
		for entries := c.doubts.next(key, nil); len(entries) > 0; entries = c.doubts.next(key, entries) {
			// A standalone node has no ticks, so nothing reports the entries again.
			for err := span.ResolveAll(h, entries); err != nil && h.Sleep(resolvePause) && h.View.Alone(); {
				err = span.ResolveAll(h, entries)
			}
		}
	})
}
