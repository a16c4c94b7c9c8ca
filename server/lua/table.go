package lua

import (
	"math"
	"unsafe"
)

// Table is a Lua table. The methods that may allocate, or whose cost depends on a key, are on State.
//
// Invariant: the last element of array is not nil, and hash has none of the keys 1 to len(array)+1. So len(array) is a border.
type Table struct {
	object
	array    []Value // the keys from 1 on; it may have holes
	hash     hashPart
	meta     *Table
	readOnly bool
	numbers  bool // hash may have keys that are numbers
}

// An array of this length or more moves to the hash part when it must grow although it is mostly holes, as a queue is.
const minSparse = 1024

// NewTable returns a table with room for a sequence of the given length, and for the given number of other keys.
func (s *State) NewTable(length, fields int) *Table {
	if uint(length) > maxString || uint(fields) > maxString {
		s.Meter.Stop(ErrMemory)
	}
	s.Meter.Charge(tableSize + length*valueSize)
	t := &Table{object: s.newObject()}
	if length > 0 {
		t.array = make([]Value, 0, length)
	}
	if fields > 0 {
		t.hash.resize(&s.Meter, fields)
	}
	return t
}

// Value returns t as a Value.
func (t *Table) Value() Value { return pack(KindTable, unsafe.Pointer(t), t.serial) }

// Len is the operator #. It takes constant time. Holes inside a sequence do not shorten it: #{1, nil, 3} is 3.
func (t *Table) Len() int { return len(t.array) }

// Sequence returns the values of the keys 1 to Len, with nil for a hole. The caller must not change the slice, which is valid until t changes.
func (t *Table) Sequence() []Value { return t.array }

// At returns t[i] without metamethods.
func (t *Table) At(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	if !t.numbers {
		return Value{}
	}
	return t.hash.get(Int(i))
}

// Field returns t[name] without metamethods. It is not metered: name must be short.
func (t *Table) Field(name string) Value {
	if len(t.hash.entries) == 0 {
		return Value{}
	}
	return t.hash.get(Literal(name).hashed())
}

// SetReadOnly makes the State refuse or accept changes of t.
func (t *Table) SetReadOnly(readOnly bool) { t.readOnly = readOnly }

// position returns the index that key would have in array. It is negative if key is no positive whole number.
func position(key Value) int {
	if f := key.float(); key.isNumber() && float64(int32(f)) == f {
		return int(int32(f)) - 1
	}
	return -1
}

// RawGet returns t[key] without metamethods.
func (s *State) RawGet(t *Table, key Value) Value {
	if i := position(key); uint(i) < uint(len(t.array)) {
		return t.array[i]
	}
	if len(t.hash.entries) == 0 || key.IsNil() {
		return Value{}
	}
	return t.hash.get(s.Meter.key(key))
}

// CheckWritable raises an error if t is read-only.
func (s *State) CheckWritable(t *Table) {
	if t.readOnly {
		s.fail("Attempt to modify a readonly table")
	}
}

// SetMeta sets the metatable of t; meta may be nil. It raises an error if t is read-only.
func (s *State) SetMeta(t, meta *Table) {
	s.CheckWritable(t)
	t.meta = meta
}

// RawSet does t[key] = v without metamethods. It raises an error if t is read-only, or if key is nil or NaN.
func (s *State) RawSet(t *Table, key, v Value) {
	s.CheckWritable(t)
	s.checkKey(key)
	t.set(&s.Meter, key, v)
}

// SetAt is RawSet for the key i.
func (s *State) SetAt(t *Table, i int, v Value) { s.RawSet(t, Int(i), v) }

// SetField is RawSet for the key name, which is a constant.
func (s *State) SetField(t *Table, name string, v Value) { s.RawSet(t, Literal(name), v) }

// SetList assigns values to the keys from first on, as a table constructor does: a nil among them becomes a hole in the sequence.
func (s *State) SetList(t *Table, first int, values []Value) {
	s.CheckWritable(t)
	t.setList(&s.Meter, first-1, values)
}

func (s *State) checkKey(key Value) {
	switch {
	case key.IsNil():
		s.fail("table index is nil")
	case key.isNumber() && math.IsNaN(key.float()):
		s.fail("table index is NaN")
	}
}

