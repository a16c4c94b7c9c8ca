package evict

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

// usualKeyLen is assumed for the engine keys of a partition whose names are unknown.
const usualKeyLen = 48

// keyID identifies a key by its slot, its database and its key hash. If two keys share an id, they are sampled from the store.
type keyID uint64

func idOf(key []byte) keyID { return keyID(binary.BigEndian.Uint64(key[1:])) }

// nameBook keeps the names of one kind of keys in memory, for as many partitions as fit. It is only a hint: it may lack names, which the counts
// reveal, and may have the names of deleted keys, which a failed eviction reveals. Its methods may be called concurrently. A nil book is empty.
type nameBook struct {
	pages []namePage // by partition
	slots int        // of each partition
	limit int64
	used  atomic.Int64
}

// namePage has the names of one partition. They contain no pointers, so the garbage collector does not scan them.
type namePage struct {
	mu     sync.Mutex
	closed bool // the page is empty, and takes no names
	names  map[keyID]extent
	text   []byte // engine keys, including removed keys
	live   int    // bytes of text that names refers to
}

type extent struct{ from, to uint32 }

func newNameBook(slotsPerPartition int, limit int64) *nameBook {
	return &nameBook{pages: make([]namePage, object.SlotCount/slotsPerPartition), slots: slotsPerPartition, limit: limit}
}

// namesCost estimates the memory of some names: their entries in the map, and their text with its spare capacity.
func namesCost(names, textBytes int) int64 { return 32*int64(names) + 2*int64(textBytes) }

// lock returns the locked page of a slot.
func (b *nameBook) lock(slot object.Slot) *namePage {
	p := &b.pages[int(slot)/b.slots]
	p.mu.Lock()
	return p
}

// add records the engine key of a key row.
func (b *nameBook) add(key []byte) {
	if b == nil {
		return
	}
	slot, _, _ := object.ParseScanKey(key)
	p := b.lock(slot)
	defer p.mu.Unlock()
	if _, known := p.names[idOf(key)]; known || p.closed {
		return
	}
	cost := namesCost(1, len(key))
	if b.used.Load()+cost > b.limit {
		b.emptyLocked(p)
		p.closed = true
		return
	}
	b.used.Add(cost)
	p.addLocked(key)
}

func (p *namePage) addLocked(key []byte) {
	if p.names == nil {
		p.names = make(map[keyID]extent)
	}
	p.names[idOf(key)] = extent{uint32(len(p.text)), uint32(len(p.text) + len(key))}
	p.text, p.live = append(p.text, key...), p.live+len(key)
}

func (b *nameBook) remove(key []byte) {
	if b == nil {
		return
	}
	slot, _, _ := object.ParseScanKey(key)
	p := b.lock(slot)
	defer p.mu.Unlock()
	if at, known := p.names[idOf(key)]; known {
		b.removeLocked(p, idOf(key), at)
		p.compactLocked()
	}
}

func (b *nameBook) removeLocked(p *namePage, id keyID, at extent) {
	delete(p.names, id)
	p.live -= int(at.to - at.from)
	b.used.Add(-namesCost(1, int(at.to-at.from)))
}

// flush removes a partition's names in some databases.
func (b *nameBook) flush(first object.Slot, dbs object.DBSet) {
	if b == nil {
		return
	}
	p := b.lock(first)
	defer p.mu.Unlock()
	for id, at := range p.names {
		if _, db, _ := object.ParseScanKey(p.text[at.from:]); dbs.Has(db) {
			b.removeLocked(p, id, at)
		}
	}
	p.compactLocked()
	p.closed = p.closed && !object.FirstDBs(object.DefaultDBs).Minus(dbs).Empty()
}

// compactLocked frees the memory of removed names, if they are most of the text.
func (p *namePage) compactLocked() {
	if len(p.text) <= 2*p.live {
		return
	}
	names, text := p.names, p.text
	p.names, p.text, p.live = make(map[keyID]extent, len(names)), make([]byte, 0, 2*p.live), 0
	for _, at := range names {
		p.addLocked(text[at.from:at.to])
	}
}

func (b *nameBook) emptyLocked(p *namePage) {
	b.used.Add(-namesCost(len(p.names), p.live))
	p.names, p.text, p.live = nil, nil, 0
}

// crowded reports whether the book is nearly full.
func (b *nameBook) crowded() bool { return b != nil && b.used.Load() > b.limit-b.limit/4 }

// close leaves the memory of a partition to the other partitions.
func (b *nameBook) close(first object.Slot) {
	p := b.lock(first)
	defer p.mu.Unlock()
	b.emptyLocked(p)
	p.closed = true
}

// draw calls fn with up to limit random names of a partition, if the book has the names of all its keys. Otherwise it returns false, and
// prepares to take the names that the caller finds in the store. fn must not call the book, or keep the key.
func (b *nameBook) draw(first object.Slot, keys int64, limit int, fn func(key []byte)) bool {
	if b == nil {
		return false
	}
	p := b.lock(first)
	defer p.mu.Unlock()
	if int64(len(p.names)) > 2*keys+runKeys { // rows were removed without a report, as after damage
		b.emptyLocked(p)
	}
	if int64(len(p.names)) < keys {
		p.closed = p.closed && b.used.Load()+keys*namesCost(1, usualKeyLen) > b.limit-b.limit/8
		return false
	}
	for _, at := range p.names { // from a random position, in the order of a hash
		if limit--; limit < 0 {
			break
		}
		fn(p.text[at.from:at.to])
	}
	return true
}

// Presence says whether a key is stored, and whether it has an expiry.
type Presence struct{ Stored, Expires bool }

// Moved must be called after each write that changes the Presence of a key. key is the engine key of its row.
func (e *Evictor) Moved(key []byte, before, after Presence) {
	if before.Stored {
		e.own.book(before.Expires).Load().remove(key)
	}
	if after.Stored && !e.o.spares(key) {
		e.own.book(after.Expires).Load().add(key)
	}
}

// Flushed must be called when some databases are flushed in the partition that begins at a slot, because a flush reports no single keys.
func (e *Evictor) Flushed(first object.Slot, dbs object.DBSet) {
	e.own.expiringNames.Load().flush(first, dbs)
	e.own.lastingNames.Load().flush(first, dbs)
}
