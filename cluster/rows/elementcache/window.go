package elementcache

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

// Window has the names of a key's elements in a range of object.NameHash, in that order. Scans and random picks read it, because the store has
// no such order. One walk over the key fills it. Most keys fit in one window.
//
// Invariant: a filled window has the name of every element in its range that lives. It may have other names too, so the reader looks up each
// element. Put adds to a window from Open on, so the walk may read any snapshot that is taken after Open.
type Window struct {
	of    *windows // nil if no cache keeps it
	owner string
	kind  byte
	clear object.Stamp
	drawn bool // it was opened for picks, at a random hash
	used  atomic.Int64
	walk  sync.Mutex // held by Fill

	mu          sync.Mutex
	from, span  uint64   // the range; it continues at 0 after object.HashEnd
	buckets     [][]name // of equal parts of the range, each sorted
	count       int
	bytes, room int // a window that outgrows its room is evicted
	picksLeft   int // of a window that has only a part of its key
	filled      bool
}

type name struct {
	offset uint64 // of its hash from the window's
	sub    string
}

func byOffset(a, b name) int {
	if a.offset != b.offset {
		return cmp.Compare(a.offset, b.offset)
	}
	return cmp.Compare(a.sub, b.sub)
}

func (n name) size() int { return 24 + len(n.sub) }

const (
	// windowBytes limits what a walk keeps: some 110,000 names of 13 bytes.
	windowBytes = 4 << 20
	// A small cache has smaller windows, and not fewer, because a scan without a window reads the whole key for each page.
	windowOfCache    = 8
	leastWindowBytes = 256 << 10
	bucketNames      = 256
)

// bytesEach returns how many bytes of names a walk keeps.
func (all *windows) bytesEach() int {
	if all == nil {
		return windowBytes
	}
	return min(max(all.max/windowOfCache, leastWindowBytes), windowBytes)
}

// windows are all windows of a node.
type windows struct {
	max   int
	some  atomic.Bool
	clock atomic.Int64

	mu    sync.RWMutex
	byKey map[string][]*Window // by the engine key of the key row; the slices are never changed
}

// Open returns a window that serves a sample of a key, under the clear that is in force. A new window has to be filled.
func (c *Cache) Open(owner []byte, clear object.Stamp, s *object.Sample) *Window {
	if c != nil {
		for _, w := range c.windows.find(owner) {
			if w.kind == s.Kind && w.clear == clear && w.serves(s) {
				w.used.Store(c.windows.clock.Add(1))
				return w
			}
		}
	}
	w := &Window{owner: string(owner), kind: s.Kind, clear: clear, drawn: s.Pick, from: s.Cursor, span: object.HashEnd, room: windowBytes}
	if w.buckets = make([][]name, 1); s.Pick {
		w.from = rand.Uint64N(object.HashEnd)
	}
	if c != nil {
		w.of, w.room = &c.windows, c.windows.bytesEach()
		w.of.add(w)
	}
	return w
}

func (w *Window) serves(s *object.Sample) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !w.filled:
		return w.drawn == s.Pick && (s.Pick || w.from == s.Cursor)
	case s.Pick: // a part of the key is a fair sample only if it begins at random, and only for a while
		return w.span == object.HashEnd || w.drawn && w.picksLeft > 0
	}
	return w.offset(s.Cursor) < w.span
}

func (w *Window) offset(hash uint64) uint64 { return (hash - w.from) % object.HashEnd }

// Filled reports whether the window can be read.
func (w *Window) Filled() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.filled
}

// Fill fills the window, unless another goroutine has done so. walk calls add with the sub of each element that may live. The caller need not
// hold the mutex of the partition.
func (w *Window) Fill(walk func(add func(sub []byte)) error) error {
	w.walk.Lock()
	defer w.walk.Unlock()
	if w.Filled() {
		return nil
	}
	found := gathering{span: object.HashEnd, most: w.of.bytesEach()}
	err := walk(func(sub []byte) {
		if at := w.offset(object.NameHash(sub[1:])); at < found.span {
			found.add(name{at, string(sub)})
		}
	})
	if err != nil {
		w.of.evict(w)
		return err
	}
	found.cut()
	w.take(&found)
	w.of.makeRoom()
	return nil
}

// take makes the buckets, of the names that a walk has found and the names that were written meanwhile.
func (w *Window) take(found *gathering) {
	w.mu.Lock()
	defer w.mu.Unlock()
	names, shift := append(found.names, w.buckets[0]...), uint64(0)
	if w.span = found.span; w.span == object.HashEnd { // so that no page ends where the range begins
		shift, w.from = w.from, 0
	}
	w.buckets, w.count, w.bytes = make([][]name, len(names)/bucketNames+1), 0, 0
	for _, n := range names {
		w.addLocked(name{(n.offset + shift) % object.HashEnd, n.sub})
	}
	w.filled, w.picksLeft, w.room = true, w.count/2+1, w.bytes+w.bytes/2
}

