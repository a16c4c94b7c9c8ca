package lua

import (
	"math/big"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func TestWholePowersAreRoundedCorrectly(t *testing.T) {
	random := testseed.Rand()
	for range 200 {
		x := random.NormFloat64() * 8
		exact := big.NewFloat(1).SetPrec(512)
		for n := 1.0; n <= 200; n++ {
			want, _ := exact.Mul(exact, big.NewFloat(x)).Float64()
			if got := Pow(x, n); got != want && max(want, -want) > 1e-300 {
				t.Fatalf("%v ^ %v = %v, want %v", x, n, got, want)
			}
		}
	}
}
