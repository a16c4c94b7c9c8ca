package lookup

import (
	"math/bits"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
)

// Filter is the filter of new tables: a Bloom filter in which each key has one line of the processor's cache (Putze, Sanders, Singler:
// "Cache-, Hash- and Space-Efficient Bloom Filters", 2007). Pebble's own filter does not reveal that line. With this one, Find hashes a key once and
// prefetches its lines in all levels together.
//
// The stored bytes are lines of 64 bytes, and nothing else. With h the XXH64 of a key, its line is h * lines >> 64. The key sets one bit in each
// eighth of the line: in eighth i the bit h * filterMix >> (16 + 6i) & 63, counted from the lowest bit of the first byte.
type Filter struct{}

const (
	lineBytes = 64
	bitsAKey  = 10                 // about one absent key in 100 passes
	filterMix = 0x9e3779b97f4a7c15 // odd, so that all bits of the hash choose the bits in a line
)

// Name implements pebble.FilterPolicy. Tables store it, so other bytes need another name.
func (Filter) Name() string { return "rondo.Filter1" }

// MayContain implements pebble.FilterPolicy.
func (Filter) MayContain(_ pebble.FilterType, filter, key []byte) bool {
	return len(filter) < lineBytes || lineHas(filter, filterHash(key))
}

// NewWriter implements pebble.FilterPolicy.
func (Filter) NewWriter(pebble.FilterType) pebble.FilterWriter { return new(filterWriter) }

func filterHash(key []byte) uint64 { return xxhash.Sum64(key) }

// lineOf returns the line of a hash. REQUIRES: the filter has a line.
func lineOf(filter []byte, hash uint64) *[lineBytes]byte {
	return (*[lineBytes]byte)(filter[lineOffset(len(filter), hash):])
}

func lineOffset(filterBytes int, hash uint64) int {
	n, _ := bits.Mul64(hash, uint64(filterBytes/lineBytes))
	return int(n) * lineBytes
}

// bitOf returns the place of a hash's bit in an eighth of its line.
func bitOf(hash uint64, eighth int) (at int, mask byte) {
	bit := hash * filterMix >> (16 + 6*eighth) & 63
	return 8*eighth + int(bit/8), 1 << (bit % 8)
}

func lineHas(filter []byte, hash uint64) bool {
	line, missing := lineOf(filter, hash), byte(0)
	for eighth := range 8 {
		at, mask := bitOf(hash, eighth)
		missing |= mask &^ line[at]
	}
	return missing == 0
}

// filterWriter collects the hashes in chunks: a table can have a million keys, and a slice that grows would leave much garbage.
type filterWriter struct {
	chunks [][]uint64
	keys   int
}

const (
	chunkHashes    = 4 << 10
	mostExtraLines = 32
)

// idleChunks has the chunks of finished tables.
//
//lint:global Pebble takes a Filter as a plain value, and a chunk carries no state
var idleChunks = sync.Pool{New: func() any { return new([chunkHashes]uint64) }}

// AddKey implements pebble.FilterWriter.
func (w *filterWriter) AddKey(key []byte) {
	if w.keys%chunkHashes == 0 {
		w.chunks = append(w.chunks, idleChunks.Get().(*[chunkHashes]uint64)[:0])
	}
	last := &w.chunks[len(w.chunks)-1]
	*last = append(*last, filterHash(key))
	w.keys++
}

// Finish implements pebble.FilterWriter.
func (w *filterWriter) Finish(dst []byte) []byte {
	begin := len(dst)
	// A table with few keys may have large rows, which are costly to read in vain. Its filter gets 8 more bits a key.
	lines := w.keys*bitsAKey/(8*lineBytes) + 1 + min(w.keys/lineBytes, mostExtraLines)
	dst = append(dst, make([]byte, lines*lineBytes)...)
	for _, chunk := range w.chunks {
		for _, hash := range chunk {
			line := lineOf(dst[begin:], hash)
			for eighth := range 8 {
				at, mask := bitOf(hash, eighth)
				line[at] |= mask
			}
		}
		idleChunks.Put((*[chunkHashes]uint64)(chunk[:chunkHashes]))
	}
	*w = filterWriter{}
	return dst
}
