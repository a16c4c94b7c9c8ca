package elementcache

import (
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	shards = 16
	// maxRows and maxBytes bound a run: beyond, reading from the store costs little more than the reply.
	maxRows  = 2048
	maxBytes = 256 << 10
	// rowBytes is what a row takes beside its bytes.
	rowBytes = 64
)

// runsOf returns how many runs a key keeps whose latest run begins at a sub.
func runsOf(from []byte) int {
	if len(from) == 0 {
		return 1
	}
	return object.TypeOfKind(from[0]).RunsPerCommand()
}

// Cache has the runs of a node. The nil Cache is one that keeps nothing.
type Cache struct {
	shards  [shards]shard
	windows windows
}

// shard has the runs of the keys with some key hashes.
type shard struct {
	some atomic.Bool // whether there are any: most nodes have no large collections
	max  int

	mu    sync.Mutex
	runs  map[string]*run // by the engine key of the key row
	bytes int
}

// New returns a cache that takes about so many bytes for runs, and as many for windows.
func New(bytes int) *Cache { return NewSized(bytes, bytes) }

// NewSized returns a cache with separate limits in bytes for runs and for windows.
func NewSized(forRuns, forWindows int) *Cache {
	c := &Cache{windows: windows{max: forWindows, byKey: make(map[string][]*Window)}}
	for i := range c.shards {
		c.shards[i].max, c.shards[i].runs = forRuns/shards, make(map[string]*run)
	}
	return c
}

// shardOf returns where the run of a key is. REQUIRES: owner is the engine key of a key row.
func (c *Cache) shardOf(owner []byte) *shard { return &c.shards[owner[object.ScanKeyLen-1]%shards] }

// find returns the latest run of a key, nil for none.
func (s *shard) find(owner []byte) *run {
	if !s.some.Load() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.runs[string(owner)]
	if r != nil {
		r.used = true
	}
	return r
}

// settle makes r the latest run of a key, notes the size of the key's runs, and makes room for them. latest is what find has returned. Runs that
// were evicted since do not come back, unless r is fresh.
func (s *shard) settle(owner []byte, latest, r *run, fresh bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.runs[string(owner)]
	if was != latest && !fresh {
		return
	}
	if was != nil {
		s.bytes -= was.counted
	}
	if was != r {
		s.runs[string(owner)] = r
	}
	if was != r || len(r.older) > 0 {
		r.follow(was, runsOf(r.from))
	}
	r.counted, r.used = r.total(), true
	s.bytes += r.counted
	s.makeRoom()
	s.some.Store(len(s.runs) > 0)
}

// makeRoom lets runs go, first those that were not used since it came by last.
func (s *shard) makeRoom() {
	for s.bytes > s.max {
		for owner, r := range s.runs { // in no order
			if s.bytes <= s.max {
				break
			}
			if r.used {
				r.used = false
				continue
			}
			s.bytes -= r.counted
			delete(s.runs, owner)
		}
	}
}

func (s *shard) drop(owner []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.runs[string(owner)]; r != nil {
		s.bytes -= r.counted
		delete(s.runs, string(owner))
	}
	s.some.Store(len(s.runs) > 0)
}

// Get returns the row under an element's engine key, nil for none, if the cache knows. It never changes.
func (c *Cache) Get(key []byte) (row []byte, known bool) {
	if c == nil {
		return nil, false
	}
	n := object.KeyRowLen(key)
	if n == 0 {
		return nil, false
	}
	r := c.shardOf(key).find(key[:n]).pick(func(r *run) bool { return r.holds(key[n:]) })
	if r == nil {
		return nil, false
	}
	if i, stored := r.find(key[n:]); stored {
		return r.rows[i].row, true
	}
	return nil, true
}

// Put takes over a row that is to be stored; a nil row is removed. It keeps none of the bytes.
func (c *Cache) Put(key, row []byte) {
	if c == nil {
		return
	}
	n := object.KeyRowLen(key)
	if n == 0 {
		return
	}
	s := c.shardOf(key)
	latest := s.find(key[:n])
	if r := latest.pick(func(r *run) bool { return r.holds(key[n:]) }); r != nil {
		r.put(key[n:], row)
		s.settle(key[:n], latest, latest, false)
	}
	for _, w := range c.windows.find(key[:n]) {
		if row != nil && key[n] == w.kind && !w.put(key[n:]) {
			c.windows.evict(w)
		}
	}
}

// Forget lets go of all that the cache has of the elements that writes speak of: the store has refused them, or they were made without Put.
func (c *Cache) Forget(ws []object.Write) {
	if c == nil {
		return
	}
	for i := range ws {
		if n := object.KeyRowLen(ws[i].Key); n > 0 {
			if s := c.shardOf(ws[i].Key); s.some.Load() {
				s.drop(ws[i].Key[:n])
			}
			c.windows.evict(c.windows.find(ws[i].Key[:n])...)
		}
	}
}

// Clear lets go of everything.
func (c *Cache) Clear() {
	if c == nil {
		return
	}
	c.windows.evict(c.windows.list()...)
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		clear(s.runs)
		s.bytes = 0
		s.some.Store(false)
		s.mu.Unlock()
	}
}
