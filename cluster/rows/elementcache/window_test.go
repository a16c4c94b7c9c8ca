package elementcache

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// wideKey is a set with long names, of which a window holds less than half.
type wideKey struct {
	cache *Cache
	owner []byte
	walks int
}

const wideSize = 10_000

func newWideKey(c *Cache, name string) *wideKey {
	return &wideKey{cache: c, owner: object.AppendRowKey(nil, object.Secret{}, 0, object.KeyRef{Name: []byte(name)}, nil)}
}

func wideSub(i int) []byte { return object.Member(fmt.Appendf(nil, "%-1000d", i)) }

// open returns a filled window. One more member is written after the walk has passed it.
func (k *wideKey) open(t *testing.T, s object.Sample) *Window {
	s.Kind = object.SubSetMember
	w := k.cache.Open(k.owner, object.Stamp{}, &s)
	err := w.Fill(func(add func([]byte)) error {
		k.walks++
		for i := 1; i < wideSize; i++ {
			add(wideSub(i))
		}
		k.cache.Put(append(k.owner[:len(k.owner):len(k.owner)], wideSub(0)...), []byte("row"))
		return nil
	})
	if err != nil || w.bytes > windowBytes+2000 {
		t.Fatal(w.bytes, err)
	}
	return w
}

func TestPagesOfSeveralWindows(t *testing.T) {
	k, seen, last := newWideKey(New(32<<20), "s"), 0, uint64(0)
	k.open(t, object.Sample{Pick: true}) // this window begins anywhere
	for cursor := uint64(0); cursor != object.HashEnd; {
		subs, end := k.open(t, object.Sample{Cursor: cursor}).Page(cursor, 70)
		for _, sub := range subs {
			h := object.NameHash(sub[1:])
			if h < cursor || h >= end || h <= last {
				t.Fatalf("hash %d after %d, in a page from %d to %d", h, last, cursor, end)
			}
			seen, last = seen+1, h
		}
		cursor = end
	}
	if seen != wideSize || k.walks > 4 {
		t.Errorf("%d names in %d walks", seen, k.walks)
	}
}

// Picks do not stay in one part of a key, least of all in the part where scans begin.
func TestPicksLeaveTheirWindow(t *testing.T) {
	k := newWideKey(New(32<<20), "s")
	first := k.open(t, object.Sample{})
	w := k.open(t, object.Sample{Pick: true})
	for range wideSize / 4 {
		w.Pick()
	}
	if next := k.open(t, object.Sample{Pick: true}); w == first || next == first || next == w || next.from == w.from {
		t.Errorf("%d walks", k.walks)
	}
}

// A small cache serves as many scans as a large cache, and stays within its size.
func TestWindowsFollowTheCache(t *testing.T) {
	for _, size := range []int{4 << 20, 8 << 20, 32 << 20} {
		c, keys, bytes := New(size), []*wideKey(nil), 0
		for i := range 5 {
			keys = append(keys, newWideKey(c, fmt.Sprint(i)))
			bytes += keys[i].open(t, object.Sample{}).bytes
		}
		for _, k := range keys {
			if k.open(t, object.Sample{}); k.walks != 1 || bytes > size {
				t.Errorf("a cache of %d bytes: %d walks, and windows of %d bytes", size, k.walks, bytes)
			}
		}
	}
}

func TestWindowsAreLimited(t *testing.T) {
	c := New(4 * windowBytes)
	hot, cold := newWideKey(c, "hot"), newWideKey(c, "cold")
	cold.open(t, object.Sample{})
	for i := range 4 {
		hot.open(t, object.Sample{})
		newWideKey(c, fmt.Sprint(i)).open(t, object.Sample{})
	}
	if cold.open(t, object.Sample{}); hot.walks != 1 || cold.walks != 2 {
		t.Errorf("%d walks of the key in use, %d of the other", hot.walks, cold.walks)
	}
	for i := range wideSize {
		c.Put(append(cold.owner[:len(cold.owner):len(cold.owner)], wideSub(-i)...), []byte("row"))
	}
	if len(c.windows.find(cold.owner)) != 0 {
		t.Error("a window grows without limit")
	}
}
