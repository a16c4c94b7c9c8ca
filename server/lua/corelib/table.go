package corelib

import (
	"unsafe"

	"github.com/rondokv/rondo/server/lua"
)

const (
	// lookupSteps is the cost of reading or writing an element that may be in the hash part.
	lookupSteps = 4

	valueSize = int(unsafe.Sizeof(lua.Value{}))
)

func openTable(s *lua.State) {
	s.NewLibrary("table", []lua.Func{
		{Name: "concat", Fn: concat},
		{Name: "foreach", Fn: forEach},
		{Name: "foreachi", Fn: forEachIndex},
		{Name: "getn", Fn: getN},
		{Name: "insert", Fn: insert},
		{Name: "maxn", Fn: maxN},
		{Name: "remove", Fn: remove},
		{Name: "setn", Fn: setN},
		{Name: "sort", Fn: sortTable},
	})
}

func concat(s *lua.State) int {
	separator, t := s.OptString(2, ""), s.CheckTable(1)
	first, last := s.OptInt32(3, 1), s.OptInt32(4, t.Len())
	// With the size of the strings known, the Buffer grows only for numbers.
	size := 0
	for i := first; i <= last; i++ {
		s.Meter.Step(2 * lookupSteps)
		v := t.At(i)
		text, ok := v.Str()
		if !ok && v.Kind() != lua.KindNumber {
			s.Errorf("invalid value (%s) at index %d in table for 'concat'", v.Kind(), i)
		}
		size += len(text)
	}
	b := s.NewBuffer()
	b.Grow(size + max(last-first, 0)*len(separator))
	for i := first; i <= last; i++ {
		s.Meter.Step(lookupSteps)
		if i > first {
			b.Add(separator)
		}
		addText(&b, t.At(i))
	}
	return s.Return(b.Value())
}

func forEach(s *lua.State) int {
	t, visit := s.CheckTable(1), s.CheckFunction(2)
	for key, v := s.Next(t, lua.Nil()); !key.IsNil(); key, v = s.Next(t, key) {
		s.Push(key)
		if result := s.Call(visit, key, v); !result.IsNil() {
			return s.Return(result)
		}
		s.Pop(1)
	}
	return 0
}

func forEachIndex(s *lua.State) int {
	t, visit := s.CheckTable(1), s.CheckFunction(2)
	for i := range t.Len() {
		if result := s.Call(visit, lua.Int(i+1), t.At(i+1)); !result.IsNil() {
			return s.Return(result)
		}
	}
	return 0
}

func getN(s *lua.State) int { return s.Return(lua.Int(s.CheckTable(1).Len())) }

func setN(s *lua.State) int {
	s.CheckTable(1)
	s.Errorf("'setn' is obsolete")
	return 0
}

func maxN(s *lua.State) int {
	highest := 0.0
	s.Each(s.CheckTable(1), func(key, _ lua.Value) bool {
		if f, ok := key.Number(); ok && f > highest {
			highest = f
		}
		return true
	})
	return s.Return(lua.Number(highest))
}

func insert(s *lua.State) int {
	t := s.CheckTable(1)
	switch s.NArgs() {
	case 2:
		s.SetAt(t, t.Len()+1, s.Arg(2))
	case 3:
		position := s.CheckInt32(2)
		if first := max(position, 1); first <= t.Len() {
			s.SetList(t, first+1, t.Sequence()[first-1:])
		}
		for i := 0; i >= position; i-- {
			s.Meter.Step(2 * lookupSteps)
			s.SetAt(t, i+1, t.At(i))
		}
		s.SetAt(t, position, s.Arg(3))
	default:
		s.Errorf("wrong number of arguments to 'insert'")
	}
	return 0
}

func remove(s *lua.State) int {
	t := s.CheckTable(1)
	last := t.Len()
	position := s.OptInt32(2, last)
	if position < 1 || position > last {
		return 0
	}
	s.Push(t.At(position))
	if position < last {
		s.SetList(t, position, t.Sequence()[position:])
	}
	s.SetAt(t, last, lua.Nil())
	return 1
}

// sortTable sorts positions in a private copy of the sequence, so nothing that the order function does can lose or double an element.
func sortTable(s *lua.State) int {
	t, order := s.CheckTable(1), s.Arg(2)
	if !order.IsNil() {
		s.CheckFunction(2)
	}
	n := t.Len()
	if n < 2 {
		return 0
	}
	s.CheckWritable(t)
	private := s.NewTable(0, 0)
	s.Push(private.Value())
	s.SetList(private, 1, t.Sequence())
	values := private.Sequence()
	s.Meter.Release(n * valueSize) // the Meter finds the copy on the stack

	s.Meter.Charge(4 * (n + n/2))
	positions := make([]int32, n+n/2)
	for i := range n {
		positions[i] = int32(i)
	}
	mergeSort(positions[:n], positions[n:], func(i, j int32) bool {
		s.Meter.Step(lookupSteps)
		if order.IsNil() {
			return s.Less(values[i], values[j])
		}
		return s.Call(order, values[i], values[j]).Truthy()
	})
	for i, from := range positions[:n] {
		s.Meter.Step(lookupSteps)
		s.SetAt(t, i+1, values[from])
	}
	return 0
}

// mergeSort sorts items stably, with a spare slice of half their length. Whatever less answers, the result is a permutation.
func mergeSort(items, spare []int32, less func(a, b int32) bool) {
	if len(items) < 2 {
		return
	}
	middle := len(items) / 2
	mergeSort(items[:middle], spare, less)
	mergeSort(items[middle:], spare, less)
	// Sorted input is common. For short runs the test would cost more comparisons than it saves.
	if len(items) > 8 && !less(items[middle], items[middle-1]) {
		return
	}
	left, right, out := spare[:copy(spare, items[:middle])], items[middle:], 0
	for ; len(left) > 0 && len(right) > 0; out++ {
		if less(right[0], left[0]) {
			items[out], right = right[0], right[1:]
		} else {
			items[out], left = left[0], left[1:]
		}
	}
	copy(items[out:], left)
}
