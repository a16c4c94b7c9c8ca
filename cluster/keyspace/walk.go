package keyspace

import (
	"errors"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// patience is how long a silent replica is waited for while the level can be met without it.
	patience = 50 * time.Millisecond
	// readsAtOnce is how many disputed keys are read together.
	readsAtOnce = 64
)

// walk is one SCAN in a cluster. It goes through the partitions, and compares the pages of their replicas.
type walk struct {
	reader     Reader
	electorate *electorate
	covers     coverage
	rest       extent // its cursor does not wrap around to 0
	effort     int    // dead rows that may still be read

	poll   *ask.Poll
	pages  *pages
	ahead  *readAhead // nil unless another walk follows
	latest comparison
	copies int // how many pages the latest comparison had

	wide      bool            // all replicas are asked, because some have differed or were slow
	impatient bool            // only the replicas that the level needs are waited for
	narrow    []object.NodeID // their pages cover one step, so that an error does not concern other partitions
}

// readAhead passes the unused keys of a walk to the next walk of the same command. It holds at most one page of each node.
type readAhead struct {
	count int        // of each page
	ring  *ring.Ring // under which the pages were read
	pages pages
}

// pages are the latest pages of some nodes. A walk looks at them for each partition, and a map takes longer.
type pages []nodePage

type nodePage struct {
	node object.NodeID
	*page
}

func (ps pages) of(node object.NodeID) *page {
	for _, p := range ps {
		if p.node == node {
			return p.page
		}
	}
	return nil
}

func (ps *pages) set(node object.NodeID, p *page) {
	*ps = append(slices.DeleteFunc(*ps, func(old nodePage) bool { return old.node == node }), nodePage{node, p})
}

// dropBefore drops the keys before a cursor.
func (p *page) dropBefore(cursor uint64) {
	for len(p.keys) > 0 && p.keys[0].at < cursor {
		p.keys = p.keys[1:]
	}
}

// resume returns the pages that are valid under a ring. Nodes that have failed are asked again.
func (a *readAhead) resume(r *ring.Ring) *pages {
	if a.ring != r {
		a.ring, a.pages = r, nil
	}
	a.pages = slices.DeleteFunc(a.pages, func(p nodePage) bool { return p.err != nil })
	return &a.pages
}

func newWalk(r Reader, covers coverage, x extent, ahead *readAhead) *walk {
	w := &walk{
		reader: r, electorate: newElectorate(r, r.keys.view()), covers: covers, rest: x, effort: x.count * scanEffort,
		poll: r.keys.o.Asks.Poll(), pages: new(pages), ahead: ahead, copies: 1,
	}
	if ahead != nil {
		w.pages = ahead.resume(w.electorate.Ring)
	}
	return w
}

func (w *walk) slot() uint64 { return w.rest.cursor >> object.HashBits }

// next returns the cursor at which the next SCAN goes on.
func (w *walk) next() uint64 {
	if w.slot() >= w.rest.end {
		return cursorAt(w.rest.end)
	}
	return w.rest.cursor
}

func (w *walk) inScope(slot uint64) bool {
	return !w.rest.gaps.has(slot) && w.covers.has(&w.electorate.view, slot)
}

func (w *walk) stepEnd(slot uint64) uint64 { return w.rest.stepEnd(w.electorate.Ring, slot) }

