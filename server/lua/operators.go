package lua

import (
	"fmt"

	"github.com/rondokv/rondo/server/lua/bytecode"
)

// maxChain limits a chain of __index or __newindex tables.
const maxChain = 100

// MetaOf returns the metatable of v, or nil.
func (s *State) MetaOf(v Value) *Table {
	switch v.Kind() {
	case KindTable:
		return v.Table().meta
	case KindString:
		return s.stringMeta
	case KindUserdata:
		return v.Userdata().Meta
	}
	return nil
}

// Metamethod returns a field of v's metatable, or nil.
func (s *State) Metamethod(v Value, event string) Value {
	if meta := s.MetaOf(v); meta != nil {
		return meta.Field(event)
	}
	return Value{}
}

// indexEvent is hashed once, because every call of a method looks it up.
var indexEvent = Literal("__index").hashed()

// Get returns v[key], with metamethods.
func (s *State) Get(v, key Value) Value { return s.get(v, key, noRegister) }

func (s *State) get(v, key Value, register int) Value {
	for range maxChain {
		t := v.Table()
		if t != nil {
			if found := s.RawGet(t, key); !found.IsNil() || t.meta == nil {
				return found
			}
		}
		var handler Value
		if meta := s.MetaOf(v); meta != nil && len(meta.hash.entries) > 0 {
			handler = meta.hash.get(indexEvent)
		}
		switch {
		case handler.IsNil() && t != nil:
			return Value{}
		case handler.IsNil():
			s.operandError("index", v, register)
		case handler.is(KindFunction):
			return s.Call(handler, v, key)
		}
		s.Meter.Step(10)
		v, register = handler, noRegister
	}
	s.fail("loop in gettable")
	return Value{}
}

// Set does target[key] = v, with metamethods.
func (s *State) Set(target, key, v Value) { s.set(target, entry{key, v}, noRegister) }

func (s *State) set(target Value, e entry, register int) {
	for range maxChain {
		handler := s.Metamethod(target, "__newindex")
		if t := target.Table(); t != nil {
			s.CheckWritable(t)
			s.checkKey(e.key)
			if handler.IsNil() || !s.RawGet(t, e.key).IsNil() {
				t.set(&s.Meter, e.key, e.value)
				return
			}
		}
		switch {
		case handler.IsNil():
			s.operandError("index", target, register)
		case handler.is(KindFunction):
			s.Call(handler, target, e.key, e.value)
			return
		}
		s.Meter.Step(10)
		target, register = handler, noRegister
	}
	s.fail("loop in settable")
}

// operand is a value, and the register that names it in an error.
type operand struct {
	Value
	register int
}

// eitherHandler returns the metamethod of a, or else that of b.
func (s *State) eitherHandler(a, b Value, event string) Value {
	if handler := s.Metamethod(a, event); !handler.IsNil() {
		return handler
	}
	return s.Metamethod(b, event)
}

func (s *State) arithmetic(op bytecode.Op, a, b operand) Value {
	x, firstOK := s.ToNumber(a.Value)
	y, secondOK := s.ToNumber(b.Value)
	result, event := s.calculate(op, x, y)
	if firstOK && secondOK {
		return Number(result)
	}
	handler := s.eitherHandler(a.Value, b.Value, event)
	if handler.IsNil() {
		if firstOK {
			a = b
		}
		s.operandError("perform arithmetic on", a.Value, a.register)
	}
	return s.Call(handler, a.Value, b.Value)
}

// calculate returns the result of an operator on numbers, and the name of its metamethod.
func (s *State) calculate(op bytecode.Op, x, y float64) (float64, string) {
	switch op {
	case bytecode.Add, bytecode.AddK:
		return x + y, "__add"
	case bytecode.Sub, bytecode.SubK:
		return x - y, "__sub"
	case bytecode.Mul, bytecode.MulK:
		return x * y, "__mul"
	case bytecode.Div, bytecode.DivK:
		return x / y, "__div"
	case bytecode.Mod, bytecode.ModK:
		return Mod(x, y), "__mod"
	case bytecode.Pow, bytecode.PowK:
		s.Meter.Step(50)
		return pow(x, y), "__pow"
	}
	return -x, "__unm"
}

