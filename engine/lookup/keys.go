package lookup

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// headLen is how many bytes of a key its head holds.
const headLen = 7

// searchKey is a key in a form that mostly compares as one number.
type searchKey struct {
	whole []byte
	head  uint64 // the first bytes, then the length up to headLen+1. Heads ascend with their keys
}

func newSearchKey(key []byte) searchKey {
	var b [8]byte
	copy(b[:headLen], key)
	b[headLen] = byte(min(len(key), headLen+1))
	return searchKey{key, binary.BigEndian.Uint64(b[:])}
}

// tail returns the bytes that the head lacks.
func (k searchKey) tail() []byte { return k.whole[min(len(k.whole), headLen):] }

func (k searchKey) before(other searchKey) bool {
	return k.head < other.head || k.head == other.head && bytes.Compare(k.tail(), other.tail()) < 0
}

// keyList is a list of ascending keys. Rows differ in their first bytes, so a search touches little more than the heads.
type keyList struct {
	heads []uint64
	ends  []uint32 // of each key's tail in tails
	tails []byte
}

// grow makes space for the heads of so many more keys.
func (l *keyList) grow(keys int) {
	l.heads = slices.Grow(l.heads, keys)
	l.ends = slices.Grow(l.ends, keys)
}

// add appends a key that is not below the last one.
func (l *keyList) add(key []byte) {
	k := newSearchKey(key)
	l.tails = append(l.tails, k.tail()...)
	l.heads, l.ends = append(l.heads, k.head), append(l.ends, uint32(len(l.tails)))
}

// seek returns the place of the first key that is not below k, or the length of the list.
func (l *keyList) seek(k searchKey) int {
	lo := l.seekHead(k.head)
	if lo == len(l.heads) || l.heads[lo] != k.head {
		return lo
	}
	for hi := len(l.heads); lo < hi; {
		if mid := (lo + hi) / 2; l.heads[mid] == k.head && bytes.Compare(l.tail(mid), k.tail()) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// seekHead returns the place of the first head that is not below head. Heads are spread almost evenly, as slots and hashes are. So it
// begins at a guess, and takes growing steps from there: that touches few lines of the processor's cache.
func (l *keyList) seekHead(head uint64) int {
	n := len(l.heads)
	if n == 0 || head <= l.heads[0] {
		return 0
	}
	if head > l.heads[n-1] {
		return n
	}
	hi := l.guess(head)
	lo := hi
	for step := 8; l.heads[lo] >= head; step *= 2 {
		lo, hi = max(lo-step, 0), lo
	}
	for step := 8; l.heads[hi] < head; step *= 2 {
		lo, hi = hi, min(hi+step, n-1)
	}
	at, _ := slices.BinarySearch(l.heads[lo:hi], head)
	return lo + at
}

// nearGuess is how many places a guess is usually off at most.
const nearGuess = 16

// guess returns about where a head belongs. It ignores the last key, which Pebble shortens to a single byte. REQUIRES: the list is not empty.
func (l *keyList) guess(head uint64) int {
	first, last := l.heads[0], max(len(l.heads)-2, 0)
	part := float64(max(head, first)-first) / (float64(l.heads[last]-first) + 1)
	return int(min(part, 1) * float64(last))
}

func (l *keyList) tail(i int) []byte {
	if i == 0 {
		return l.tails[:l.ends[0]]
	}
	return l.tails[l.ends[i-1]:l.ends[i]]
}

// trim gives up the room for more keys.
func (l *keyList) trim() {
	l.heads, l.ends, l.tails = slices.Clone(l.heads), slices.Clone(l.ends), slices.Clone(l.tails)
}

// size returns the bytes of memory that the list takes.
func (l *keyList) size() int { return 8*cap(l.heads) + 4*cap(l.ends) + cap(l.tails) }