// gathering keeps the names with the least offsets.
type gathering struct {
	names []name
	bytes int
	most  int    // bytes of a window
	span  uint64 // names from this offset on are left out
}

func (g *gathering) add(n name) {
	g.names = append(g.names, n)
	if g.bytes += n.size(); g.bytes >= 2*g.most {
		g.cut()
	}
}

// cut leaves the names that fit in a window, one at least. Names of one hash stay together: a cursor cannot point between them.
func (g *gathering) cut() {
	slices.SortFunc(g.names, byOffset)
	g.bytes = 0
	for i, n := range g.names {
		if i > 0 && g.bytes+n.size() > g.most && n.offset != g.names[i-1].offset {
			g.names, g.span = slices.Delete(g.names, i, len(g.names)), n.offset
			return
		}
		g.bytes += n.size()
	}
}

// findLocked returns the bucket of a name, and its place there. REQUIRES: it is in the range.
func (w *Window) findLocked(n name) (bucket, i int, found bool) {
	bucket = int(n.offset * uint64(len(w.buckets)) / w.span)
	i, found = slices.BinarySearchFunc(w.buckets[bucket], n, byOffset)
	return bucket, i, found
}

func (w *Window) addLocked(n name) {
	if n.offset >= w.span {
		return
	}
	if b, i, found := w.findLocked(n); !found {
		w.buckets[b] = slices.Insert(w.buckets[b], i, n)
		w.count, w.bytes = w.count+1, w.bytes+n.size()
	}
}

// put adds the name of a written element, and reports whether the window still fits in its room.
func (w *Window) put(sub []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addLocked(name{w.offset(object.NameHash(sub[1:])), string(sub)})
	return w.bytes <= w.room
}

// Remove removes the name of an element that was found dead.
func (w *Window) Remove(sub []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := name{w.offset(object.NameHash(sub[1:])), string(sub)}
	if b, i, found := w.findLocked(n); found {
		w.buckets[b] = slices.Delete(w.buckets[b], i, i+1)
		w.count, w.bytes = w.count-1, w.bytes-n.size()
	}
}

// Pick returns one of the subs at random; nil if there are none.
func (w *Window) Pick() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.picksLeft--; w.count == 0 {
		return nil
	}
	b, i := 0, rand.IntN(w.count)
	for ; i >= len(w.buckets[b]); b++ {
		i -= len(w.buckets[b])
	}
	return []byte(w.buckets[b][i].sub)
}

// Page returns up to most subs from a hash on, and more only if their hashes are equal. end is the hash at which the page ends. REQUIRES: the
// window serves a page from that hash.
func (w *Window) Page(from uint64, most int) (subs [][]byte, end uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	first := w.offset(from)
	last, limit := first, min(w.span, first+object.HashEnd-from)
	for b, i, _ := w.findLocked(name{offset: first}); b < len(w.buckets); b, i = b+1, 0 {
		for _, n := range w.buckets[b][i:] {
			if n.offset >= limit || len(subs) >= most && n.offset != last {
				return subs, from + min(n.offset, limit) - first
			}
			subs, last = append(subs, []byte(n.sub)), n.offset
		}
	}
	return subs, from + limit - first
}

// find returns the windows of a key.
func (all *windows) find(owner []byte) []*Window {
	if !all.some.Load() {
		return nil
	}
	all.mu.RLock()
	defer all.mu.RUnlock()
	return all.byKey[string(owner)]
}

func (all *windows) add(w *Window) {
	w.used.Store(all.clock.Add(1))
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byKey[w.owner] = append(slices.Clip(all.byKey[w.owner]), w)
	all.some.Store(true)
}

func (all *windows) evict(ws ...*Window) {
	if all == nil || len(ws) == 0 {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, w := range ws {
		all.byKey[w.owner] = slices.DeleteFunc(slices.Clone(all.byKey[w.owner]), func(o *Window) bool { return o == w })
		if len(all.byKey[w.owner]) == 0 {
			delete(all.byKey, w.owner)
		}
	}
	all.some.Store(len(all.byKey) > 0)
}

// list returns all windows.
func (all *windows) list() (list []*Window) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	for _, of := range all.byKey {
		list = append(list, of...)
	}
	return list
}

// makeRoom evicts the filled windows that were used least recently, until the others fit.
func (all *windows) makeRoom() {
	if all == nil {
		return
	}
	list, bytes := all.list(), 0
	slices.SortFunc(list, func(a, b *Window) int { return cmp.Compare(b.used.Load(), a.used.Load()) })
	for _, w := range list {
		if !w.Filled() {
			continue
		}
		if bytes += w.room; bytes > all.max { // room does not change once the window is filled
			all.evict(w)
		}
	}
}
