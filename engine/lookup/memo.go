package lookup

import (
	"bytes"
	"sync"
)

const (
	// memoEntries is several times the number of reads that are usually between their Warm and their Find. Settling has the most.
	memoEntries = 512
	// largestMemo limits the bytes of an entry. A larger row is read twice.
	largestMemo = 16 << 10
)

// memo keeps the results of the latest calls of Warm, so that Find does not read and unpack their blocks again.
// A result holds only for its view, which never changes. So no write has to remove it.
type memo [memoEntries]memoEntry

type memoEntry struct {
	mu       sync.Mutex
	view     uint64 // its number; 0 in an empty entry
	key, row []byte
	answer   Answer
}

func (m *memo) put(v *view, k wanted, answer Answer, row []byte) {
	if len(k.whole)+len(row) > largestMemo {
		return
	}
	e := &m[k.hash%memoEntries]
	e.mu.Lock()
	defer e.mu.Unlock()
	e.view, e.key, e.row, e.answer = v.number, append(e.key[:0], k.whole...), append(e.row[:0], row...), answer
}

// get returns Unknown if there is no result. Otherwise it appends the row to *dst, unless dst is nil.
func (m *memo) get(v *view, k wanted, dst *[]byte) Answer {
	e := &m[k.hash%memoEntries]
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.view != v.number || !bytes.Equal(e.key, k.whole) {
		return Unknown
	}
	if dst != nil {
		*dst = append(*dst, e.row...)
	}
	return e.answer
}
