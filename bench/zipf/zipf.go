package zipf

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
)

// maxBlocks is the number of blocks that cover every positive int64.
const maxBlocks = 63

// Ranks is a sampler. It is not safe for concurrent use.
type Ranks struct {
	rng *rand.Rand
	s   float64

	height [maxBlocks]float64 // of each block: the weight of its first number
	before [maxBlocks]float64 // the area of all earlier blocks

	n    int64
	last int     // the block that contains n
	area float64 // of all blocks, up to n
}

// New returns a sampler of n ranks for the exponent s. Both must be positive.
func New(n int64, s float64, rng *rand.Rand) *Ranks {
	z := &Ranks{rng: rng, s: s}
	area := 0.0
	for j := range maxBlocks {
		first := math.Ldexp(1, j) // also the size of a whole block
		z.height[j], z.before[j] = math.Pow(first, -s), area
		area += first * z.height[j]
	}
	z.Resize(n)
	return z
}

// Resize changes the number of ranks, in constant time. n must be positive.
func (z *Ranks) Resize(n int64) {
	z.n, z.last = n, bits.Len64(uint64(n))-1
	_, size := z.block(z.last)
	z.area = z.before[z.last] + float64(size)*z.height[z.last]
}

// Next draws one sample.
func (z *Ranks) Next() int64 {
	for {
		j, _ := slices.BinarySearch(z.before[1:z.last+1], z.rng.Float64()*z.area)
		first, size := z.block(j)
		x := first + z.rng.Int64N(size)
		// An exponential variate is at least t with probability e^-t, here (x/first)^-s. A logarithm is cheaper than a power.
		if z.rng.ExpFloat64() >= z.s*math.Log(float64(x)/float64(first)) {
			return x - 1
		}
	}
}

// block returns the first number of block j, and how many of its numbers are at most n.
func (z *Ranks) block(j int) (first, size int64) {
	first = 1 << j
	return first, min(first, z.n-first+1)
}
