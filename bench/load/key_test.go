package load

import (
	"math/rand/v2"
	"testing"
)

func testRNG() *rand.Rand { return rand.New(rand.NewPCG(7, 11)) }

func TestAppendKey(t *testing.T) {
	for n, want := range map[int64]string{0: "key:000000000000", 42: "key:000000000042", MaxKeys - 1: "key:999999999999"} {
		if got := string(AppendKey(nil, "key:", n)); got != want {
			t.Errorf("appendKey(%d) = %q, want %q", n, got, want)
		}
	}
}

func TestPermutationIsBijection(t *testing.T) {
	for _, n := range []int64{1, 2, 3, 4, 5, 7, 8, 9, 16, 17, 100, 255, 256, 257, 1000, 65_537} {
		for _, seed := range []uint64{0, 1, 99} {
			p := NewPermutation(n, seed)
			seen := make([]bool, n)
			fixed := int64(0)
			for v := range n {
				w := p.Apply(v)
				if w < 0 || w >= n {
					t.Fatalf("n=%d seed=%d: %d -> %d, outside", n, seed, v, w)
				}
				if seen[w] {
					t.Fatalf("n=%d seed=%d: %d has two origins", n, seed, w)
				}
				seen[w] = true
				if v == w {
					fixed++
				}
			}
			if n >= 1000 && fixed > 20 {
				t.Errorf("n=%d seed=%d: %d keys stay where they are", n, seed, fixed)
			}
		}
	}
}

// TestZipfianKeysSpread checks that the popular keys are not neighbours: the
// ten most popular lie in several tenths of the key space.
func TestZipfianKeysSpread(t *testing.T) {
	p := NewPermutation(1_000_000, 1)
	tenths := map[int64]bool{}
	for rank := range int64(10) {
		tenths[p.Apply(rank)/100_000] = true
	}
	if len(tenths) < 5 {
		t.Errorf("the ten most popular keys lie in %d tenths of the key space", len(tenths))
	}
}

func TestUniformCoversAll(t *testing.T) {
	c := NewChooser(Options{Distribution: Uniform, Keys: 100}, testRNG())
	seen := map[int64]int{}
	for range 100_000 {
		seen[c.Next()]++
	}
	for k := range int64(100) {
		if seen[k] < 800 || seen[k] > 1200 {
			t.Errorf("key %d drawn %d times, want about 1000", k, seen[k])
		}
	}
}

func BenchmarkZipfian(b *testing.B) {
	c := NewChooser(Options{Distribution: Zipfian, Keys: 1_000_000, ZipfExponent: 0.99, Seed: 1}, testRNG())
	b.ReportAllocs()
	for b.Loop() {
		c.Next()
	}
}
