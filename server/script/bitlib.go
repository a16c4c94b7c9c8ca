package script

import (
	"math"
	"math/bits"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

// toBit returns the 32 bits of a number, rounded to even. A sum with 1.5 * 2^52 has them at its end.
func toBit(s *lua.State, arg int) uint32 {
	return uint32(math.Float64bits(s.CheckNumber(arg) + 3<<51))
}

// openBit makes the library bit, of signed numbers of 32 bits.
func openBit(s *lua.State) {
	one := func(name string, fn func(uint32) uint32) lua.Func {
		return lua.Func{Name: name, Fn: func(s *lua.State) int {
			return s.Return(lua.Number(float64(int32(fn(toBit(s, 1))))))
		}}
	}
	all := func(name string, fn func(a, b uint32) uint32) lua.Func {
		return lua.Func{Name: name, Fn: func(s *lua.State) int {
			s.Meter.Step(s.NArgs())
			n := toBit(s, 1)
			for i := s.NArgs(); i > 1; i-- { // Redis names the last bad argument
				n = fn(n, toBit(s, i))
			}
			return s.Return(lua.Number(float64(int32(n))))
		}}
	}
	shift := func(name string, fn func(n uint32, by int) uint32) lua.Func {
		return lua.Func{Name: name, Fn: func(s *lua.State) int {
			n := toBit(s, 1)
			return s.Return(lua.Number(float64(int32(fn(n, int(toBit(s, 2)&31))))))
		}}
	}
	s.NewLibrary("bit", []lua.Func{
		one("tobit", func(n uint32) uint32 { return n }), one("bnot", func(n uint32) uint32 { return ^n }), one("bswap", bits.ReverseBytes32),
		all("band", func(a, b uint32) uint32 { return a & b }), all("bor", func(a, b uint32) uint32 { return a | b }),
		all("bxor", func(a, b uint32) uint32 { return a ^ b }),
		shift("lshift", func(n uint32, by int) uint32 { return n << by }), shift("rshift", func(n uint32, by int) uint32 { return n >> by }),
		shift("arshift", func(n uint32, by int) uint32 { return uint32(int32(n) >> by) }),
		shift("rol", bits.RotateLeft32), shift("ror", func(n uint32, by int) uint32 { return bits.RotateLeft32(n, -by) }),
		{Name: "tohex", Fn: bitHex},
	})
}

func bitHex(s *lua.State) int {
	n, digits := toBit(s, 1), int32(8)
	if s.NArgs() > 1 {
		digits = int32(toBit(s, 2))
	}
	text := strconv.FormatUint(uint64(n), 16)
	text = strings.Repeat("0", 8-len(text)) + text
	if digits < 0 {
		text, digits = strings.ToUpper(text), -digits
	}
	if digits >= 0 && digits < 8 {
		text = text[8-digits:]
	}
	return s.Return(s.NewString(text))
}
