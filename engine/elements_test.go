package engine

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// members is a store of sets, all in one slot, with a small row cache, so that most reads go further.
type members struct {
	t   *testing.T
	fs  *vfs.MemFS
	s   *Store
	has map[string]bool
}

const membersSlot = 7

func memberKey(set, n int) []byte {
	return object.AppendRowKey(nil, object.Secret{}, membersSlot, object.KeyRef{Name: fmt.Append(nil, "set", set)}, object.Member(fmt.Append(nil, n)))
}

func (m *members) open() {
	m.t.Helper()
	m.s = mustOpen(m.t, "dir", Options{FS: m.fs, RowCacheBytes: 8 << 20, BlockCacheBytes: 1 << 20, MemTableBytes: 1 << 20, DiskReserve: -1})
}

func (m *members) apply(ws ...object.Write) {
	m.t.Helper()
	if _, err := m.s.Apply(ws); err != nil {
		m.t.Fatal(err)
	}
	for _, w := range ws {
		m.has[string(w.Key)] = w.Row != nil
	}
}

func (m *members) drop(set int) {
	m.t.Helper()
	key := memberKey(set, 0)
	lo, hi := object.ElementRange(key[:object.KeyRowLen(key)])
	if _, err := m.s.DropRange(lo, hi, nil); err != nil {
		m.t.Fatal(err)
	}
	for k := range m.has {
		if k >= string(lo) && k < string(hi) {
			m.has[k] = false
		}
	}
}

// all checks every member that ever was, without the row cache.
func (m *members) all() {
	m.t.Helper()
	m.s.cache.Clear()
	for k := range m.has {
		m.check([]byte(k))
	}
}

func (m *members) check(key []byte) {
	m.t.Helper()
	row, err := m.s.Get(nil, key)
	if err != nil || (row != nil) != m.has[string(key)] {
		m.t.Fatalf("%x: a row of %d bytes, %v; want one: %v", key, len(row), err, m.has[string(key)])
	}
}

// look looks for expired rows until the end of all slots, with writes in between.
func (m *members) look(between func()) {
	m.t.Helper()
	for after, calls := []byte(nil), 0; calls == 0 || after != nil; calls++ {
		_, next, err := m.s.ExpiredCandidates(1, after, 10)
		if err != nil {
			m.t.Fatal(err)
		}
		after = next
		between()
	}
}

// known reports whether it is known which members there are: a member that is not there is not looked for.
func (m *members) known() bool {
	m.t.Helper()
	before := m.s.stats.diskReads.Load()
	m.check(memberKey(99, 1))
	return m.s.stats.diskReads.Load() == before
}

// noteExpiry writes an expiry where a look has been already: it counts.
func (m *members) noteExpiry() {
	m.t.Helper()
	first, once := slices.Min(slices.Collect(maps.Keys(m.has))), sync.Once{}
	lower(&m.s.slots.expiry[membersSlot], 0)
	m.look(func() { once.Do(func() { m.apply(object.Write{Key: []byte(first), Row: expiring(77)}) }) })
	if bound := m.s.slots.expiry[membersSlot].Load(); bound != 77 {
		m.t.Errorf("the first row of the slot expires at 77, its bound is %d", bound)
	}
	m.apply(object.Write{Key: []byte(first)})
}

// TestElementRows compares reads with a map, while slots become known, are forgotten, and become known again.
func TestElementRows(t *testing.T) {
	t.Parallel()
	m := &members{t: t, fs: vfs.NewMem(), has: map[string]bool{}}
	m.open()
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	some := func() {
		for range 200 {
			w := object.Write{Key: memberKey(r.IntN(3), r.IntN(40_000)), Row: enginetest.Row("")}
			if r.IntN(4) == 0 {
				w.Row = nil
			}
			m.apply(w)
			m.check(memberKey(r.IntN(3), r.IntN(40_000)))
			m.check(w.Key)
		}
	}
	if !m.known() {
		t.Error("nothing is known of a store that was made just now")
	}
	for range 150 { // more than one call of ExpiredCandidates looks at
		some()
	}
	for round := range 3 {
		if err := m.s.Close(); err != nil {
			t.Fatal(err)
		}
		m.open()
		if m.known() {
			t.Error("something is known right after a start")
		}
		m.look(some)
		if !m.known() {
			t.Error("nothing is known after a look at all rows")
		}
		if bound := m.s.slots.expiry[membersSlot].Load(); bound != noExpiry {
			t.Errorf("the slot would be looked through again: its bound is %d", bound)
		}
		m.noteExpiry()
		m.all()
		m.drop(round)
		some()
		m.all()
	}
	// Most of what was noted is gone: the slot is looked through again, and takes less room.
	for n := range 40_000 {
		m.apply(object.Write{Key: memberKey(50, n), Row: enginetest.Row("")})
		m.apply(object.Write{Key: memberKey(50, n)})
		if n%1000 == 0 {
			m.look(func() {})
		}
	}
	m.look(func() {})
	if used := m.s.slots.elements.places.used; !m.known() || used > 1<<17 {
		t.Errorf("known %v, %d places for %d rows", m.known(), used, len(m.has))
	}
	if err := m.s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestElementRowsMeanwhile writes elements while a slot is looked through again and again: none of them may be missing.
func TestElementRowsMeanwhile(t *testing.T) {
	m := &members{t: t, fs: vfs.NewMem(), has: map[string]bool{}}
	m.open()
	m.apply(object.Write{Key: memberKey(0, 0), Row: enginetest.Row("")})
	if err := m.s.Close(); err != nil {
		t.Fatal(err)
	}
	m.open()
	var (
		done    sync.WaitGroup
		written atomic.Int64
	)
	for set := 1; set <= 3; set++ {
		done.Go(func() {
			for n := range 5000 {
				key := memberKey(set, n)
				if _, err := m.s.Apply([]object.Write{{Key: key, Row: enginetest.Row("")}}); err != nil {
					t.Error(err)
				}
				m.s.cache.Clear()
				if row, err := m.s.Get(nil, key); err != nil || row == nil {
					t.Errorf("%d of set %d is gone: %v", n, set, err)
				}
				written.Add(1)
			}
		})
	}
	for written.Load() < 15_000 && !t.Failed() {
		k, mu := m.s.slots.elements.lock(membersSlot)
		m.s.slots.elements.forget(k)
		mu.Unlock()
		lower(&m.s.slots.expiry[membersSlot], 0)
		m.look(func() {})
	}
	done.Wait()
	m.s.cache.Clear()
	for set := 1; set <= 3; set++ {
		for n := range 5000 {
			if row, err := m.s.Get(nil, memberKey(set, n)); err != nil || row == nil {
				t.Fatalf("%d of set %d is gone: %v", n, set, err)
			}
		}
	}
	if err := m.s.Close(); err != nil {
		t.Fatal(err)
	}
}