func (s *State) lengthOf(v operand) Value {
	switch v.Kind() {
	case KindString:
		return Int(v.length())
	case KindTable:
		return Int(v.Table().Len())
	}
	handler := s.Metamethod(v.Value, "__len")
	if handler.IsNil() {
		s.operandError("get length of", v.Value, v.register)
	}
	return s.Call(handler, v.Value, Value{})
}

// RawEqual is the operator == without metamethods.
func (s *State) RawEqual(a, b Value) bool {
	switch {
	case a.isNumber():
		return b.isNumber() && a.float() == b.float()
	case a.is(KindString) && b.is(KindString) && a.length() == b.length():
		s.Meter.StepBytes(a.length())
		return a.text() == b.text()
	}
	return a == b
}

// commonHandler returns the metamethod for a comparison: both operands must be of one type, and have the same.
func (s *State) commonHandler(a, b Value, event string) Value {
	handler := s.Metamethod(a, event)
	if handler.IsNil() || a.Kind() != b.Kind() || !s.RawEqual(handler, s.Metamethod(b, event)) {
		return Value{}
	}
	return handler
}

func (s *State) equal(a, b Value) bool {
	if s.RawEqual(a, b) {
		return true
	}
	if a.is(KindString) {
		return false
	}
	handler := s.commonHandler(a, b, "__eq")
	return !handler.IsNil() && s.Call(handler, a, b).Truthy()
}

// Less is the operator <. Strings are compared byte by byte.
func (s *State) Less(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.float() < b.float()
	case a.is(KindString) && b.is(KindString):
		s.Meter.StepBytes(min(a.length(), b.length()))
		return a.text() < b.text()
	}
	handler := s.commonHandler(a, b, "__lt")
	if handler.IsNil() {
		s.compareError(a, b)
	}
	return s.Call(handler, a, b).Truthy()
}

func (s *State) lessOrEqual(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.float() <= b.float()
	case a.is(KindString) && b.is(KindString):
		return !s.Less(b, a)
	}
	if handler := s.commonHandler(a, b, "__le"); !handler.IsNil() {
		return s.Call(handler, a, b).Truthy()
	}
	handler := s.commonHandler(b, a, "__lt")
	if handler.IsNil() {
		s.compareError(a, b)
	}
	return !s.Call(handler, b, a).Truthy()
}

func (s *State) compareError(a, b Value) {
	if a.Kind() == b.Kind() {
		s.fail(fmt.Sprintf("attempt to compare two %s values", a.Kind()))
	}
	s.fail(fmt.Sprintf("attempt to compare %s with %s", a.Kind(), b.Kind()))
}

func joinable(v Value) bool { return v.isNumber() || v.is(KindString) }

// concat joins the registers first to last from right to left, and uses them for the intermediate results.
func (s *State) concat(first, last int) Value {
	th := s.thread
	base := int(th.frame().base)
	for last > first {
		r := th.stack[base:]
		start := last
		for joinable(r[last]) && start > first && joinable(r[start-1]) {
			start--
		}
		var joined Value
		if start < last {
			joined = s.join(r[start : last+1])
		} else {
			start--
			joined = s.concatByHandler(operand{r[start], start}, operand{r[last], last})
		}
		last = start
		th.stack[base+last] = joined
	}
	return th.stack[base+first]
}

func (s *State) concatByHandler(a, b operand) Value {
	handler := s.eitherHandler(a.Value, b.Value, "__concat")
	if handler.IsNil() {
		if joinable(a.Value) {
			a = b
		}
		s.operandError("concatenate", a.Value, a.register)
	}
	return s.Call(handler, a.Value, b.Value)
}

const (
	scratchSize  = 256
	numberLength = 24 // no number has a longer text
)

// join concatenates strings and numbers.
func (s *State) join(parts []Value) Value {
	size := 0
	for _, v := range parts {
		if v.isNumber() {
			size += numberLength
		} else {
			size += v.length()
		}
	}
	if size <= scratchSize {
		return s.StringFromBytes(appendAll(s.scratch, parts))
	}
	b := s.NewBuffer()
	b.Grow(size)
	b.bytes = appendAll(b.bytes, parts)
	return b.Value()
}

func appendAll(dst []byte, parts []Value) []byte {
	for _, v := range parts {
		if v.isNumber() {
			dst = AppendNumber(dst, v.float())
		} else {
			dst = append(dst, v.text()...)
		}
	}
	return dst
}
