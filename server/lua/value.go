package lua

import (
	"fmt"
	"hash/maphash"
	"math"
	"unsafe"
)

// Kind is the type of a Value.
type Kind uint8

// The types of Lua.
const (
	KindNil Kind = iota
	KindBool
	KindNumber
	KindString
	KindTable
	KindFunction
	KindUserdata
	KindThread
	kindCell // holds a variable that closures share; programs never see it
)

// String returns the name that the function type gives.
func (k Kind) String() string {
	return [...]string{"nil", "boolean", "number", "string", "table", "function", "userdata", "thread", "cell"}[k]
}

// Value is a Lua value. The zero Value is nil. Compare Values with State.RawEqual, not with ==.
//
//	kind      p            n
//	nil       nil          0
//	boolean   nil, &tags   kind<<60
//	number    &tags        the bits of the float64
//	string    its bytes    kind<<60 | hash<<32 | length; the hash is 0 until the string is used as a key
//	other     the object   kind<<60 | serial number
type Value struct {
	p unsafe.Pointer
	n uint64
}

const (
	kindShift = 60
	hashShift = 32
	hashMask  = 1<<(kindShift-hashShift) - 1

	// maxString is the length of the longest string. The Meter refuses a larger allocation.
	maxString = math.MaxInt32
)

// tags supplies addresses for the values that point to nothing.
//
//lint:global only the addresses are used; nothing is written
var tags struct{ number, yes, empty byte }

// hashSeed keeps programs from choosing keys that collide. No result depends on it.
var hashSeed = maphash.MakeSeed()

func pack(k Kind, p unsafe.Pointer, low uint32) Value {
	return Value{p, uint64(k)<<kindShift | uint64(low)}
}

// Nil returns nil.
func Nil() Value { return Value{} }

// Bool returns true or false.
func Bool(b bool) Value {
	if b {
		return pack(KindBool, unsafe.Pointer(&tags.yes), 0)
	}
	return pack(KindBool, nil, 0)
}

// Number returns a number.
func Number(f float64) Value { return Value{unsafe.Pointer(&tags.number), math.Float64bits(f)} }

// Int returns a number.
func Int(i int) Value { return Number(float64(i)) }

// Literal returns a string without copying or charging it. It is for constants, and for strings that the caller has charged.
// text must not be a small part of a larger allocation, because only its own length is counted.
func Literal(text string) Value {
	if text == "" {
		return pack(KindString, unsafe.Pointer(&tags.empty), 0)
	}
	return pack(KindString, unsafe.Pointer(unsafe.StringData(text)), uint32(len(text)))
}

// Kind returns the type of v.
func (v Value) Kind() Kind {
	if v.isNumber() {
		return KindNumber
	}
	return Kind(v.n >> kindShift)
}

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.p == nil && v.n == 0 }

// Truthy reports whether v is neither nil nor false.
func (v Value) Truthy() bool { return v.p != nil }

// Number returns v if it is a number. It converts nothing; see State.ToNumber.
func (v Value) Number() (float64, bool) {
	if !v.isNumber() {
		return 0, false
	}
	return v.float(), true
}

// Str returns v if it is a string. It converts nothing; see State.ToString.
func (v Value) Str() (string, bool) {
	if !v.is(KindString) {
		return "", false
	}
	return v.text(), true
}

// Table returns v if it is a table, and otherwise nil.
func (v Value) Table() *Table { return (*Table)(v.object(KindTable)) }

// Function returns v if it is a function, and otherwise nil.
func (v Value) Function() *Function { return (*Function)(v.object(KindFunction)) }

// Userdata returns v if it is a userdata, and otherwise nil.
func (v Value) Userdata() *Userdata { return (*Userdata)(v.object(KindUserdata)) }

// Thread returns v if it is a coroutine, and otherwise nil.
func (v Value) Thread() *Thread { return (*Thread)(v.object(KindThread)) }

// String returns what tostring returns for a value without a metatable.
func (v Value) String() string {
	switch k := v.Kind(); k {
	case KindNil:
		return "nil"
	case KindBool:
		if v.Truthy() {
			return "true"
		}
		return "false"
	case KindNumber:
		return string(AppendNumber(nil, v.float()))
	case KindString:
		return v.text()
	default:
		if uint32(v.n) == 0 {
			return k.String() + ": (nil)"
		}
		return fmt.Sprintf("%s: 0x%012x", k, uint32(v.n))
	}
}

func (v Value) isNumber() bool { return v.p == unsafe.Pointer(&tags.number) }
func (v Value) is(k Kind) bool { return Kind(v.n>>kindShift) == k && !v.isNumber() }
func (v Value) float() float64 { return math.Float64frombits(v.n) }
func (v Value) length() int    { return int(uint32(v.n)) }
func (v Value) text() string   { return unsafe.String((*byte)(v.p), v.length()) }
func (v Value) cell() *cell    { return (*cell)(v.p) }

func (v Value) object(k Kind) unsafe.Pointer {
	if !v.is(k) {
		return nil
	}
	return v.p
}

// hashed returns the string v with its hash.
func (v Value) hashed() Value {
	if v.n>>hashShift&hashMask == 0 {
		v.n |= max(maphash.String(hashSeed, v.text())&hashMask, 1) << hashShift
	}
	return v
}

// object is the header of everything that has an identity.
type object struct {
	serial uint32
	seen   uint32 // the last census that counted the object
}

// cell holds a local variable that is both captured by a closure and assigned to.
type cell struct {
	value Value
	seen  uint32
}

// Userdata is a value of the host.
type Userdata struct {
	object
	Data any
	Meta *Table
}

// Null returns the userdata that stands for a null pointer, as cjson.null does. Each call returns a different value.
func Null() Value { return new(Userdata).Value() }

// Value returns u as a Value.
func (u *Userdata) Value() Value { return pack(KindUserdata, unsafe.Pointer(u), u.serial) }
