package evict

import (
	"bytes"
	"cmp"
	"math"
	"slices"
)

// poolBatches is for how many batches candidates are kept. They bridge draws that meet only hot keys.
const poolBatches = 4

// candidate is a key that may be evicted.
type candidate struct {
	key     []byte // engine key of its row
	expires int64  // ms since the Unix epoch; 0: never, or unknown
	rank    int64  // the greater, the sooner it is evicted
}

// rankFunc returns the current rank of a key.
type rankFunc func(key []byte, expires int64) int64

// pool has the best candidates that were sampled under one policy.
type pool struct {
	policy Policy
	keys   int         // how many candidates trim keeps
	best   []candidate // the best last, after trim
	has    map[keyID]struct{}
	floor  int64 // a sample needs a greater rank; set once the pool has overflowed

	owed        int   // samples to draw before the next eviction
	victimBytes int64 // the mean size of recent victims; 0: unknown
	evicted     int64 // keys, since the sampler was filled
}

func newPool(policy Policy, maxBatch int) pool {
	return pool{policy: policy, keys: poolBatches * maxBatch, has: make(map[keyID]struct{})}
}

// rerank updates all ranks, since clients may have used the candidates.
func (p *pool) rerank(rank rankFunc) {
	p.floor = math.MinInt64
	for i := range p.best {
		c := &p.best[i]
		c.rank = rank(c.key, c.expires)
	}
}

// offer adds a sample if it is good enough. It copies the key.
func (p *pool) offer(c candidate) {
	if c.rank <= p.floor {
		return
	}
	if _, has := p.has[idOf(c.key)]; has {
		return
	}
	c.key = bytes.Clone(c.key)
	p.best, p.has[idOf(c.key)] = append(p.best, c), struct{}{}
	if len(p.best) >= 2*p.keys {
		p.trim()
	}
}

// trim sorts the candidates, and drops the worst.
func (p *pool) trim() {
	slices.SortFunc(p.best, func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) })
	if extra := len(p.best) - p.keys; extra > 0 {
		for _, c := range p.best[:extra] {
			delete(p.has, idOf(c.key))
		}
		p.best = slices.Delete(p.best, 0, extra)
		p.floor = p.best[0].rank
	}
}

// take removes up to n candidates, and returns them with the best first.
func (p *pool) take(n int) []candidate {
	p.trim()
	from := max(0, len(p.best)-n)
	taken := slices.Clone(p.best[from:])
	p.best = slices.Delete(p.best, from, len(p.best))
	slices.Reverse(taken)
	for _, c := range taken {
		delete(p.has, idOf(c.key))
	}
	return taken
}

// putBack returns a candidate that was taken and not needed.
func (p *pool) putBack(c candidate) {
	p.best, p.has[idOf(c.key)] = append(p.best, c), struct{}{}
}
