package corelib

import (
	"math"

	"github.com/rondokv/rondo/server/lua"
)

const (
	radiansPerDegree = math.Pi / 180

	// mathSteps is the cost of a function that takes more than a few instructions.
	mathSteps = 50
)

func openMath(s *lua.State) {
	t := s.NewLibrary("math", []lua.Func{
		{Name: "abs", Fn: unary(math.Abs)},
		{Name: "acos", Fn: unary(acos)},
		{Name: "asin", Fn: unary(asin)},
		{Name: "atan", Fn: unary(signedNaN(math.Atan))},
		{Name: "atan2", Fn: binary(atan2)},
		{Name: "ceil", Fn: unary(math.Ceil)},
		{Name: "cos", Fn: unary(signedNaN(math.Cos))},
		{Name: "cosh", Fn: unary(cosh)},
		{Name: "deg", Fn: unary(func(x float64) float64 { return x / radiansPerDegree })},
		{Name: "exp", Fn: unary(exp)},
		{Name: "floor", Fn: unary(math.Floor)},
		{Name: "fmod", Fn: binary(fmod)},
		{Name: "frexp", Fn: frexp},
		{Name: "ldexp", Fn: ldexp},
		{Name: "log", Fn: unary(log)},
		{Name: "log10", Fn: unary(log10)},
		{Name: "max", Fn: maximum},
		{Name: "min", Fn: minimum},
		{Name: "modf", Fn: modf},
		{Name: "pow", Fn: binary(lua.Pow)},
		{Name: "rad", Fn: unary(func(x float64) float64 { return x * radiansPerDegree })},
		{Name: "sin", Fn: unary(signedNaN(math.Sin))},
		{Name: "sinh", Fn: unary(sinh)},
		{Name: "sqrt", Fn: unary(signedNaN(math.Sqrt))},
		{Name: "tan", Fn: unary(signedNaN(math.Tan))},
		{Name: "tanh", Fn: unary(tanh)},
	})
	s.SetField(t, "mod", t.Field("fmod"))
	s.SetField(t, "huge", lua.Number(math.Inf(1)))
	s.SetField(t, "pi", lua.Number(math.Pi))
}

func unary(f func(float64) float64) lua.GoFunc {
	return func(s *lua.State) int {
		return s.Return(lua.Number(f(s.CheckNumber(1))))
	}
}

func binary(f func(x, y float64) float64) lua.GoFunc {
	return func(s *lua.State) int {
		y, x := s.CheckNumber(2), s.CheckNumber(1) // if both are bad, redis-server names the second
		s.Meter.Step(mathSteps)
		return s.Return(lua.Number(f(x, y)))
	}
}

func frexp(s *lua.State) int {
	fraction, exponent := math.Frexp(s.CheckNumber(1))
	return s.Return(lua.Number(fraction), lua.Int(exponent))
}

func ldexp(s *lua.State) int {
	exponent, fraction := s.CheckInt32(2), s.CheckNumber(1)
	return s.Return(lua.Number(math.Ldexp(fraction, exponent)))
}

func modf(s *lua.State) int {
	x := s.CheckNumber(1)
	whole, fraction := math.Trunc(x), 0.0
	if whole != x {
		fraction = x - whole
	}
	return s.Return(lua.Number(whole), lua.Number(math.Copysign(fraction, x)))
}

func maximum(s *lua.State) int {
	best := s.CheckNumber(1)
	for i := 2; i <= s.NArgs(); i++ {
		s.Meter.Step(1)
		if x := s.CheckNumber(i); x > best {
			best = x
		}
	}
	return s.Return(lua.Number(best))
}

func minimum(s *lua.State) int {
	best := s.CheckNumber(1)
	for i := 2; i <= s.NArgs(); i++ {
		s.Meter.Step(1)
		if x := s.CheckNumber(i); x < best {
			best = x
		}
	}
	return s.Return(lua.Number(best))
}
