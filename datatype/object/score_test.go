package object

import (
	"bytes"
	"cmp"
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestScoresSortAsNumbers(t *testing.T) {
	some := []float64{math.Inf(-1), -math.MaxFloat64, -1.5, -1, -math.SmallestNonzeroFloat64, 0, math.SmallestNonzeroFloat64, 1, 1.5, 2, 1 << 53, math.MaxFloat64, math.Inf(1)}
	compare := func(a, b float64) bool {
		x, y := AppendScore(nil, a), AppendScore(nil, b)
		return bytes.Compare(x, y) == cmp.Compare(a, b) && Score(x) == a && Score(y) == b
	}
	for _, a := range some {
		for _, b := range some {
			if !compare(a, b) {
				t.Errorf("%g and %g: % x, % x", a, b, AppendScore(nil, a), AppendScore(nil, b))
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		if a, b := rapid.Float64().Draw(t, "a"), rapid.Float64().Draw(t, "b"); !compare(a, b) {
			t.Errorf("%g and %g: % x, % x", a, b, AppendScore(nil, a), AppendScore(nil, b))
		}
	})
	if got := AppendScore(nil, math.Copysign(0, -1)); !bytes.Equal(got, AppendScore(nil, 0)) {
		t.Errorf("-0 is % x", got)
	}
	if Score(nil) != 0 || Score([]byte("short")) != 0 {
		t.Error("no score is a number")
	}
}