func (t *Table) set(m *Meter, key, v Value) {
	i := position(key)
	if i == len(t.array) && i == cap(t.array) && i >= minSparse && !v.IsNil() {
		t.spillIfSparse(m)
	}
	switch {
	case i < 0 || i > len(t.array):
		t.numbers = t.numbers || key.isNumber()
		t.hash.set(m, m.key(key), v)
	case i < len(t.array):
		t.array[i] = v
		t.trim()
	case !v.IsNil():
		t.reserve(m, i+1)
		t.array = append(t.array, v)
		t.absorb(m)
	}
}

func (t *Table) setList(m *Meter, start int, values []Value) {
	end := start + len(values)
	m.Step(len(values) + max(start-len(t.array), 0))
	if end > len(t.array) {
		t.reserve(m, end)
		old := len(t.array)
		t.array = t.array[:end]
		for i := old; t.numbers && i < end; i++ {
			t.array[i] = t.hash.take(Int(i + 1))
		}
	}
	copy(t.array[start:], values)
	t.absorb(m)
	t.trim()
}

func (t *Table) reserve(m *Meter, length int) {
	if length <= cap(t.array) {
		return
	}
	capacity := max(2*cap(t.array), length, 4)
	m.Charge((capacity - cap(t.array)) * valueSize)
	t.array = append(make([]Value, 0, capacity), t.array...)
}

// trim drops the holes at the end of array.
func (t *Table) trim() {
	n := len(t.array)
	for n > 0 && t.array[n-1].IsNil() {
		n--
	}
	t.array = t.array[:n]
}

// absorb moves the keys that continue array out of hash.
func (t *Table) absorb(m *Meter) {
	for t.numbers {
		m.Step(4)
		key := Int(len(t.array) + 1)
		if !t.hash.get(key).IsNil() {
			t.reserve(m, len(t.array)+1) // first, so that a census still finds the value
		}
		v := t.hash.take(key)
		if v.IsNil() {
			return
		}
		t.array = append(t.array, v)
	}
}

// spillIfSparse moves everything behind the first hole to hash, if array is mostly holes.
func (t *Table) spillIfSparse(m *Meter) {
	m.Step(len(t.array))
	used, firstHole := 0, -1
	for i, v := range t.array {
		switch {
		case !v.IsNil():
			used++
		case firstHole < 0:
			firstHole = i
		}
	}
	if used > len(t.array)/4 {
		return
	}
	t.numbers = true
	for i := firstHole; i < len(t.array); i++ {
		t.hash.set(m, Int(i+1), t.array[i])
	}
	t.array = append([]Value(nil), t.array[:firstHole]...)
}

// Next returns the key that follows key in t, and its value. The first key follows nil, and nil follows the last key.
func (s *State) Next(t *Table, key Value) (Value, Value) {
	e, _ := t.from(&s.Meter, s.after(t, key))
	return e.key, e.value
}

// A cursor is a place in a traversal: i >= 0 stands for array[i], and i < 0 for hash.entries[^i].
type cursor int

// after returns the place that follows key.
func (s *State) after(t *Table, key Value) cursor {
	if key.IsNil() {
		return 0
	}
	i := position(key)
	if uint(i) < uint(len(t.array)) {
		return cursor(i + 1)
	}
	if found := t.hash.find(s.Meter.key(key)); found >= 0 {
		return ^cursor(found + 1)
	}
	if uint(i) >= uint(cap(t.array)) { // otherwise the traversal has deleted the end of array
		s.Raise(Literal("invalid key to 'next'"))
	}
	return ^cursor(0)
}

// from returns the first entry at or behind a place, and where it is. At the end of t the entry is empty.
func (t *Table) from(m *Meter, at cursor) (entry, cursor) {
	if at >= 0 {
		for i := int(at); i < len(t.array); i++ {
			m.Step(1)
			if v := t.array[i]; !v.IsNil() {
				return entry{Int(i + 1), v}, cursor(i)
			}
		}
		at = ^cursor(0)
	}
	for i := int(^at); i < len(t.hash.entries); i++ {
		m.Step(1)
		if e := t.hash.entries[i]; !e.value.IsNil() {
			return e, ^cursor(i)
		}
	}
	return entry{}, 0
}

// Each calls visit for every key of t, in the order of Next, until visit returns false. visit must not add keys to t.
func (s *State) Each(t *Table, visit func(key, v Value) bool) {
	for at := cursor(0); ; {
		e, found := t.from(&s.Meter, at)
		if e.key.IsNil() || !visit(e.key, e.value) {
			return
		}
		at = found.next()
	}
}

func (c cursor) next() cursor {
	if c < 0 {
		return c - 1
	}
	return c + 1
}
