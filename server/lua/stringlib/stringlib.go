package stringlib

import "github.com/rondokv/rondo/server/lua"

const (
	// maxStack limits the arguments plus the results of string.byte.
	maxStack = 8000
	// block is the most bytes that a loop handles between two calls of the Meter.
	block = 32 << 10
	// bytesPerStep is how many bytes a simple loop handles in the time of one step.
	bytesPerStep = 2
)

// Open defines the table string, and makes its functions the methods of strings.
func Open(s *lua.State) {
	matchers := &matcherPool{plain: meter{s: s}}
	library := s.NewLibrary("string", []lua.Func{
		{Name: "byte", Fn: byteCodes},
		{Name: "char", Fn: char},
		{Name: "dump", Fn: dump},
		{Name: "find", Fn: matchers.find},
		{Name: "format", Fn: format},
		{Name: "gmatch", Fn: matchers.gmatch},
		{Name: "gsub", Fn: matchers.gsub},
		{Name: "len", Fn: length},
		{Name: "lower", Fn: lower},
		{Name: "match", Fn: matchers.match},
		{Name: "rep", Fn: rep},
		{Name: "reverse", Fn: reverse},
		{Name: "sub", Fn: sub},
		{Name: "upper", Fn: upper},
	})
	s.SetField(library, "gfind", library.Field("gmatch")) // its name in Lua 5.0
	meta := s.NewTable(0, 1)
	s.SetField(meta, "__index", library.Value())
	s.SetStringMeta(meta)
}

// absolute converts a position that may count from the end of text to one that
// counts from 1. A position before the start becomes 0.
func absolute(text string, position int) int {
	if position < 0 {
		return max(position+len(text)+1, 0)
	}
	return position
}

// slice returns text from position first to position last inclusive.
func slice(text string, first, last int) string {
	first, last = max(absolute(text, first), 1), min(absolute(text, last), len(text))
	if first > last {
		return ""
	}
	return text[first-1 : last]
}

// substring returns part, which is a part of whole, as a value.
func substring(s *lua.State, whole, part string) lua.Value {
	if len(part) == len(whole) {
		return lua.Literal(whole)
	}
	return s.CopyString(part)
}

func length(s *lua.State) int { return s.Return(lua.Int(len(s.CheckString(1)))) }

func sub(s *lua.State) int {
	text := s.CheckString(1)
	return s.Return(substring(s, text, slice(text, s.CheckInt(2), s.OptInt(3, -1))))
}

func byteCodes(s *lua.State) int {
	text, first := s.CheckString(1), s.OptInt(2, 1)
	text = slice(text, first, s.OptInt(3, first))
	if text != "" && s.NArgs()+len(text) > maxStack {
		s.Errorf("stack overflow (string slice too long)")
	}
	s.Meter.Step(len(text))
	for i := range len(text) {
		s.Push(lua.Int(int(text[i])))
	}
	return len(text)
}

func char(s *lua.State) int {
	s.Meter.Step(s.NArgs())
	out := s.NewBuffer()
	codes := out.Extend(s.NArgs())
	for i := range codes {
		code := s.CheckInt32(i + 1)
		if code < 0 || code > 255 {
			s.ArgError(i+1, "invalid value")
		}
		codes[i] = byte(code)
	}
	return s.Return(out.Value())
}

func dump(s *lua.State) int {
	s.CheckFunction(1)
	s.Errorf("unable to dump given function")
	return 0
}

func rep(s *lua.State) int {
	text, count := s.CheckString(1), max(s.CheckInt32(2), 0)
	out := s.NewBuffer()
	result := out.Extend(len(text) * count) // both are below 2^31
	// The filled part doubles until it is a block, which then stays in the cache.
	unit := copy(result, text)
	for filled := unit; filled < len(result); {
		n := copy(result[filled:], result[:unit])
		s.Meter.StepBytes(n)
		if filled += n; unit < block {
			unit = filled
		}
	}
	return s.Return(out.Value())
}

func lower(s *lua.State) int {
	return transform(s, func(dst []byte, text string, at int) {
		copy(dst, text[at:])
		lowerASCII(dst)
	})
}

func upper(s *lua.State) int {
	return transform(s, func(dst []byte, text string, at int) {
		copy(dst, text[at:])
		upperASCII(dst)
	})
}

func reverse(s *lua.State) int {
	return transform(s, func(dst []byte, text string, at int) {
		last := len(text) - 1 - at
		for i := range dst {
			dst[i] = text[last-i]
		}
	})
}

// transform returns a string as long as the first argument. It calls fill for
// each block of the result, with the offset of the block.
func transform(s *lua.State, fill func(dst []byte, text string, at int)) int {
	text := s.CheckString(1)
	out := s.NewBuffer()
	result := out.Extend(len(text))
	for at := 0; at < len(result); at += block {
		dst := result[at:min(at+block, len(result))]
		s.Meter.Step(len(dst) / bytesPerStep)
		fill(dst, text, at)
	}
	return s.Return(out.Value())
}

func lowerASCII(b []byte) { flipCase(b, 'A') }
func upperASCII(b []byte) { flipCase(b, 'a') }

// flipCase changes the case of the 26 letters from first on.
func flipCase(b []byte, first byte) {
	for i, c := range b {
		if c-first < 26 {
			c ^= 'a' - 'A'
		}
		b[i] = c
	}
}
