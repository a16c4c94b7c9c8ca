package rowbuffer

import (
	"math/bits"

	"github.com/rondokv/rondo/engine/offheap"
)

// chunksAPool is how many chunks a pool has at least. Each Rows leaves a part of its last one unused.
const chunksAPool = 128

// Pool is the memory of several Rows, in chunks of one size. It never refuses: what is longer than a chunk, or beyond the pool's size, comes
// from the heap. Its user keeps the bound, by Used.
type Pool struct {
	mem   []byte
	shift uint8    // a chunk has 1<<shift units
	fresh int      // from here on mem was never handed out, and takes no memory
	free  [][]byte // chunks of mem that came back
	used  int
}

// NewPool returns a pool of size bytes. Free gives them back.
func NewPool(size int) *Pool {
	return &Pool{mem: offheap.Allocate(size), shift: uint8(bits.Len(uint(size/chunksAPool/unit)|1) - 1)}
}

// Free gives the memory back. No Rows of the pool may be used any more.
func (p *Pool) Free() {
	offheap.Release(p.mem)
	*p = Pool{}
}

// Used returns how many bytes Rows hold.
func (p *Pool) Used() int { return p.used }

// Resident returns how many bytes outside of the heap were ever used.
func (p *Pool) Resident() int { return p.fresh }

// get returns a chunk of n bytes at least.
func (p *Pool) get(n int) chunk {
	size := unit << p.shift
	p.used += max(n, size)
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
	p.used -= len(c.bytes)
	if c.pooled {
		p.free = append(p.free, c.bytes)
	}
}

type chunk struct {
	bytes  []byte
	pooled bool
}
