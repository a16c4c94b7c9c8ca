package resp

import (
	"math"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// The texts are those of redis-server 7.4.7, on both sides of each change of notation.
func TestAppendDouble(t *testing.T) {
	for _, text := range []string{
		"0", "-0", "inf", "-inf", "nan", "0.1", "-2.5", "5e-324", "1.7976931348623157e+308",
		"100000000", "1000000000000000000", "1234567890123000064", "4611686018427387904", "-4611686018427387904", "4611686018427389000",
		"12345678901230000000", "-12345678901230000000", "1.234567890123e+20", "1e+19", "1e+21",
		"0.00001", "0.000001", "1e-7", "-1.5e-7", "0.0012345678", "1.2345678e-4",
		"1234.1234567", "12345.123456", "1.23451234567e+4",
	} {
		f, err := strconv.ParseFloat(text, 64)
		if got := string(AppendDouble([]byte("x"), f)); err != nil || got != "x"+text {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
}

func TestDoublesKeepTheirValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := rapid.OneOf(rapid.Float64(), rapid.Map(rapid.Uint64(), math.Float64frombits)).Draw(t, "f")
		text := AppendDouble(nil, f)
		if got, ok := ParseFloat(text); !math.IsNaN(f) && (!ok || math.Float64bits(got) != math.Float64bits(f)) {
			t.Fatalf("%b is printed as %s", f, text)
		}
	})
}

func TestAppendDoubleAllocatesNothing(t *testing.T) {
	buf := make([]byte, 0, 32)
	for _, f := range []float64{7, 0.1, 1.5e-7, 1700000000.123} {
		if n := testing.AllocsPerRun(10, func() { buf = AppendDouble(buf[:0], f) }); n != 0 {
			t.Errorf("%v: %v allocations", f, n)
		}
	}
}
