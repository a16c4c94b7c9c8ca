package corelib

import "math"

// Package math is not good enough for some functions of the math library. Its Log10(1000) is below 3, which
// breaks scripts that count digits; its Exp depends on the processor and overflows early; its Acos loses half
// the digits near 1. The replacements carry rounding errors along in a second float64. Products are written as
// FMA or converted, so that no compiler fuses them in a way of its own.

const (
	// The high part of ln 2 has 29 bits, so its product with any binary exponent is exact.
	ln2High = 0x1.62e42ffp-1
	ln2Low  = math.Ln2 - ln2High

	log10EHigh = 0x1.bcb7b1526e50ep-2
	log10ELow  = math.Log10E - log10EHigh
)

// withSignOfNaN returns y = f(x), or if y is a NaN the one that redis-server prints: x itself if it is a NaN,
// and otherwise a NaN with the given sign.
func withSignOfNaN(y, x, sign float64) float64 {
	switch {
	case !math.IsNaN(y):
		return y
	case math.IsNaN(x):
		return x
	}
	return math.Copysign(plainNaN(), sign)
}

// plainNaN is math.NaN without its payload, which struct.pack would show.
func plainNaN() float64 { return math.Float64frombits(0x7ff8 << 48) }

// signedNaN returns f with a negative NaN outside its domain.
func signedNaN(f func(float64) float64) func(float64) float64 {
	return func(x float64) float64 { return withSignOfNaN(f(x), x, -1) }
}

// twoSum returns the rounded sum and its exact rounding error (Knuth, TAOCP volume 2, 4.2.2).
func twoSum(a, b float64) (sum, rest float64) {
	sum = a + b
	part := sum - a
	return sum, (a - (sum - part)) + (b - part)
}

// polynomial evaluates the polynomial with the given coefficients, highest power first.
func polynomial(x float64, coefficients []float64) float64 {
	y := 0.0
	for _, c := range coefficients {
		y = float64(y*x) + c
	}
	return y
}

// logParts returns ln x as high + low.
// REQUIRES: x is positive and finite.
func logParts(x float64) (high, low float64) {
	m, exponent := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exponent = m+m, exponent-1
	}
	// ln m = 2 (s + s³/3 + s⁵/5 + ...), where s = (m-1) / (m+1) is below 0.172.
	d, dLow := twoSum(m, 1)
	s := (m - 1) / d
	sLow := math.FMA(-s, dLow, math.FMA(-s, d, m-1)) / d
	square := s * s
	series := polynomial(square, []float64{2. / 23, 2. / 21, 2. / 19, 2. / 17, 2. / 15, 2. / 13, 2. / 11, 2. / 9, 2. / 7, 2. / 5, 2. / 3})

	e := float64(exponent)
	high, low = twoSum(e*ln2High, s+s)
	return twoSum(high, math.FMA(s*square, series, math.FMA(e, ln2Low, low+(sLow+sLow))))
}

func log(x float64) float64 {
	if !(x > 0 && x <= math.MaxFloat64) {
		return withSignOfNaN(math.Log(x), x, -1)
	}
	high, _ := logParts(x)
	return high
}

func log10(x float64) float64 {
	if !(x > 0 && x <= math.MaxFloat64) {
		return withSignOfNaN(math.Log(x), x, +1)
	}
	high, low := logParts(x)
	return math.FMA(high, log10EHigh, math.FMA(high, log10ELow, low*log10EHigh))
}

func exp(x float64) float64 { return scaledExp(x, 0) }

// scaledExp returns e^x * 2^scale for a scale near 0, also where e^x alone overflows.
func scaledExp(x float64, scale int) float64 {
	switch {
	case math.IsNaN(x):
		return x
	case x > 750:
		return math.Inf(1)
	case x < -750:
		return 0
	}
	// e^x = 2^k e^r, where |r| is below 0.347.
	k := math.RoundToEven(x * math.Log2E)
	r, rLow := twoSum(x-k*ln2High, float64(-k*ln2Low))
	series := polynomial(r, []float64{
		1. / 87178291200, 1. / 6227020800, 1. / 479001600, 1. / 39916800, 1. / 3628800, 1. / 362880,
		1. / 40320, 1. / 5040, 1. / 720, 1. / 120, 1. / 24, 1. / 6, 1. / 2,
	})
	high, low := twoSum(1, r)
	return math.Ldexp(high+math.FMA(r*r, series, math.FMA(rLow, high, low)), int(k)+scale)
}

func cosh(x float64) float64 {
	half := scaledExp(math.Abs(x), -1)
	return withSignOfNaN(half+0.25/half, x, -1)
}

func sinh(x float64) float64 {
	if math.Abs(x) < 0.5 {
		return math.Sinh(x)
	}
	half := scaledExp(math.Abs(x), -1)
	return math.Copysign(half-0.25/half, x)
}

func tanh(x float64) float64 {
	if math.Abs(x) < 0.6 {
		return math.Tanh(x)
	}
	return math.Copysign(1-2/(exp(2*math.Abs(x))+1), x)
}

func asin(x float64) float64 {
	return withSignOfNaN(math.Atan2(x, math.Sqrt(math.FMA(-x, x, 1))), x, +1)
}

func acos(x float64) float64 {
	return withSignOfNaN(math.Atan2(math.Sqrt(math.FMA(-x, x, 1)), x), x, +1)
}

func atan2(y, x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	return withSignOfNaN(math.Atan2(y, x), y, -1)
}

// fmod returns the exact remainder of x / y, with the sign of x. It takes at most 200 divisions of integers,
// where math.Mod takes up to 2,000 much slower rounds.
func fmod(x, y float64) float64 {
	a, b := math.Abs(x), math.Abs(y)
	switch {
	case a < b:
		return x
	case math.IsNaN(x):
		return x
	case math.IsNaN(y):
		return y
	case b == 0 || math.IsInf(a, 0):
		return math.Copysign(plainNaN(), -1)
	case a < 1<<63 && a == math.Trunc(a) && b == math.Trunc(b):
		return math.Copysign(float64(int64(a)%int64(b)), x)
	}
	a, aExponent := math.Frexp(a)
	b, bExponent := math.Frexp(b)
	divisor := uint64(b * (1 << 53))
	rest := uint64(a*(1<<53)) % divisor
	for shift := aExponent - bExponent; shift > 0; shift -= 11 {
		rest = rest << min(shift, 11) % divisor
	}
	return math.Copysign(math.Ldexp(float64(rest), bExponent-53), x)
}
