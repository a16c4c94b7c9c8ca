package evict

import (
	"cmp"
	"math/rand/v2"
	"sort"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// runKeys is the most keys that are sampled at one place. In the store, finding the first key costs as much as reading the others.
const runKeys = 32

// group is the keys of a partition that have an expiry, or its keys that have none.
type group struct {
	first    object.Slot
	expiring bool
}

// of returns how many of some keys are of the group's kind.
func (g group) of(t keyspace.Tally) int64 {
	if g.expiring {
		return t.Expires
	}
	return t.Keys - t.Expires
}

// runsOf returns how many draws cover a number of keys.
func runsOf(keys int64) int64 { return (keys + runKeys - 1) / runKeys }

// lottery chooses among groups, so that each of their keys is drawn with the same chance.
type lottery struct {
	groups []group
	upto   []int64 // runs in groups[:i+1]
	runs   int64
	keys   int64
}

func (l *lottery) reset() { *l = lottery{groups: l.groups[:0], upto: l.upto[:0]} }

func (l *lottery) add(g group, keys int64) {
	if keys > 0 {
		l.keys, l.runs = l.keys+keys, l.runs+runsOf(keys)
		l.groups, l.upto = append(l.groups, g), append(l.upto, l.runs)
	}
}

// draw returns a random group. REQUIRES: there is a key.
func (l *lottery) draw() group {
	run := rand.Int64N(l.runs)
	return l.groups[sort.Search(len(l.upto), func(i int) bool { return l.upto[i] > run })]
}

// offerFunc takes a sampled key: the engine key of its row, which is valid during the call, and its expiry if the sampler knows it.
type offerFunc func(key []byte, expires int64)

// sampler draws the names of some of the node's keys, each with the same chance. It takes them from memory if they fit there, and else from the
// expiry index. Only keys without an expiry whose names are not in memory are drawn from their rows.
type sampler struct {
	o       *Options
	primary bool // true for the keys whose primary the node is, false for all other keys

	expiringNames, lastingNames atomic.Pointer[nameBook] // nil: the policy needs no such names

	// As of the last fill:
	all, volatile lottery
	dbs           []uint8 // that have keys
	bytes         int64   // size of the keys
	share         float64 // their part of the size of all keys

	stretches map[group][]stretch // what is left to read of the groups that are drawn from the store
	pool      pool
	yielder   yielder
}

func (s *sampler) keys() int64 { return s.all.keys }

// eligible returns the keys that a policy may evict.
func (s *sampler) eligible(policy Policy) *lottery {
	if policy.Volatile() {
		return &s.volatile
	}
	return &s.all
}

func (s *sampler) book(expiring bool) *atomic.Pointer[nameBook] {
	if expiring {
		return &s.expiringNames
	}
	return &s.lastingNames
}

// forget removes a key from both books.
func (s *sampler) forget(key []byte) {
	s.expiringNames.Load().remove(key)
	s.lastingNames.Load().remove(key)
}

// fitNames makes or drops the books of names as a limit needs them. It may be called concurrently with all methods.
func (s *sampler) fitNames(l *parsedLimit) {
	fit := func(book *atomic.Pointer[nameBook], needed bool) {
		if !needed || l.Bytes <= 0 || l.policy == None {
			book.Store(nil)
		} else if book.Load() == nil {
			book.CompareAndSwap(nil, newNameBook(max(1, s.o.SlotsPerPartition), cmp.Or(s.o.NameBytes, sizing.Defaults(1).NameBytes)))
		}
	}
	fit(&s.expiringNames, l.policy != VolatileTTL) // only the index has the times
	fit(&s.lastingNames, !l.policy.Volatile())
}

// fill finds out where the keys are now.
func (s *sampler) fill() {
	s.all.reset()
	s.volatile.reset()
	s.dbs, s.bytes, s.pool.evicted = s.dbs[:0], 0, 0
	for db := range uint8(s.o.Counts.Databases()) {
		if s.o.hasKeys(db) {
			s.dbs = append(s.dbs, db)
		}
	}
	var all int64
	for first := object.Slot(0); first < object.SlotCount; first = s.end(first) {
		in := s.tally(first)
		if in.Keys <= 0 {
			continue
		}
		all += in.Bytes
		expiring, lasting := group{first, true}, group{first, false}
		if s.o.Node.IsPrimary(first) != s.primary {
			s.release(expiring)
			s.release(lasting)
			continue
		}
		s.bytes += in.Bytes
		s.volatile.add(expiring, expiring.of(in))
		s.all.add(expiring, expiring.of(in))
		s.all.add(lasting, lasting.of(in))
	}
	s.share = float64(s.bytes) / float64(max(1, all))
}

// release frees the memory of a group that the sampler does not draw from. The names of the node's own keys come first in a book.
func (s *sampler) release(g group) {
	if book := s.book(g.expiring).Load(); s.primary && book.crowded() {
		book.close(g.first)
	}
	delete(s.stretches, g)
}

// end returns the slot behind the partition that begins at a slot.
func (s *sampler) end(first object.Slot) object.Slot {
	return first + object.Slot(s.o.SlotsPerPartition)
}

// tally returns the current counts of a partition.
func (s *sampler) tally(first object.Slot) (in keyspace.Tally) {
	for _, db := range s.dbs {
		for slot := first; slot < s.end(first); slot++ {
			in = in.Plus(s.o.Counts.In(slot, db))
		}
	}
	return in
}

// draw offers a run of keys of a random group. REQUIRES: the policy has an eligible key.
func (s *sampler) draw(policy Policy, offer offerFunc) error {
	g := s.eligible(policy).draw()
	keys := g.of(s.tally(g.first))
	if keys <= 0 {
		return nil
	}
	run := int((keys + runsOf(keys) - 1) / runsOf(keys)) // the runs of a group are equally long
	if s.book(g.expiring).Load().draw(g.first, keys, run, func(key []byte) { offer(key, 0) }) {
		delete(s.stretches, g)
		return nil
	}
	return s.drawStored(g, keys, run, offer)
}
