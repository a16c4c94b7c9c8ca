package rowbuffer

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/internal/offheap"
)

// chunksAPool is how many chunks a pool for usualRows has at least. Each Rows leaves a part of its last one unused.
const chunksAPool, usualRows = 128, 12

// Pool is the memory of several Rows, in chunks of one size. It never refuses: what is longer than a chunk, or beyond the pool's size, comes
// from the heap. Its user keeps the bound, by Used.
type Pool struct {
	shift uint8 // a chunk has 1<<shift units
	used  atomic.Int64

	mu    sync.Mutex
	mem   []byte
	fresh int      // from here on mem was never handed out, and takes no memory
	free  [][]byte // chunks of mem that came back
}

// NewPool returns a pool of size bytes for so many Rows that take writes at the same time. Free gives the bytes back.
func NewPool(size, rows int) *Pool {
	chunks := chunksAPool * max(rows, usualRows) / usualRows
	return &Pool{mem: offheap.Allocate(size), shift: uint8(bits.Len(uint(size/chunks/unit)|1) - 1)}
}

// Free gives the memory back. No Rows of the pool may be used any more.
func (p *Pool) Free() {
	p.mu.Lock()
	defer p.mu.Unlock()
	offheap.Release(p.mem)
	p.mem, p.fresh, p.free = nil, 0, nil
	p.used.Store(0)
}

// Used returns how many bytes Rows hold.
func (p *Pool) Used() int { return int(p.used.Load()) }

// Resident returns how many bytes outside of the heap were ever used.
func (p *Pool) Resident() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fresh
}

// get returns a chunk of n bytes at least.
func (p *Pool) get(n int) chunk {
	size := unit << p.shift
	p.used.Add(int64(max(n, size)))
	p.mu.Lock()
	defer p.mu.Unlock()
	switch last := len(p.free) - 1; {
	case n <= size && last >= 0:
		c := chunk{p.free[last], true}
		p.free = p.free[:last]
		return c
	case n <= size && p.fresh+size <= len(p.mem):
		p.fresh += size
		return chunk{p.mem[p.fresh-size : p.fresh : p.fresh], true}
	}
	return chunk{bytes: make([]byte, max(n, size))}
}

func (p *Pool) put(c chunk) {
	p.used.Add(-int64(len(c.bytes)))
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.pooled {
		p.free = append(p.free, c.bytes)
	}
}

type chunk struct {
	bytes  []byte
	pooled bool
}
