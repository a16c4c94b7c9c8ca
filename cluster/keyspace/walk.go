package keyspace

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// patience is how long a silent replica is waited for while the level can be met without it.
	patience = 50 * time.Millisecond
	// maxSkipped is how many unwanted keys in a row a page may include, to save a question.
	maxSkipped = 32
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

	poll  *ask.Poll
	pages map[object.NodeID]*page

	wide      bool // all replicas are asked, because some have differed or were slow
	impatient bool // only the replicas that the level needs are waited for
	narrow    bool // a page covers one partition, so that an error does not concern other partitions
}

func newWalk(r Reader, covers coverage, x extent) *walk {
	return &walk{
		reader: r, electorate: newElectorate(r, r.keys.view()), covers: covers, rest: x, effort: x.count * scanEffort,
		poll: r.keys.o.Asks.Poll(), pages: map[object.NodeID]*page{},
	}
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
	return w.covers(w.electorate.view, slot)
}

// run returns the living keys from the cursor on, and moves the cursor behind them.
func (w *walk) run() ([]*Listed, error) {
	defer w.poll.Close()
	var found, disputed []*Listed
	for w.slot() < w.rest.end && w.rest.count > 0 && w.effort >= scanEffort {
		if !w.inScope(w.slot()) {
			w.rest.cursor = w.electorate.partitionEnd(w.slot()) << object.HashBits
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
		w.advance(c, len(keys))
	}
	for some := range slices.Chunk(disputed, readsAtOnce) {
		err := w.reader.client.ReadTypes(w.rest.db, some)
		if err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(found, func(k *Listed) bool { return k.Type == object.TypeNone }), nil
}

// advance moves the cursor behind a comparison that has found some keys.
func (w *walk) advance(c *comparison, found int) {
	w.rest.cursor, w.rest.count = c.last+1, w.rest.count-found
	for _, p := range c.pages {
		if p == nil {
			continue
		}
		w.effort, p.dead = w.effort-p.dead/bits.OnesCount16(uint16(c.present)), 0
		if p.full && p.last == c.last {
			w.effort = 0
		}
	}
}

// pageOf returns a node's page at the cursor; nil if there is none yet.
func (w *walk) pageOf(node object.NodeID) *page {
	if p := w.pages[node]; p != nil && p.last >= w.rest.cursor {
		return p
	}
	return nil
}

// wanted returns the replicas to ask.
func (w *walk) wanted(v *voters, failed replicaSet) replicaSet {
	if w.wide {
		return v.eligible(failed)
	}
	return v.fewest(v.eligible(failed))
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
		missing := w.wanted(v, failed) &^ present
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
	return present & v.eligible(failed), failed, v.failure(failed, causes)
}

// extentOf returns the next page to ask of a node. It covers several partitions if they have few keys, going by this node's counts.
func (w *walk) extentOf(node object.NodeID) extent {
	e, x := w.electorate, w.rest
	x.end, x.count = e.partitionEnd(w.slot()), min(x.count, w.effort/scanEffort)
	keys, skipped := int64(0), int64(0)
	for slot := x.end; !w.narrow && slot < w.rest.end && keys <= int64(x.count) && skipped <= maxSkipped; slot = e.partitionEnd(slot) {
		v, err := e.of(slot)
		if err != nil || v.bit(node) == 0 {
			break
		}
		size := w.reader.keys.o.Counts.stateOf(x.db, slotRange{slot, e.partitionEnd(slot)}).keys
		keys, skipped = keys+size, skipped+size
		if w.inScope(slot) && w.wanted(v, 0)&v.bit(node) != 0 {
			x.end, skipped = e.partitionEnd(slot), 0
		}
	}
	x.end = min(x.end, w.rest.end)
	return x
}

// ask asks another node for its page at the cursor.
func (w *walk) ask(node object.NodeID) {
	x := w.extentOf(node)
	w.poll.Ask(node, ask.Page, w.electorate.guard.append(x.append(nil)), func(answer []byte, err error) {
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
		w.pages[node] = p
	case errors.Is(err, ask.ErrNoAnswer), errors.Is(err, ask.ErrOverloaded):
		w.pages[node] = &page{last: math.MaxUint64, err: err}
	case x.end > w.electorate.partitionEnd(x.cursor>>object.HashBits):
		w.narrow = true
	default:
		w.pages[node] = &page{last: cursorAt(x.end) - 1, err: err}
	}
}

func (w *walk) compare(v *voters, present replicaSet) *comparison {
	end := min(w.electorate.partitionEnd(w.slot()), w.rest.end)
	c := &comparison{voters: v, present: present, pages: make([]*page, len(v.ids)), first: w.rest.cursor, last: end<<object.HashBits - 1}
	for i, id := range v.ids {
		if present.has(i) {
			p := w.pageOf(object.NodeID(id))
			c.pages[i], c.last = p, min(c.last, p.last)
		}
	}
	return c
}

// comparison is a range of cursors in one partition, with the pages of enough replicas for the level.
type comparison struct {
	voters      *voters
	present     replicaSet
	pages       []*page // by position on the preference list; nil unless present
	first, last uint64
}

// sighting is a key in the page of one replica.
type sighting struct {
	*Listed
	by replicaSet
}

func compareKeys(a, b *Listed) int {
	return cmp.Or(cmp.Compare(a.at, b.at), bytes.Compare(a.Name, b.Name))
}

// judge returns the keys that may be alive, in the order of their cursors. disputed are those on which too few replicas agree.
func (c *comparison) judge() (keys, disputed []*Listed) {
	var all []sighting
	for i, p := range c.pages {
		if p == nil {
			continue
		}
		j, _ := slices.BinarySearchFunc(p.keys, c.first, func(k Listed, at uint64) int { return cmp.Compare(k.at, at) })
		for ; j < len(p.keys) && p.keys[j].at <= c.last; j++ {
			all = append(all, sighting{&p.keys[j], 1 << i})
		}
	}
	slices.SortFunc(all, func(a, b sighting) int { return compareKeys(a.Listed, b.Listed) })
	for len(all) > 0 {
		n := 1
		for n < len(all) && compareKeys(all[0].Listed, all[n].Listed) == 0 {
			n++
		}
		switch key, agreed := c.verdict(all[:n]); {
		case !agreed:
			keys, disputed = append(keys, all[0].Listed), append(disputed, all[0].Listed)
		case key != nil && key.Type != object.TypeNone:
			keys = append(keys, key)
		}
		all = all[n:]
	}
	return keys, disputed
}

// verdict returns the version of one key on which enough replicas agree; nil if they agree that the key is missing.
func (c *comparison) verdict(sightings []sighting) (key *Listed, agreed bool) {
	lacking := c.present
	for _, s := range sightings {
		var same replicaSet
		for _, other := range sightings {
			if other.Type == s.Type && other.version == s.version {
				same |= other.by
			}
		}
		if same == c.present || c.voters.enough(same) {
			return s.Listed, true
		}
		lacking &^= s.by
	}
	return nil, c.voters.enough(lacking)
}
