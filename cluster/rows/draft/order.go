package draft

import (
	"bytes"
	"iter"
	"slices"
)

// state says in which versions of the key an element is at a place in an order.
type state uint8

const (
	live   state = 1 << iota // with the pending writes
	stored                   // in this node's store
)

// entry is a place in an order.
type entry struct {
	key   []byte
	at    int32 // index of the element
	state state
}

// counts are numbers of entries by state.
type counts [(live | stored) + 1]int32

func (c *counts) live() int   { return int(c[live] + c[live|stored]) }
func (c *counts) stored() int { return int(c[stored] + c[live|stored]) }

// gained returns how many more entries are live than stored.
func (c *counts) gained() int { return int(c[live] - c[stored]) }

// order is a sorted set of entries: a B-tree of two levels whose leaves count their entries.
type order struct {
	leaves []leaf // none is empty
}

type leaf struct {
	entries []entry
	counts  counts
}

const maxLeaf = 256

// seek returns the place of the first entry from key on, and whether that has the key. Behind the last entry it returns the end of the last
// leaf.
func (o *order) seek(key []byte) (l, i int, found bool) {
	if len(o.leaves) == 0 {
		return 0, 0, false
	}
	for hi := len(o.leaves) - 1; l < hi; {
		mid := (l + hi) / 2
		if entries := o.leaves[mid].entries; bytes.Compare(entries[len(entries)-1].key, key) < 0 {
			l = mid + 1
		} else {
			hi = mid
		}
	}
	entries := o.leaves[l].entries
	for hi := len(entries); i < hi; {
		mid := (i + hi) / 2
		switch c := bytes.Compare(entries[mid].key, key); {
		case c == 0:
			return l, mid, true
		case c < 0:
			i = mid + 1
		default:
			hi = mid
		}
	}
	return l, i, false
}

// insert adds an entry at the place that seek has returned for its key.
func (o *order) insert(l, i int, e entry) {
	if len(o.leaves) == 0 {
		o.leaves = slices.Grow(o.leaves, 1)[:1] // reset may have left a buffer there
	}
	f := &o.leaves[l]
	if f.entries == nil {
		f.entries = make([]entry, 0, firstElements)
	}
	f.entries = slices.Insert(f.entries, i, e)
	if f.counts[e.state]++; len(f.entries) < maxLeaf {
		return
	}
	upper := leaf{entries: append(make([]entry, 0, maxLeaf), f.entries[maxLeaf/2:]...)}
	for i := range upper.entries {
		upper.counts[upper.entries[i].state]++
		f.counts[upper.entries[i].state]--
	}
	f.entries = f.entries[:maxLeaf/2]
	o.leaves = slices.Insert(o.leaves, l+1, upper)
}

// set turns one state of an entry on or off.
func (f *leaf) set(i int, s state, on bool) {
	e := &f.entries[i]
	f.counts[e.state]--
	if e.state &^= s; on {
		e.state |= s
	}
	f.counts[e.state]++
}

// mark turns one state of the entry with a key on or off. It adds the entry if needed, and removes an entry that has no state left.
func (o *order) mark(key []byte, at int32, s state, on bool) {
	l, i, found := o.seek(key)
	if !found {
		if on {
			o.insert(l, i, entry{key, at, s})
		}
		return
	}
	f := &o.leaves[l]
	if f.set(i, s, on); f.entries[i].state != 0 {
		return
	}
	f.counts[0]--
	if f.entries = slices.Delete(f.entries, i, i+1); len(f.entries) == 0 {
		o.leaves = slices.Delete(o.leaves, l, l+1)
	}
}

// before counts the entries before a key.
func (o *order) before(key []byte) counts { return *o.between(nil, key) }

// between counts the entries from one key on, before another. REQUIRES: from is not behind to.
func (o *order) between(from, to []byte) *counts {
	c := new(counts)
	o.count(c, from, to)
	return c
}

// count adds the entries from one key on and before another to c.
func (o *order) count(c *counts, from, to []byte) {
	first, lo, _ := o.seek(from)
	last, hi, _ := o.seek(to)
	for l := first; l <= last && l < len(o.leaves); l++ {
		f := &o.leaves[l]
		part := f.entries
		if l == last {
			part = part[:hi]
		}
		if l == first {
			part = part[min(lo, len(part)):]
		}
		if len(part) == len(f.entries) {
			for s := range c {
				c[s] += f.counts[s]
			}
			continue
		}
		for i := range part {
			c[part[i].state]++
		}
	}
}

// The entries that nth counts are those whose state is live under one of these masks.
const alive, added = live, live | stored

// nth returns the entry that has n others before it, among the entries of a mask. REQUIRES: it exists.
func (o *order) nth(n int, mask state) *entry {
	l := 0
	for ; ; l++ {
		size := int(o.leaves[l].counts[live])
		if mask == alive {
			size = o.leaves[l].counts.live()
		}
		if n < size {
			break
		}
		n -= size
	}
	for i := 0; ; i++ {
		if e := &o.leaves[l].entries[i]; e.state&mask == live {
			if n--; n < 0 {
				return e
			}
		}
	}
}

// walk is the cursor: it yields the entries that have one of some states, from one key on and before another, or backward.
func (o *order) walk(from, to []byte, back bool, s state) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		first, lo, _ := o.seek(from)
		last, hi, _ := o.seek(to)
		for n := 0; n <= last-first && len(o.leaves) > 0; n++ {
			l := first + n
			if back {
				l = last - n
			}
			f := &o.leaves[l]
			if f.counts.live() == 0 && (s&stored == 0 || f.counts.stored() == 0) {
				continue
			}
			part := f.entries
			if l == last {
				part = part[:hi]
			}
			if l == first {
				part = part[min(lo, len(part)):]
			}
			for i := range part {
				if back {
					i = len(part) - 1 - i
				}
				if part[i].state&s != 0 && !yield(&part[i]) {
					return
				}
			}
		}
	}
}

// reset empties the order, and keeps the buffer of a small one.
func (o *order) reset() {
	if len(o.leaves) != 1 || cap(o.leaves[0].entries) > keptElements {
		o.leaves = nil
		return
	}
	clear(o.leaves[0].entries)
	o.leaves[0] = leaf{entries: o.leaves[0].entries[:0]}
	o.leaves = o.leaves[:0]
}
