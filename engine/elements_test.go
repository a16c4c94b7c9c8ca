package engine

import (
	"fmt"
	"math/rand/v2"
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

// known reports whether it is known which members there are: a member that is not there is not looked for.
func (m *members) known() bool {
	m.t.Helper()
	before := m.s.stats.diskReads.Load()
	m.check(memberKey(99, 1))
	return m.s.stats.diskReads.Load() == before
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
	for range testseed.Size(150, 30) {
		some()
	}
	for round := range 3 {
		m.drop(round)
		some()
		m.all()
	}
	for round := range 3 {
		if err := m.s.Close(); err != nil {
			t.Fatal(err)
		}
		m.open()
		if m.known() {
			t.Error("something is known right after a start")
		}
		m.all()
		m.drop(round)
		some()
		m.all()
	}
	// Most of what was noted is gone: the slot gives its room back.
	mustApply(t, m.s, object.Write{Key: []byte{object.SpaceData}, End: []byte{object.SpaceData + 1}})
	if !m.known() {
		t.Error("nothing is known of an emptied slot")
	}
	for n := range 40_000 {
		m.apply(object.Write{Key: memberKey(50, n), Row: enginetest.Row("")})
		m.apply(object.Write{Key: memberKey(50, n)})
	}
	if m.known() {
		t.Errorf("the slot is still known after %d rows", len(m.has))
	}
	if err := m.s.Close(); err != nil {
		t.Fatal(err)
	}
}
