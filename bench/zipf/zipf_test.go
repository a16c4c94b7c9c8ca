package zipf

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func testRNG() *rand.Rand { return rand.New(rand.NewPCG(7, 11)) }

// weight returns the sum of x^-s for from < x <= to. Above 10,000 it is an integral, with a relative error below 1e-7.
func weight(from, to int64, s float64) float64 {
	sum := 0.0
	for ; from < min(to, 10_000); from++ {
		sum += math.Pow(float64(from+1), -s)
	}
	a, b := float64(from)+0.5, float64(to)+0.5
	if s == 1 {
		return sum + math.Log(b/a)
	}
	return sum + (math.Pow(b, 1-s)-math.Pow(a, 1-s))/(1-s)
}

// checkDraws compares draws with the exact probabilities by a chi-square test. The first 80 ranks have a bin each, and later bins
// grow by a fifth, so that they split the blocks. Bins that expect fewer than 10 draws are joined.
func checkDraws(t *testing.T, z *Ranks, n int64, s float64) {
	t.Helper()
	draws := testseed.Size(100_000, 10_000)
	scale := float64(draws) / weight(0, n, s)
	var ends []int64 // the last rank of each bin
	var want []float64
	left := float64(draws) // expected behind the last bin
	for from, to := int64(0), int64(0); to < n; {
		step := int64(1)
		if to >= 80 {
			step = to / 5
		}
		to += min(step, n-to)
		if w := scale * weight(from, to, s); to == n || w >= 10 && left-w >= 10 {
			ends, want, from = append(ends, to-1), append(want, w), to
			left -= w
		}
	}
	got := make([]float64, len(want))
	for range draws {
		k := z.Next()
		if k < 0 || k >= n {
			t.Fatalf("s=%v: rank %d outside [0,%d)", s, k, n)
		}
		bin, _ := slices.BinarySearch(ends, k)
		got[bin]++
	}
	chi := 0.0
	for i := range want {
		chi += (got[i] - want[i]) * (got[i] - want[i]) / want[i]
	}
	// A right sampler exceeds this limit in fewer than 1 of 10,000 tests. The seed is fixed.
	if free := float64(len(want) - 1); !(chi <= free+4*math.Sqrt(2*free)+10) {
		t.Errorf("n=%d, s=%v: chi-square %.1f over %d bins", n, s, chi, len(want))
	}
}

func TestDistribution(t *testing.T) {
	for _, s := range []float64{0.01, 0.2, 0.99, 1, 1.2, 3, 9.99} {
		for _, n := range []int64{1, 2, 3, 50, 63, 64, 65, 1_000_000_000_000, math.MaxInt64} {
			checkDraws(t, New(n, s, testRNG()), n, s)
		}
	}
}

func TestResize(t *testing.T) {
	z := New(7, 0.99, testRNG())
	for _, n := range []int64{50, 1 << 40, 5, 1, 8} {
		z.Resize(n)
		checkDraws(t, z, n, 0.99)
	}
}

// TestTrials checks the package comment's average number of trials: the area of the staircase over the sum of the weights.
func TestTrials(t *testing.T) {
	for s := 0.125; s < 10; s += 0.125 {
		for _, n := range []int64{1, 3, 7, 100, 1023, 1<<30 - 1, math.MaxInt64} {
			if trials := New(n, s, nil).area / weight(0, n, s); !(trials < 1.5) {
				t.Errorf("n=%d, s=%v: %.2f trials for a draw", n, s, trials)
			}
		}
	}
}
