package lua

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// tableModel is the dumb twin of a Table.
type tableModel map[string]int

func randomKey(r *rand.Rand, spread int) Value {
	switch n := r.IntN(spread); r.IntN(8) {
	case 0:
		return Literal(fmt.Sprint("k", n))
	case 1:
		return Number(float64(n)/2 - 3)
	case 2:
		return Bool(n%2 == 0)
	default:
		return Int(n + 1)
	}
}

func (m tableModel) check(t *testing.T, s *State, table *Table) {
	t.Helper()
	visited := 0
	for k, v := s.Next(table, Nil()); !k.IsNil(); k, v = s.Next(table, k) {
		if want := m[k.String()]; v != Int(want) || s.RawGet(table, k) != v {
			t.Fatalf("key %v: next gives %v and a lookup %v, want %d", k, v, s.RawGet(table, k), want)
		}
		if visited++; visited > len(m) {
			break
		}
	}
	if visited != len(m) {
		t.Fatalf("next visits %d keys, want %d", visited, len(m))
	}
	if n := table.Len(); n > 0 && m[fmt.Sprint(n)] == 0 || m[fmt.Sprint(n+1)] != 0 {
		t.Fatalf("the length %d is no border", n)
	}
}

func TestTableAgainstMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	s := NewState()
	for range testseed.Sample(500) {
		table, model, spread := s.NewTable(r.IntN(5), r.IntN(5)), tableModel{}, 1+r.IntN(60)
		write := func(key Value, n int) Value {
			if r.IntN(3) == 0 {
				delete(model, key.String())
				return Nil()
			}
			model[key.String()] = n
			return Int(n)
		}
		for n := 1; n < 150; n++ {
			if r.IntN(30) == 0 {
				first := 1 + r.IntN(spread)
				s.SetList(table, first, []Value{write(Int(first), n), write(Int(first+1), n)})
			} else {
				key := randomKey(r, spread)
				s.RawSet(table, key, write(key, n))
			}
			model.check(t, s, table)
		}
		// A traversal may delete the keys that it visits.
		for k, _ := s.Next(table, Nil()); !k.IsNil(); k, _ = s.Next(table, k) {
			s.RawSet(table, k, Nil())
			delete(model, k.String())
		}
		if len(model) != 0 {
			t.Fatalf("a traversal that deletes has missed %v", model)
		}
		model.check(t, s, table)
	}
}

func TestOrderOfNext(t *testing.T) {
	s := NewState()
	table := s.NewTable(0, 0)
	for _, k := range []Value{Literal("z"), Int(2), Int(7), Bool(true), Literal("a"), Int(1)} {
		s.RawSet(table, k, Int(1))
	}
	var got []string
	s.Each(table, func(k, _ Value) bool {
		got = append(got, k.String())
		return true
	})
	if want := []string{"1", "2", "z", "7", "true", "a"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBothZerosAreOneKey(t *testing.T) {
	s := NewState()
	table := s.NewTable(0, 0)
	s.RawSet(table, Number(math.Copysign(0, -1)), Int(5))
	if got := s.RawGet(table, Int(0)); got != Int(5) {
		t.Errorf("t[0] = %v after t[-0] = 5", got)
	}
}

func TestQueueDoesNotKeepItsPast(t *testing.T) {
	s := NewState()
	table := s.NewTable(0, 0)
	for i := 1; i <= 100_000; i++ {
		s.SetAt(table, i, Int(i))
		if i > 10 {
			s.SetAt(table, i-10, Nil())
		}
	}
	if size := cap(table.array)*valueSize + table.hash.size(); size > 4096 || table.At(99_991) != Int(99_991) {
		t.Errorf("a queue of 10 takes %d bytes, and its head is %v", size, table.At(99_991))
	}
}
