package cmsgpack

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/server/lua"
)

// maxPackDepth is how many levels of tables are packed. It is so low that their Go stack need not be charged.
const maxPackDepth = 16

type encoder struct {
	s   *lua.State
	out lua.Buffer
}

// value packs v, which is inside depth tables.
func (e *encoder) value(v lua.Value, depth int) {
	e.s.Meter.Step(valueSteps)
	switch kind := v.Kind(); {
	case kind == lua.KindString:
		text, _ := v.Str()
		e.text(text)
	case kind == lua.KindNumber:
		f, _ := v.Number()
		e.number(f)
	case kind == lua.KindTable && depth < maxPackDepth:
		e.table(v.Table(), depth+1)
	case kind == lua.KindBool && v.Truthy():
		e.out.AddByte(codeTrue)
	case kind == lua.KindBool:
		e.out.AddByte(codeFalse)
	default:
		e.out.AddByte(codeNil)
	}
}

// put writes code, and then the lowest size bytes of n in big-endian order.
func (e *encoder) put(code byte, n uint64, size int) {
	b := e.out.Extend(1 + size)
	b[0] = code
	for i := size; i > 0; i-- {
		b[i] = byte(n)
		n >>= 8
	}
}

// width returns the smallest w for which n fits into 1<<w bytes.
func width(n uint64) byte {
	switch {
	case n <= math.MaxUint8:
		return 0
	case n <= math.MaxUint16:
		return 1
	case n <= math.MaxUint32:
		return 2
	}
	return 3
}

func (e *encoder) number(f float64) {
	switch i := lua.Truncate(f); {
	case float64(i) != f && float64(float32(f)) == f:
		e.put(codeF32, uint64(math.Float32bits(float32(f))), 4)
	case float64(i) != f:
		e.put(codeF64, math.Float64bits(f), 8)
	case i >= -32 && i <= math.MaxInt8:
		e.out.AddByte(byte(i))
	case i > 0:
		w := width(uint64(i))
		e.put(codeU8+w, uint64(i), 1<<w)
	default:
		w := width(uint64(^i) << 1) // one more bit for the sign
		e.put(codeI8+w, uint64(i), 1<<w)
	}
}

func (e *encoder) text(text string) {
	if n := uint64(len(text)); n < 32 {
		e.out.AddByte(fixStr + byte(n))
	} else {
		w := width(n)
		e.put(codeStr8+w, n, 1<<w)
	}
	e.out.Add(text) // the Buffer counts the steps as it grows
}

func (e *encoder) table(t *lua.Table, depth int) {
	keys := 0
	e.s.Each(t, func(_, _ lua.Value) bool {
		keys++
		return true
	})
	if elements := t.Sequence(); keys == len(elements) && !slices.ContainsFunc(elements, lua.Value.IsNil) {
		e.header(fixArray, codeArr16, keys)
		for _, v := range elements {
			e.value(v, depth)
		}
		return
	}
	e.header(fixMap, codeMap16, keys)
	e.s.Each(t, func(key, v lua.Value) bool {
		e.value(key, depth)
		e.value(v, depth)
		return true
	})
}

// header begins an array or a map of n entries.
func (e *encoder) header(fix, code16 byte, n int) {
	switch {
	case n < 16:
		e.out.AddByte(fix + byte(n))
	case n <= math.MaxUint16:
		e.put(code16, uint64(n), 2)
	default:
		e.put(code16+1, uint64(n), 4)
	}
}
