package load

import (
	"math/bits"
	"math/rand/v2"

	"github.com/rondokv/rondo/bench/zipf"
)

// KeyDigits is the width of a key's number.
const KeyDigits = 12

// AppendKey appends prefix and n in twelve digits.
func AppendKey(dst []byte, prefix string, n int64) []byte {
	dst = append(dst, prefix...)
	return AppendPadded(dst, n)
}

// AppendPadded appends n in twelve digits.
func AppendPadded(dst []byte, n int64) []byte {
	var d [KeyDigits]byte
	for i := KeyDigits - 1; i >= 0; i-- {
		d[i] = byte('0' + n%10)
		n /= 10
	}
	return append(dst, d[:]...)
}

// Chooser draws key numbers in [0, keys). One goroutine uses it.
type Chooser interface {
	Next() int64
}

// NewChooser returns the chooser that o asks for. Workers differ by stream.
func NewChooser(o Options, rng *rand.Rand) Chooser {
	if o.Distribution == Zipfian {
		return &scrambled{ranks: zipf.New(o.Keys, o.ZipfExponent, rng), perm: NewPermutation(o.Keys, o.Seed)}
	}
	return &uniform{n: o.Keys, rng: rng}
}

type uniform struct {
	n   int64
	rng *rand.Rand
}

func (u *uniform) Next() int64 { return u.rng.Int64N(u.n) }

// scrambled is a zipfian choice whose popular keys lie anywhere.
type scrambled struct {
	ranks *zipf.Ranks
	perm  Permutation
}

func (s *scrambled) Next() int64 { return s.perm.Apply(s.ranks.Next()) }

// Permutation is a bijection of [0, n): a four-round Feistel network over the
// next even number of bits, walked until it lands inside. The network's domain
// is less than four times n, so a walk takes under four steps on average.
type Permutation struct {
	n    uint64
	half uint // bits of each half
	mask uint64
	seed uint64
}

// NewPermutation returns the permutation of [0, n) that seed selects.
func NewPermutation(n int64, seed uint64) Permutation {
	half := uint(bits.Len64(uint64(n-1))+1) / 2
	half = max(half, 1)
	return Permutation{n: uint64(n), half: half, mask: 1<<half - 1, seed: seed}
}

// Apply returns the image of v. REQUIRES: 0 <= v < n.
func (p Permutation) Apply(v int64) int64 {
	x := uint64(v)
	for {
		l, r := x>>p.half, x&p.mask
		for round := range uint64(4) {
			l, r = r, l^(mix(r+p.seed+round<<56)&p.mask)
		}
		x = l<<p.half | r
		if x < p.n {
			return int64(x)
		}
	}
}

// mix is the finisher of splitmix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
