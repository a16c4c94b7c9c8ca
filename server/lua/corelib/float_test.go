package corelib

import (
	"math"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func TestFunctionsAreCloseToPackageMath(t *testing.T) {
	for _, c := range []struct {
		name      string
		got, want func(float64) float64
		low, high float64
	}{
		{"exp", exp, math.Exp, -700, 700},
		{"log", log, math.Log, 0, 3},
		{"log", log, math.Log, 0, 1e300},
		{"log10", log10, math.Log10, 2, 1e9},
		{"sinh", sinh, math.Sinh, -3, 3},
		{"cosh", cosh, math.Cosh, -30, 30},
		{"tanh", tanh, math.Tanh, -3, 3},
		{"asin", asin, math.Asin, -0.9, 0.9},
		{"acos", acos, math.Acos, -0.9, 0.7},
	} {
		random := testseed.Rand()
		for range 10_000 {
			x := c.low + random.Float64()*(c.high-c.low)
			if got, want := c.got(x), c.want(x); !(math.Abs(got-want) <= 1e-15*math.Abs(want)) {
				t.Fatalf("%s(%v) = %v, want %v", c.name, x, got, want)
			}
		}
	}
}

func TestFmodIsExact(t *testing.T) {
	random := testseed.Rand()
	operand := func() float64 {
		switch random.IntN(4) {
		case 0:
			return float64(random.Int64() >> random.IntN(63))
		case 1:
			return random.NormFloat64() * 100
		case 2:
			return math.Float64frombits(random.Uint64() >> 12) // subnormal
		}
		return math.Float64frombits(random.Uint64())
	}
	for range testseed.Sample(20_000) {
		x, y := operand(), operand()
		if got, want := fmod(x, y), math.Mod(x, y); got != want && (!math.IsNaN(got) || !math.IsNaN(want)) {
			t.Fatalf("fmod(%v, %v) = %v, want %v", x, y, got, want)
		}
	}
}
