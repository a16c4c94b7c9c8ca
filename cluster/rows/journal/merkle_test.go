package journal

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

func TestNoRowHasHashZeroAndNothingElse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := NewHasher(Secret{K0: rapid.Uint64().Draw(t, "k0"), K1: rapid.Uint64().Draw(t, "k1")})
		key := rapid.SliceOf(rapid.Byte()).Draw(t, "key")
		content := rapid.SliceOf(rapid.Byte()).Draw(t, "content")
		if got := h.RowHash(key, content); (got == 0) != (len(content) == 0) {
			t.Fatalf("hash of %d bytes is %d", len(content), got)
		}
	})
}

// Bytes that move from the name to the content are another row.
func TestNamesDoNotRunIntoContents(t *testing.T) {
	h := NewHasher(Secret{K0: 1, K1: 2})
	all := []byte("one name and one content")
	seen := map[uint64]int{}
	for i := range all {
		hash := h.RowHash(all[:i], all[i:])
		if j, ok := seen[hash]; ok {
			t.Errorf("cut at %d and at %d: the same", i, j)
		}
		seen[hash] = i
	}
}

func TestHashesAreGolden(t *testing.T) {
	h := NewHasher(Secret{K0: 0x0706050403020100, K1: 0x0f0e0d0c0b0a0908})
	if got, want := h.RowHash([]byte("d\x00\x01\x00key"), []byte("content")), uint64(0x3fb44ecab441139b); got != want {
		t.Errorf("hash %#x, want %#x: trees of nodes of two versions would differ everywhere", got, want)
	}
}

func key(i uint64) []byte { return binary.BigEndian.AppendUint64([]byte("key "), i) }

// cancelling returns keys whose rows' hashes cancel out under h: linear algebra over 64 unknowns does it for whoever can
// compute the hashes.
func cancelling(t *testing.T, h Hasher) []uint64 {
	for first := uint64(0); ; first += 64 {
		var basis, from [64]uint64 // rows by highest bit, and the set of keys that each is the XOR of
		for i := range uint64(64) {
			hash, set := h.RowHash(key(first+i), []byte("v")), uint64(1)<<i
			for hash != 0 && basis[bits.Len64(hash)-1] != 0 {
				top := bits.Len64(hash) - 1
				hash, set = hash^basis[top], set^from[top]
			}
			if hash != 0 {
				basis[bits.Len64(hash)-1], from[bits.Len64(hash)-1] = hash, set
				continue
			}
			var keys []uint64
			for ; set != 0; set &= set - 1 {
				keys = append(keys, first+uint64(bits.TrailingZeros64(set)))
			}
			return keys
		}
		if first > 1000 {
			t.Fatal("no set found")
		}
	}
}

// Whoever picks keys under a secret of his own finds rows that do not show in a leaf. Under another secret they do.
func TestCancellingKeysDoNotCancelUnderAnotherSecret(t *testing.T) {
	mine := NewHasher(Secret{K0: 1, K1: 2})
	keys := cancelling(t, mine)
	for other := range uint64(100) {
		var under, underMine uint64
		h := NewHasher(Secret{K0: 1, K1: 3 + other})
		for _, k := range keys {
			under ^= h.RowHash(key(k), []byte("v"))
			underMine ^= mine.RowHash(key(k), []byte("v"))
		}
		if underMine != 0 || under == 0 {
			t.Fatalf("%d keys sum up to %#x under their secret, to %#x under another", len(keys), underMine, under)
		}
	}
}

// Two secrets give unrelated leaves: about half of all bits differ, whichever bit the secrets differ in.
func TestSecretsGiveUnrelatedLeaves(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for bit := range 128 {
		s := Secret{K0: rng.Uint64(), K1: rng.Uint64()}
		other := s
		if bit < 64 {
			other.K0 ^= 1 << bit
		} else {
			other.K1 ^= 1 << (bit - 64)
		}
		differ := 0
		for l := range uint64(1024) {
			x, y := leafOfTwoRows(s, l), leafOfTwoRows(other, l)
			if x == y {
				t.Fatalf("bit %d: leaf %d is the same under both", bit, l)
			}
			differ += bits.OnesCount64(x ^ y)
		}
		if share := float64(differ) / (1024 * 64); share < 0.49 || share > 0.51 {
			t.Errorf("bit %d: %.3f of the bits differ", bit, share)
		}
	}
}

func leafOfTwoRows(s Secret, leaf uint64) uint64 {
	h := NewHasher(s)
	return h.RowHash(key(leaf), []byte("v")) ^ h.RowHash(key(leaf+1024), []byte("v"))
}

func BenchmarkRowHash(b *testing.B) {
	h := NewHasher(Secret{K0: 1, K1: 2})
	for _, size := range []int{64, 1024} {
		b.Run(fmt.Sprintf("%dB", size), func(b *testing.B) {
			name, content := make([]byte, 30), make([]byte, size)
			b.ReportAllocs()
			for b.Loop() {
				h.k0 += h.RowHash(name, content)
			}
		})
	}
}
