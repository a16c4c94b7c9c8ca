package tier

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/zeebo/xxh3"
)

const (
	pageBytes  = 4 << 10
	ways       = 8
	entryBytes = 16
	setBytes   = ways * (entryBytes + pageBytes)
	// sameUse is the time in which further reads of a page count as one use. One command reads its block up to three times.
	sameUse     = 2 // seconds
	cachePrefix = "cache-"
)

// cache is a set-associative cache of pages in one sparse file. The file has the entries of all sets, and then their pages:
//
//	entry: tag u64 | crc32c of the page's key and bytes u32 | last use in Unix seconds u32
//
// The cache has no index in memory, and is never synced. Readers take no lock. A torn or replaced page fails its checksum, and is a miss.
type cache struct {
	file    vfs.File
	sets    int64
	writing [64]sync.Mutex // by set, so that two new pages do not take the same place
	salts   sync.Map       // ObjectID -> uint64; see forget
	buffers sync.Pool      // of *cacheBuffer
	frozen  atomic.Bool    // the disk is full
	hits    atomic.Int64
}

type cacheBuffer struct {
	key     [32]byte // object, page number, salt
	entries [ways * entryBytes]byte
	page    [pageBytes]byte
}

// openCache keeps the pages of the last run if the size is the same.
func openCache(site Site, bytes int64) (*cache, error) {
	c := &cache{sets: max((bytes-pageBytes)/setBytes, 1)}
	c.buffers.New = func() any { return new(cacheBuffer) }
	name := fmt.Sprint(cachePrefix, c.sets)
	names, err := site.FS.List(site.path(""))
	for _, other := range names {
		if strings.HasPrefix(other, cachePrefix) && other != name {
			err = errors.Join(err, site.FS.Remove(site.path(other)))
		}
	}
	if err == nil {
		c.file, err = site.FS.OpenReadWrite(site.path(name), vfs.WriteCategoryUnspecified, vfs.RandomReadsOption)
	}
	return c, err
}

// size returns the bytes of the full cache.
func (c *cache) size() int64 { return c.pageOffset(c.sets * ways) }

func (c *cache) pageOffset(slot int64) int64 { return pageEnd(c.sets*ways*entryBytes) + slot*pageBytes }

func pageStart(offset int64) int64 { return offset &^ (pageBytes - 1) }
func pageEnd(offset int64) int64   { return pageStart(offset + pageBytes - 1) }

// forget hides the cached pages of an object until the next start.
func (c *cache) forget(id ObjectID) { c.salts.Store(id, rand.Uint64()) }

// address writes the key of a page into b.
func (c *cache) address(b *cacheBuffer, id ObjectID, offset int64) (tag uint64, set int64) {
	found, _ := c.salts.Load(id)
	salt, _ := found.(uint64)
	copy(b.key[:], id[:])
	binary.BigEndian.PutUint64(b.key[16:], uint64(offset/pageBytes))
	binary.BigEndian.PutUint64(b.key[24:], salt)
	hash := xxh3.Hash128(b.key[:])
	return hash.Hi, int64(hash.Lo % uint64(c.sets))
}

// find returns the slot with a tag, or else the least recently used slot of the set. entry points into b.
func (c *cache) find(b *cacheBuffer, tag uint64, set int64) (slot int64, entry []byte, found bool) {
	n, _ := c.file.ReadAt(b.entries[:], set*ways*entryBytes) // unreadable entries are free
	clear(b.entries[n:])
	now := uint32(time.Now().Unix())
	for i := range int64(ways) {
		way := (i + int64(tag%ways)) % ways // so that ties do not always evict the newest page
		e := b.entries[way*entryBytes:][:entryBytes]
		if binary.BigEndian.Uint64(e) == tag {
			return set*ways + way, e, true
		}
		if entry == nil || now-lastUse(e) > now-lastUse(entry) { // the age of a use in the future wraps, so that page is evicted first
			slot, entry = set*ways+way, e
		}
	}
	return slot, entry, false
}

func lastUse(entry []byte) uint32 { return binary.BigEndian.Uint32(entry[12:]) }

func (b *cacheBuffer) checksum() uint32 { return checksum(checksum(0, b.key[:]), b.page[:]) }

// read fills p if the cache has all its pages.
func (c *cache) read(id ObjectID, p []byte, offset int64) bool {
	b := c.buffers.Get().(*cacheBuffer)
	defer c.buffers.Put(b)
	now, newUse := uint32(time.Now().Unix()), false
	for len(p) > 0 {
		tag, set := c.address(b, id, offset)
		slot, entry, found := c.find(b, tag, set)
		if !found {
			return false
		}
		_, err := c.file.ReadAt(b.page[:], c.pageOffset(slot))
		if err != nil || b.checksum() != binary.BigEndian.Uint32(entry[8:]) {
			return false
		}
		if now-lastUse(entry) >= sameUse {
			newUse = true
			_, _ = c.file.WriteAt(binary.BigEndian.AppendUint32(entry[:0], now), slot*entryBytes+12) // the page is only evicted earlier
		}
		n := copy(p, b.page[offset%pageBytes:])
		p, offset = p[n:], offset+int64(n)
	}
	if newUse {
		c.hits.Add(1)
	}
	return true
}

// write stores the pages from offset on. Only the last page of an object's rows may be short. A failed write is a later miss.
func (c *cache) write(id ObjectID, p []byte, offset int64) {
	b := c.buffers.Get().(*cacheBuffer)
	defer c.buffers.Put(b)
	for ; len(p) > 0; offset += pageBytes {
		n := copy(b.page[:], p)
		clear(b.page[n:])
		p = p[n:]
		c.writePage(b, id, offset)
	}
}

func (c *cache) writePage(b *cacheBuffer, id ObjectID, offset int64) {
	tag, set := c.address(b, id, offset)
	mu := &c.writing[set%int64(len(c.writing))]
	mu.Lock()
	defer mu.Unlock()
	slot, entry, _ := c.find(b, tag, set)
	if c.frozen.Load() && lastUse(entry) == 0 { // the file would grow
		return
	}
	binary.BigEndian.PutUint64(entry, tag)
	binary.BigEndian.PutUint32(entry[8:], b.checksum())
	binary.BigEndian.PutUint32(entry[12:], uint32(time.Now().Unix()))
	_, _ = c.file.WriteAt(b.page[:], c.pageOffset(slot))
	_, _ = c.file.WriteAt(entry, slot*entryBytes)
}
