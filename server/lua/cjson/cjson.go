package cjson

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

// Library is one cjson table with its settings. The function cjson.new makes more of them.
type Library struct {
	null lua.Value
	settings
}

type settings struct {
	encodeDepth, decodeDepth     int
	encodeInvalid, decodeInvalid mode // for numbers that JSON lacks
	digits                       int
	keepBuffer                   mode // has no effect

	// An array is too sparse if its highest index is above sparseSafe, and above sparseRatio times the number of its elements.
	sparseAsObject          mode
	sparseRatio, sparseSafe int
}

// mode is the value of a setting that is not a number.
type mode string

const (
	off    mode = "off"
	on     mode = "on"
	asNull mode = "null"
)

const maxDigits = 14

// Open defines the global table cjson.
func Open(s *lua.State) *Library {
	l := newLibrary(lua.Null())
	s.SetGlobal("cjson", l.table(s))
	return l
}

func newLibrary(null lua.Value) *Library {
	l := &Library{null: null}
	l.Reset()
	return l
}

// Reset restores the default settings. Call it between scripts.
func (l *Library) Reset() {
	l.settings = settings{
		encodeDepth: 1000, decodeDepth: 1000,
		encodeInvalid: off, decodeInvalid: on,
		digits: maxDigits, keepBuffer: on,
		sparseAsObject: off, sparseRatio: 2, sparseSafe: 10,
	}
}

func (l *Library) table(s *lua.State) lua.Value {
	funcs := []lua.Func{
		{Name: "encode", Fn: l.encode},
		{Name: "decode", Fn: l.decode},
		{Name: "new", Fn: func(s *lua.State) int { return s.Return(newLibrary(l.null).table(s)) }},
		{Name: "encode_max_depth", Fn: accessor(integer{&l.encodeDepth, 1, math.MaxInt32})},
		{Name: "decode_max_depth", Fn: accessor(integer{&l.decodeDepth, 1, math.MaxInt32})},
		{Name: "encode_number_precision", Fn: accessor(integer{&l.digits, 1, maxDigits})},
		{Name: "encode_invalid_numbers", Fn: accessor(choice{&l.encodeInvalid, []mode{off, on, asNull}})},
		{Name: "decode_invalid_numbers", Fn: accessor(toggle(&l.decodeInvalid))},
		{Name: "encode_keep_buffer", Fn: accessor(toggle(&l.keepBuffer))},
		{Name: "encode_sparse_array", Fn: accessor(
			toggle(&l.sparseAsObject), integer{&l.sparseRatio, 0, math.MaxInt32}, integer{&l.sparseSafe, 0, math.MaxInt32},
		)},
	}
	// The Meter cannot see the Go values behind the functions, and any one function keeps some of them alive. Each function therefore
	// refers to a table of about their size.
	weight := s.NewTable(32, 0).Value()
	t := s.NewTable(0, len(funcs)+3)
	for _, f := range funcs {
		s.SetField(t, f.Name, s.NewFunction(f.Fn, weight))
	}
	s.SetField(t, "null", l.null)
	s.SetField(t, "_NAME", lua.Literal("cjson"))
	s.SetField(t, "_VERSION", lua.Literal("2.1.0"))
	return t.Value()
}

func checkOneArgument(s *lua.State) {
	if s.NArgs() != 1 {
		s.ArgError(1, "expected 1 argument")
	}
}

// A setting converts a field of settings from and to Lua.
type setting interface {
	// set stores argument arg of the running function, or raises an error.
	set(s *lua.State, arg int)
	get() lua.Value
}

// accessor returns a function that takes one argument for each setting, and returns their values. A nil argument changes nothing.
func accessor(all ...setting) lua.GoFunc {
	return func(s *lua.State) int {
		if s.NArgs() > len(all) {
			s.ArgError(len(all)+1, "found too many arguments")
		}
		for i, one := range all {
			if !s.Arg(i + 1).IsNil() {
				one.set(s, i+1)
			}
			s.Push(one.get())
		}
		return len(all)
	}
}

type integer struct {
	value     *int
	low, high int
}

func (n integer) get() lua.Value { return lua.Int(*n.value) }

func (n integer) set(s *lua.State, arg int) {
	v := s.CheckInt32(arg)
	if v < n.low || v > n.high {
		// redis-server blames the first argument, whichever is wrong.
		s.ArgError(1, fmt.Sprintf("expected integer between %d and %d", n.low, n.high))
	}
	*n.value = v
}

type choice struct {
	value   *mode
	allowed []mode
}

func toggle(value *mode) choice { return choice{value, []mode{off, on}} }

func (c choice) get() lua.Value {
	if *c.value == asNull {
		return lua.Literal(string(asNull))
	}
	return lua.Bool(*c.value == on)
}

func (c choice) set(s *lua.State, arg int) {
	if v := s.Arg(arg); v.Kind() == lua.KindBool {
		*c.value = off
		if v.Truthy() {
			*c.value = on
		}
		return
	}
	name, _, _ := strings.Cut(s.CheckString(arg), "\x00")
	s.Meter.StepBytes(len(name))
	i := slices.Index(c.allowed, mode(name))
	if i < 0 {
		s.ArgError(arg, "invalid option '"+name+"'")
	}
	*c.value = c.allowed[i]
}

const (
	// maxNesting protects the Go stack from the settings encode_max_depth and decode_max_depth.
	maxNesting = 8000
	// levelBytes is the Go stack that one level of nesting takes, including the spare half of a stack that has just doubled.
	levelBytes = 1024
	// valueSteps is the work for one value, apart from its bytes.
	valueSteps = 8
	// scannedPerStep is how many bytes of a string are examined in the time of one step.
	scannedPerStep = 4
)

// nesting tracks the depth of a recursion, and charges its Go stack.
type nesting struct{ depth, charged int }

// enter goes one level down, and reports whether that is within limit.
func (n *nesting) enter(m *lua.Meter, limit int) bool {
	n.depth++
	if n.depth > n.charged {
		n.charged++
		m.Charge(levelBytes)
	}
	return n.depth <= min(limit, maxNesting)
}

func (n *nesting) leave() { n.depth-- }
