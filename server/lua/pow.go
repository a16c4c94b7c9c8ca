package lua

import (
	"math"
	"math/bits"
)

// pow is math.Pow with the last digit that C gives for powers that are multiples of one half.
func pow(x, y float64) float64 {
	n := math.Abs(2 * y)
	if math.IsNaN(x) || math.IsNaN(y) {
		if x == 1 || y == 0 {
			return 1
		}
		if math.Signbit(x) && math.Abs(math.Mod(y, 2)) == 1 {
			return -(x + y)
		}
		return x + y
	}
	if x < 0 && !math.IsInf(x, 0) && y != math.Trunc(y) {
		return math.Float64frombits(0xFFF8 << 48) // the NaN that C returns on amd64; it prints as -nan
	}
	if n != math.Trunc(n) || n > 4096 || n == 0 || x == 0 || math.IsInf(x, 0) {
		return math.Pow(x, y)
	}
	if _, e := math.Frexp(x); y > 0 && y == math.Trunc(y) && (max(e, -e)+1)*int(n) < 900 {
		return smallPower(x, int(y))
	}
	base := double(x, 0, 0)
	if math.Mod(n, 2) == 0 {
		n /= 2
	} else {
		base = base.root()
	}
	r := double(1, 0, 0)
	for i := int(n); i > 0; i >>= 1 {
		if i&1 != 0 {
			r = r.times(base)
		}
		base = base.times(base)
	}
	if y < 0 {
		q := 1 / r.high
		r = double(q, q*(math.FMA(-q, r.high, 1)-q*r.low), -r.exp)
	}
	return math.Ldexp(r.high, r.exp)
}

// smallPower is the usual case of pow, in which no intermediate result overflows or underflows. REQUIRES: n is positive.
func smallPower(x float64, n int) float64 {
	high, low := x, 0.0
	for bit := bits.Len(uint(n)) - 2; bit >= 0; bit-- {
		square := float64(high * high)
		high, low = square, math.FMA(high+high, low, math.FMA(high, high, -square))
		if n>>bit&1 != 0 {
			product := float64(high * x)
			high, low = product, math.FMA(low, x, math.FMA(high, x, -product))
		}
	}
	return high + low
}

// doubled is (high + low) * 2^exp: a number of twice the digits of a float64. The high part is between 1/2 and 1.
type doubled struct {
	high, low float64
	exp       int
}

func double(high, low float64, exp int) doubled {
	sum := high + low
	low -= sum - high
	m, e := math.Frexp(sum)
	return doubled{high: m, low: math.Ldexp(low, -e), exp: exp + e}
}

func (a doubled) times(b doubled) doubled {
	p := a.high * b.high
	return double(p, math.FMA(a.high, b.high, -p)+(a.high*b.low+a.low*b.high), a.exp+b.exp)
}

// root returns the square root of a number without a low part.
func (a doubled) root() doubled {
	if a.exp%2 != 0 {
		a.high, a.exp = a.high*2, a.exp-1
	}
	s := math.Sqrt(a.high)
	return double(s, math.FMA(-s, s, a.high)/(2*s), a.exp/2)
}
