package script

import (
	"container/list"
	"sync"
)

// origin is how a script came into the cache.
type origin uint8

const (
	sent   origin = iota // by EVAL, or fetched from another node
	loaded               // by SCRIPT LOAD
)

// The memory that compiled scripts may take, by their origin. Each origin has its own limit, so a client that generates a new script for each
// EVAL never evicts a script from SCRIPT LOAD.
const (
	maxSentBytes   = 32 << 20
	maxLoadedBytes = 256 << 20
)

// entryBytes is the memory of a cached script apart from its source and its compiled code: the structs, the hash and the slots in the maps.
const entryBytes = 320

// cache holds compiled scripts, and evicts the least recently used. Its methods may be called concurrently.
type cache struct {
	mu       sync.Mutex
	byHash   map[string]*entry
	bySource map[string]*entry // saves EVAL the SHA-1
	queues   [2]queue          // by origin
}

// queue holds the entries of one origin, the most recently used first.
type queue struct {
	entries      list.List
	bytes, limit int
}

type entry struct {
	script *Script
	bytes  int
	origin origin
	place  *list.Element
}

func newCache(sentBytes, loadedBytes int) *cache {
	c := &cache{byHash: make(map[string]*entry), bySource: make(map[string]*entry)}
	c.queues[sent].limit, c.queues[loaded].limit = sentBytes, loadedBytes
	return c
}

// withHash returns the script that has a hash in lower case, or nil.
func (c *cache) withHash(hash string) *Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.useLocked(c.byHash[hash], sent)
}

// withSource returns the script that has a source, or nil.
func (c *cache) withSource(source string, from origin) *Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.useLocked(c.bySource[source], from)
}

// add caches a script and returns the cached one: several clients may have compiled the same source at once.
func (c *cache) add(s *Script, from origin) *Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.byHash[s.Hash]; e != nil {
		return c.useLocked(e, from)
	}
	e := &entry{script: s, bytes: entryBytes + s.code.Size()}
	c.byHash[s.Hash], c.bySource[s.Source] = e, e
	c.enqueueLocked(e, from)
	return s
}

// useLocked marks an entry as the most recently used. SCRIPT LOAD of a script that EVAL has sent changes its origin.
func (c *cache) useLocked(e *entry, from origin) *Script {
	switch {
	case e == nil:
		return nil
	case from == loaded && e.origin == sent:
		c.dequeueLocked(e)
		c.enqueueLocked(e, loaded)
	default:
		c.queues[e.origin].entries.MoveToFront(e.place)
	}
	return e.script
}

// enqueueLocked makes space for an entry and adds it. An entry that exceeds the limit by itself stays until the next one comes.
func (c *cache) enqueueLocked(e *entry, to origin) {
	q := &c.queues[to]
	for q.bytes > 0 && q.bytes+e.bytes > q.limit {
		oldest := q.entries.Back().Value.(*entry)
		c.dequeueLocked(oldest)
		delete(c.byHash, oldest.script.Hash)
		delete(c.bySource, oldest.script.Source)
	}
	e.origin, e.place = to, q.entries.PushFront(e)
	q.bytes += e.bytes
}

func (c *cache) dequeueLocked(e *entry) {
	q := &c.queues[e.origin]
	q.entries.Remove(e.place)
	q.bytes -= e.bytes
}

func (c *cache) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byHash, c.bySource = make(map[string]*entry), make(map[string]*entry)
	for i := range c.queues {
		c.queues[i].entries.Init()
		c.queues[i].bytes = 0
	}
}

func (c *cache) size() (scripts, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.byHash), c.queues[sent].bytes + c.queues[loaded].bytes
}
