package corelib

import (
	"math"
	"math/bits"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

// Open adds the libraries to the global variables of s.
func Open(s *lua.State) {
	openBase(s)
	openTable(s)
	openMath(s)
	openCoroutine(s)
}

func openBase(s *lua.State) {
	s.SetGlobal("_G", s.Globals().Value())
	s.SetGlobal("_VERSION", lua.Literal("Lua 5.1"))
	s.SetGlobal("next", s.NextFunction())
	s.SetFuncs(s.Globals(), []lua.Func{
		{Name: "assert", Fn: assert},
		{Name: "collectgarbage", Fn: collectGarbage},
		{Name: "error", Fn: raise},
		{Name: "gcinfo", Fn: gcInfo},
		{Name: "getmetatable", Fn: getMetatable},
		{Name: "ipairs", Fn: ipairs},
		{Name: "load", Fn: load},
		{Name: "loadstring", Fn: loadString},
		{Name: "pairs", Fn: pairs},
		{Name: "pcall", Fn: PCall},
		{Name: "rawequal", Fn: rawEqual},
		{Name: "rawget", Fn: rawGet},
		{Name: "rawset", Fn: rawSet},
		{Name: "select", Fn: selectArgs},
		{Name: "setmetatable", Fn: setMetatable},
		{Name: "tonumber", Fn: toNumber},
		{Name: "tostring", Fn: toString},
		{Name: "type", Fn: typeOf},
		{Name: "unpack", Fn: unpack},
		{Name: "xpcall", Fn: xpcall},
	})
}

// beforeZero returns text up to its first zero byte, where redis-server stops reading names and messages.
func beforeZero(s *lua.State, text string) string {
	s.Meter.StepBytes(len(text))
	text, _, _ = strings.Cut(text, "\x00")
	return text
}

func assert(s *lua.State) int {
	if !s.CheckAny(1).Truthy() {
		raiseAt(s, 1, lua.Literal(beforeZero(s, s.OptString(2, "assertion failed!"))))
	}
	return s.NArgs()
}

func raise(s *lua.State) int {
	raiseAt(s, s.OptInt32(2, 1), s.Arg(1))
	return 0
}

// raiseAt raises v. A string or a number gets the position of the given level in front.
func raiseAt(s *lua.State, level int, v lua.Value) {
	if level > 0 {
		if text, ok := s.ToString(v); ok {
			b := s.NewBuffer()
			b.Add(s.Where(level))
			b.Add(text)
			v = b.Value()
		}
	}
	s.Raise(v)
}

// PCall is the function pcall, for a host that wraps it.
func PCall(s *lua.State) int {
	s.CheckAny(1)
	if err := s.Protect(func() { s.CallStack(s.NArgs() - 1) }); err != nil {
		return s.Return(lua.Bool(false), err.Value)
	}
	s.Push(lua.Nil())
	results := s.Stack()
	copy(results[1:], results)
	results[0] = lua.Bool(true)
	return len(results)
}

// maxHandlerCalls limits how often xpcall hands the handler an error of the handler itself.
const maxHandlerCalls = 200

func xpcall(s *lua.State) int {
	handler := s.CheckAny(2)
	results := 0
	err := s.Protect(func() {
		s.Return(lua.Bool(true), s.Arg(1))
		results = 1 + s.CallStack(0)
	})
	if err == nil {
		return results
	}
	for i := 0; i < maxHandlerCalls && handler.Function() != nil; i++ {
		cause := err.Value
		if err = s.Protect(func() { s.Return(lua.Bool(false), s.Call(handler, cause)) }); err == nil {
			return 2
		}
	}
	return s.Return(lua.Bool(false), lua.Literal("error in error handling"))
}

func selectArgs(s *lua.State) int {
	count := s.NArgs() - 1
	if text, _ := s.Arg(1).Str(); strings.HasPrefix(text, "#") {
		return s.Return(lua.Int(count))
	}
	i := s.CheckInt32(1)
	if i < 0 {
		i += count + 1
	}
	if i < 1 {
		s.ArgError(1, "index out of range")
	}
	return max(count-i+1, 0)
}

// maxUnpack is redis-server's limit for the arguments and the results of unpack together.
const maxUnpack = 8000

func unpack(s *lua.State) int {
	t := s.CheckTable(1)
	first, last := s.OptInt32(2, 1), s.OptInt32(3, t.Len())
	switch {
	case first > last:
		return 0
	case last-first+1+s.NArgs() > maxUnpack:
		s.Errorf("too many results to unpack")
	case first >= 1 && last <= t.Len():
		return s.Return(t.Sequence()[first-1 : last]...)
	}
	for i := first; i <= last; i++ {
		s.Meter.Step(lookupSteps)
		s.Push(t.At(i))
	}
	return last - first + 1
}

func typeOf(s *lua.State) int { return s.Return(lua.Literal(s.CheckAny(1).Kind().String())) }

// formatSteps is the cost of printing a number or an address.
const formatSteps = 30

func toString(s *lua.State) int {
	v := s.CheckAny(1)
	if handler := s.Metamethod(v, "__tostring"); !handler.IsNil() {
		return s.Return(s.Call(handler, v))
	}
	s.Meter.Step(formatSteps)
	if text, ok := s.ToString(v); ok {
		return s.Return(lua.Literal(text))
	}
	return s.Return(s.NewString(v.String()))
}

func toNumber(s *lua.State) int {
	var f float64
	var ok bool
	if base := s.OptInt32(2, 10); base == 10 {
		f, ok = s.ToNumber(s.CheckAny(1))
	} else {
		text := s.CheckString(1)
		if base < 2 || base > 36 {
			s.ArgError(2, "base out of range")
		}
		s.Meter.Step(len(text))
		f, ok = parseUnsigned(beforeZero(s, text), uint64(base))
	}
	if !ok {
		return s.Return(lua.Nil())
	}
	return s.Return(lua.Number(f))
}

// parseUnsigned reads a number of 64 bits. As in redis-server, a negative number wraps around, and too large a number becomes the largest.
func parseUnsigned(text string, base uint64) (float64, bool) {
	text, negative := strings.CutPrefix(strings.Trim(text, " \t\n\v\f\r"), "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	if base == 16 && (strings.HasPrefix(text, "0x") || strings.HasPrefix(text, "0X")) {
		text = text[2:]
	}
	var n, overflow uint64
	for i := range len(text) {
		digit := digitValue(text[i])
		if digit >= base {
			return 0, false
		}
		high, low := bits.Mul64(n, base)
		sum, carry := bits.Add64(low, digit, 0)
		n, overflow = sum, overflow|high|carry
	}
	switch {
	case overflow != 0:
		n = math.MaxUint64
	case negative:
		n = -n
	}
	return float64(n), text != ""
}

func digitValue(c byte) uint64 {
	switch lower := c | 0x20; {
	case '0' <= c && c <= '9':
		return uint64(c - '0')
	case 'a' <= lower && lower <= 'z':
		return uint64(lower-'a') + 10
	}
	return math.MaxUint64
}

func pairs(s *lua.State) int {
	return s.Return(s.NextFunction(), s.CheckTable(1).Value(), lua.Nil())
}

func ipairs(s *lua.State) int {
	return s.Return(s.IpairsIterator(), s.CheckTable(1).Value(), lua.Int(0))
}

func rawEqual(s *lua.State) int { return s.Return(lua.Bool(s.RawEqual(s.CheckAny(1), s.CheckAny(2)))) }

func rawGet(s *lua.State) int { return s.Return(s.RawGet(s.CheckTable(1), s.CheckAny(2))) }

func rawSet(s *lua.State) int {
	s.RawSet(s.CheckTable(1), s.CheckAny(2), s.CheckAny(3))
	return s.Return(s.Arg(1))
}

func getMetatable(s *lua.State) int {
	meta := s.MetaOf(s.CheckAny(1))
	if meta == nil {
		return s.Return(lua.Nil())
	}
	if shown := meta.Field("__metatable"); !shown.IsNil() {
		return s.Return(shown)
	}
	return s.Return(meta.Value())
}

func setMetatable(s *lua.State) int {
	t, meta := s.CheckTable(1), s.Arg(2)
	if s.NArgs() < 2 || !meta.IsNil() && meta.Table() == nil {
		s.ArgError(2, "nil or table expected")
	}
	if !s.Metamethod(t.Value(), "__metatable").IsNil() {
		s.Errorf("cannot change a protected metatable")
	}
	s.SetMeta(t, meta.Table())
	return s.Return(t.Value())
}

func loadString(s *lua.State) int {
	source := s.CheckString(1)
	return compile(s, source, s.OptString(2, source))
}

func load(s *lua.State) int {
	name, reader := s.OptString(2, "=(load)"), s.CheckFunction(1)
	b := s.NewBuffer()
	err := s.Protect(func() {
		for {
			piece, before := s.Call(reader), b.Len()
			if !piece.IsNil() && !addText(&b, piece) {
				s.Errorf("reader function must return a string")
			}
			if b.Len() == before {
				return
			}
		}
	})
	if err != nil {
		return s.Return(lua.Nil(), err.Value)
	}
	source, _ := b.Value().Str()
	return compile(s, source, name)
}

// addText appends v if it is a string or a number, and reports whether it is.
func addText(b *lua.Buffer, v lua.Value) bool {
	if text, ok := v.Str(); ok {
		b.Add(text)
		return true
	}
	f, ok := v.Number()
	if ok {
		b.AddNumber(f)
	}
	return ok
}

func compile(s *lua.State, source, name string) int {
	if short := beforeZero(s, name); len(short) < len(name) {
		name, _ = s.CopyString(short).Str()
	}
	fn, err := s.Load(source, name)
	if err != nil {
		return s.Return(lua.Nil(), s.NewString(err.Error()))
	}
	return s.Return(fn)
}

func gcInfo(s *lua.State) int { return s.Return(lua.Int(s.Meter.Estimate() / 1024)) }

func collectGarbage(s *lua.State) int {
	result := lua.Int(0)
	switch option := beforeZero(s, s.OptString(1, "collect")); option {
	case "collect":
		s.Meter.Collect()
	case "count":
		result = lua.Number(float64(s.Meter.Estimate()) / 1024)
	case "step":
		result = lua.Bool(true) // the cycle has ended, so a loop that waits for that ends too
	case "setpause", "setstepmul":
		result = lua.Int(200) // the previous value, which is always the default
	case "stop", "restart":
	default:
		s.Meter.Charge(2 * len(option)) // for the copies in the message
		s.ArgError(1, "invalid option '"+option+"'")
	}
	s.OptInt(2, 0)
	return s.Return(result)
}
