package sim

import (
	"math/rand/v2"

	"github.com/rondokv/rondo/datatype/object"
)

// rng draws for one concern.
type rng struct{ *rand.Rand }

// newRNG returns the random stream of a concern, such as a fault. Numbers tell apart the clients or nodes that share a concern.
func newRNG(seed uint64, concern string, numbers ...int) rng {
	stream := hashOf([]byte(concern), object.Stamp{}, seed)
	for _, n := range numbers {
		stream = hashOf(nil, object.Stamp{HLC: object.HLC(stream)}, uint64(n))
	}
	return rng{rand.New(rand.NewPCG(seed, stream))}
}

func (p *plan) rng(concern string, numbers ...int) rng { return newRNG(p.seed, concern, numbers...) }

// chance is true with probability p.
func (r rng) chance(p float64) bool { return p > 0 && r.Float64() < p }

// between draws from lo to hi, both included.
func (r rng) between(lo, hi int) int { return lo + r.IntN(hi-lo+1) }

// around draws a time of that mean, from a quarter to seven quarters of it. (No logarithm: it would differ between machines.)
func (r rng) around(mean Time) Time {
	if mean <= 0 {
		return 0
	}
	return mean/4 + Time(r.Int64N(int64(mean)*3/2+1))
}

// log draws from lo to hi so that each doubling is as likely as the next.
func (r rng) log(lo, hi Time) Time {
	steps := 0
	for x := lo; x < hi; x *= 2 {
		steps++
	}
	x := lo << r.IntN(steps+1)
	return min(hi, x+Time(r.Int64N(int64(x)+1)))
}

// pick draws an index by weight.
func (r rng) pick(weights []int) int {
	sum := 0
	for _, w := range weights {
		sum += w
	}
	x := r.IntN(sum)
	for i, w := range weights {
		if x < w {
			return i
		}
		x -= w
	}
	return len(weights) - 1
}

// oneOf draws one of the values.
func oneOf[T any](r rng, values ...T) T { return values[r.IntN(len(values))] }
