package lua

import (
	"math"
	"testing"
)

func TestPow(t *testing.T) {
	// The results are those of redis-server.
	for _, c := range [][3]float64{
		{10, -30, 1e-30}, {1e100, -2.5, 9.999999999999999e-251}, {1e15, 7, 1e105}, {2, 0.5, math.Sqrt2}, {1.1, 10, 2.5937424601000023},
		{-2, 3, -8}, {2, 1023, 0x1p1023}, {2, -1074, 5e-324}, {10, 400, math.Inf(1)}, {0, 2, 0}, {7, 0, 1},
	} {
		if got := Pow(c[0], c[1]); got != c[2] {
			t.Errorf("%v^%v = %v, want %v", c[0], c[1], got, c[2])
		}
	}
}

func TestAppendNumber(t *testing.T) {
	for f, want := range map[float64]string{
		-7: "-7", 0.1: "0.1", 1e-5: "1e-05", 99999999999999: "99999999999999", 1e14: "1e+14", 1 << 53: "9.007199254741e+15",
		1700000000123.456: "1700000000123.5", math.Inf(-1): "-inf", math.Copysign(0, -1): "-0",
	} {
		if got := string(AppendNumber(nil, f)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
