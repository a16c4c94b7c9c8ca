package cmsgpack

import (
	"math"

	"github.com/rondokv/rondo/server/lua"
)

// The first bytes of the formats, by their names in the specification. Formats that differ only in width have consecutive codes.
const (
	fixMap    = 0x80
	fixArray  = 0x90
	fixStr    = 0xa0
	codeNil   = 0xc0
	codeFalse = 0xc2
	codeTrue  = 0xc3
	codeF32   = 0xca
	codeF64   = 0xcb
	codeU8    = 0xcc
	codeI8    = 0xd0
	codeStr8  = 0xd9
	codeArr16 = 0xdc
	codeMap16 = 0xde
	negFixInt = 0xe0
)

const (
	// maxResults is the most values that one call unpacks.
	maxResults     = 7999
	tooManyResults = "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)"

	// valueSteps is the work for one value, apart from its bytes.
	valueSteps = 6
)

// Open defines the global table cmsgpack.
func Open(s *lua.State) {
	t := s.NewLibrary("cmsgpack", []lua.Func{
		{Name: "pack", Fn: pack},
		{Name: "unpack", Fn: unpack},
		{Name: "unpack_one", Fn: func(s *lua.State) int { return unpackFrom(s, s.OptInt(2, 0), 1) }},
		{Name: "unpack_limit", Fn: func(s *lua.State) int {
			limit := s.CheckInt(2)
			return unpackFrom(s, s.OptInt(3, 0), limit)
		}},
	})
	s.SetField(t, "_NAME", lua.Literal("cmsgpack"))
	s.SetField(t, "_VERSION", lua.Literal("lua-cmsgpack 0.4.0")) // the interface that scripts can expect
	s.SetField(t, "_DESCRIPTION", lua.Literal("MessagePack for Rondo scripts"))
	s.SetField(t, "_COPYRIGHT", lua.Literal("Part of Rondo, see its license"))
}

func pack(s *lua.State) int {
	if s.NArgs() == 0 {
		s.ArgError(0, "MessagePack pack needs input.")
	}
	e := encoder{s: s, out: s.NewBuffer()}
	for _, v := range s.Stack() {
		e.value(v, 0)
	}
	return s.Return(e.out.Value())
}

func unpack(s *lua.State) int {
	d := newDecoder(s, s.CheckString(1))
	return d.push(math.MaxInt)
}

// unpackFrom returns the offset of the next value, or -1 at the end of the input, and then up to limit values.
func unpackFrom(s *lua.State, offset, limit int) int {
	input := s.CheckString(1)
	switch {
	case offset == 0 && limit == 0:
		return unpack(s)
	case offset < 0 || limit < 0:
		// redis-server reports the length of the input as the limit.
		s.Errorf("Invalid request to unpack with offset of %d and limit of %d.", int32(offset), len(input))
	case offset > len(input):
		s.Errorf("Start offset %d greater than input length %d.", int32(offset), len(input))
	}
	slot := len(s.Stack())
	s.Push(lua.Int(-1))
	d := newDecoder(s, input[offset:])
	n := d.push(limit)
	if d.rest != "" {
		s.Stack()[slot] = lua.Int(len(input) - len(d.rest))
	}
	return 1 + n
}