// run returns the living keys from the cursor on, and moves the cursor behind them.
func (w *walk) run() ([]*Listed, error) {
	defer w.poll.Close()
	var found, disputed []*Listed
	for w.slot() < w.rest.end && w.rest.count > 0 && w.effort >= scanEffort {
		if !w.inScope(w.slot()) {
			w.moveTo(w.stepEnd(w.slot()) << object.HashBits)
			continue
		}
		c, err := w.gather()
		if err != nil {
			return nil, err
		}
		keys, open := c.judge()
		if len(open) > 0 && !w.wide { // one more page costs less than a read of each key
			w.wide = true
			continue
		}
		found, disputed = append(found, keys...), append(disputed, open...)
		w.rest.count, w.copies = w.rest.count-len(keys), bits.OnesCount16(uint16(c.present))
		w.moveTo(c.last + 1)
	}
	for some := range slices.Chunk(disputed, readsAtOnce) {
		err := w.reader.client.ReadTypes(w.rest.db, some)
		if err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(found, func(k *Listed) bool { return k.Type == object.TypeNone }), nil
}

// moveTo moves the cursor, and drops the pages that it has passed. Their dead rows count only now. Otherwise dead rows far ahead would
// end each SCAN after one partition.
func (w *walk) moveTo(cursor uint64) {
	w.rest.cursor = cursor
	*w.pages = slices.DeleteFunc(*w.pages, func(p nodePage) bool {
		if p.last >= cursor {
			return false
		}
		w.effort -= p.dead / w.copies
		if p.full {
			w.effort = 0
		}
		return true
	})
}

// pageOf returns a node's page at the cursor; nil if there is none yet.
func (w *walk) pageOf(node object.NodeID) *page {
	if p := w.pages.of(node); p != nil && p.last >= w.rest.cursor && !p.gaps.has(w.slot()) {
		return p
	}
	return nil
}

// gather fetches pages at the cursor until they meet the level.
func (w *walk) gather() (*comparison, error) {
	v, err := w.electorate.of(w.slot())
	if err != nil {
		return nil, err
	}
	for {
		present, failed, err := w.answers(v)
		if err != nil {
			return nil, err
		}
		missing := v.wanted(failed, w.wide) &^ present
		if v.enough(present) && (missing == 0 || w.impatient) {
			return w.compare(v, present), nil
		}
		for i, id := range v.ids {
			if node := object.NodeID(id); (missing &^ v.self).has(i) && !w.poll.Awaits(node) {
				w.ask(node)
			}
		}
		if self := w.electorate.self; missing&v.self != 0 {
			x := w.extentOf(self)
			p, err := w.reader.keys.readPage(x, w.electorate.guard)
			w.take(self, x, p, err)
			continue
		}
		answered := w.poll.Next(patience)
		if !answered {
			w.wide, w.impatient = true, true
		}
	}
}

// answers returns the replicas that have a page at the cursor, and those that have failed. The error says that too many have failed.
func (w *walk) answers(v *voters) (present, failed replicaSet, err error) {
	var causes []error
	for i, id := range v.ids {
		switch p := w.pageOf(object.NodeID(id)); {
		case p == nil:
		case p.err == nil:
			present |= 1 << i
		default:
			failed, causes = failed|1<<i, append(causes, p.err)
		}
	}
	return present & v.wanted(failed, true), failed, v.failure(failed, causes)
}

// extentOf returns the next page to ask of a node. It covers all steps that need the node, as far as the command is likely to get.
func (w *walk) extentOf(node object.NodeID) extent {
	e, o := w.electorate, &w.reader.keys.o
	x := extent{db: w.rest.db, cursor: w.rest.cursor, end: w.stepEnd(w.slot()), count: min(w.rest.count, w.effort/scanEffort)}
	reach := x.count
	if w.ahead != nil {
		x.count, reach = w.ahead.count, w.ahead.count*len(e.Members())
	}
	if slices.Contains(w.narrow, node) {
		return x
	}
	var own density
	var listed uint64 // slots in the scope
	for s := (slotRange{end: x.end}); s.end < w.rest.end && own.keysIn(listed) <= int64(reach); {
		s = slotRange{s.end, w.stepEnd(s.end)}
		size, inScope := s.end-s.first, w.inScope(s.first)
		if inScope {
			listed += size
		}
		v, err := e.of(s.first)
		if err != nil {
			continue // gather returns the error at that slot
		}
		if v.self != 0 {
			own.keys, own.slots = own.keys+o.Counts.stateOf(x.db, s).keys, own.slots+size
		}
		if inScope && w.needs(node, v, s.first) {
			x.gaps, x.end = x.gaps.with(slotRange{x.end, s.first}), s.end
		}
	}
	return x
}

// density is the number of keys in a sample of slots.
type density struct {
	keys  int64
	slots uint64
}

// keysIn estimates the keys in a number of slots.
func (d density) keysIn(slots uint64) int64 { return d.keys * int64(slots) / int64(max(1, d.slots)) }

// needs reports whether gather will want a node's page of a later slot, unless more replicas differ or fail.
func (w *walk) needs(node object.NodeID, v *voters, slot uint64) bool {
	var failed replicaSet
	for _, p := range *w.pages {
		if p.err != nil && p.last >= cursorAt(slot) {
			failed |= v.bit(p.node)
		}
	}
	return v.wanted(failed, w.wide)&v.bit(node) != 0
}

// ask asks another node for its page at the cursor.
func (w *walk) ask(node object.NodeID) {
	x := w.extentOf(node)
	w.poll.Ask(node, ask.Page, x.gaps.append(w.electorate.guard.append(x.append(nil))), func(answer []byte, err error) {
		var p *page
		if err == nil {
			p, err = decodePage(answer, x)
		}
		w.take(node, x, p, err)
	})
}

// take keeps a node's page of an extent, or its error.
func (w *walk) take(node object.NodeID, x extent, p *page, err error) {
	switch {
	case err == nil:
		w.pages.set(node, p)
	case errors.Is(err, ask.ErrNoAnswer), errors.Is(err, ask.ErrOverloaded):
		w.pages.set(node, &page{last: math.MaxUint64, err: err})
	case x.end > w.stepEnd(x.cursor>>object.HashBits):
		w.narrow = append(w.narrow, node)
	default:
		w.pages.set(node, &page{last: cursorAt(x.end) - 1, err: err})
	}
}

// compare returns the comparison at the cursor, which is valid until the next call.
func (w *walk) compare(v *voters, present replicaSet) *comparison {
	c := &w.latest
	*c = comparison{voters: v, present: present, pages: c.pages[:0], last: w.stepEnd(w.slot())<<object.HashBits - 1}
	for i, id := range v.ids {
		var p *page
		if present.has(i) {
			p = w.pages.of(object.NodeID(id))
			p.dropBefore(w.rest.cursor)
			c.last = min(c.last, p.last)
		}
		c.pages = append(c.pages, p)
	}
	return c
}
