package cmsgpack

import (
	"math"

	"github.com/rondokv/rondo/server/lua"
)

const (
	// maxUnpackDepth is how many levels of arrays and maps are unpacked.
	maxUnpackDepth = 3999
	// levelBytes is the Go stack that one level takes, including the spare half of a stack that has just doubled.
	levelBytes = 512
)

type decoder struct {
	s       *lua.State
	rest    string
	deepest int // the levels whose Go stack is charged

	// credit is how many more values the headers of arrays and maps can truthfully announce. Every value takes a byte or more.
	credit uint64
}

func newDecoder(s *lua.State, input string) decoder {
	return decoder{s: s, rest: input, credit: uint64(len(input))}
}

// push unpacks up to limit values onto the stack, and returns their number.
func (d *decoder) push(limit int) int {
	n := 0
	for ; n < limit && d.rest != ""; n++ {
		if n == maxResults {
			d.s.Errorf(tooManyResults)
		}
		d.s.Push(d.value(0))
	}
	return n
}

func (d *decoder) take(n uint64) string {
	if n > uint64(len(d.rest)) {
		d.s.Errorf("Missing bytes in input.")
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken
}

// unsigned reads a big-endian number of size bytes.
func (d *decoder) unsigned(size uint64) (n uint64) {
	for _, c := range []byte(d.take(size)) {
		n = n<<8 | uint64(c)
	}
	return n
}

// value unpacks a value that is inside depth tables.
func (d *decoder) value(depth int) lua.Value {
	d.s.Meter.Step(valueSteps)
	code := d.take(1)[0]
	switch {
	case code < fixMap || code >= negFixInt:
		return lua.Int(int(int8(code)))
	case code < fixArray:
		return d.pairs(uint64(code-fixMap), depth+1)
	case code < fixStr:
		return d.array(uint64(code-fixArray), depth+1)
	case code < codeNil:
		return d.s.CopyString(d.take(uint64(code - fixStr)))
	}
	switch code {
	case codeNil:
		return lua.Nil()
	case codeFalse, codeTrue:
		return lua.Bool(code == codeTrue)
	case codeF32:
		return lua.Number(float64(math.Float32frombits(uint32(d.unsigned(4)))))
	case codeF64:
		return lua.Number(math.Float64frombits(d.unsigned(8)))
	case codeU8, codeU8 + 1, codeU8 + 2, codeU8 + 3:
		return lua.Number(float64(int64(d.unsigned(1 << (code - codeU8)))))
	case codeI8, codeI8 + 1, codeI8 + 2, codeI8 + 3:
		size := uint64(1) << (code - codeI8)
		unused := 64 - 8*size
		return lua.Number(float64(int64(d.unsigned(size)<<unused) >> unused))
	case codeStr8, codeStr8 + 1, codeStr8 + 2:
		return d.s.CopyString(d.take(d.unsigned(1 << (code - codeStr8))))
	case codeArr16, codeArr16 + 1:
		return d.array(d.unsigned(2<<(code-codeArr16)), depth+1)
	case codeMap16, codeMap16 + 1:
		return d.pairs(d.unsigned(2<<(code-codeMap16)), depth+1)
	}
	d.s.Errorf("Bad data format in input.")
	return lua.Nil()
}

// descend charges the Go stack for a table at the given depth, or raises the error tooDeep.
func (d *decoder) descend(depth int, tooDeep string) {
	if depth > maxUnpackDepth {
		d.s.Errorf("%s", tooDeep)
	}
	if depth > d.deepest {
		d.deepest = depth
		d.s.Meter.Charge(levelBytes)
	}
}

// believe returns the number of values that a header announces, or 0 if the input is too short for them.
// Unpacking goes on even then, because the input may have another fault before its end.
func (d *decoder) believe(announced uint64) int {
	if announced > d.credit {
		return 0
	}
	d.credit -= announced
	return int(announced)
}

func (d *decoder) array(n uint64, depth int) lua.Value {
	d.descend(depth, "stack overflow (in function mp_decode_to_lua_array)")
	t := d.s.NewTable(d.believe(n), 0)
	for i := range n {
		d.s.SetAt(t, int(i+1), d.value(depth))
	}
	return t.Value()
}

func (d *decoder) pairs(n uint64, depth int) lua.Value {
	d.descend(depth, tooManyResults)
	t := d.s.NewTable(0, d.believe(2*n)/2)
	for range n {
		key := d.value(depth)
		d.s.RawSet(t, key, d.value(depth))
	}
	return t.Value()
}
