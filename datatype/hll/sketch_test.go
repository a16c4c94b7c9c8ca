package hll

import (
	"bytes"
	"strconv"
	"testing"
)

func sketchOf(n int) *Sketch {
	s := new(Sketch)
	for i := range n {
		s.Add([]byte(strconv.Itoa(i)))
	}
	return s
}

// Any string is refused, or survives encoding. Both ways to add an element agree.
func FuzzValue(f *testing.F) {
	for _, n := range []int{0, 3, 1000, 5000} {
		b := sketchOf(n).Bytes()
		f.Add(b, []byte("element"))
		f.Add(b[:len(b)-1], []byte{})
		f.Add(append(b, 0x83), []byte{})
	}
	f.Fuzz(func(t *testing.T, b, element []byte) {
		var s, again Sketch
		v, ok := Parse(b)
		if !ok || s.Merge(v) != nil {
			return
		}
		s.Count()
		before := bytes.Clone(b)
		changed := s.Add(element)
		encoded := s.Bytes()
		if w, ok := Parse(encoded); !ok || again.Merge(w) != nil || again.ranks != s.ranks || len(encoded) > DenseLen {
			t.Fatalf("%x does not decode to its registers", encoded)
		}
		if !v.Dense() {
			return
		}
		if direct := v.AddDense([][]byte{element}); changed != (direct != nil) || changed && !bytes.Equal(direct, encoded) {
			t.Fatal("AddDense differs from Add")
		}
		if !bytes.Equal(b, before) {
			t.Fatal("AddDense has changed its input")
		}
	})
}

func TestHighRankMakesDense(t *testing.T) {
	for rank, dense := range map[uint8]bool{32: false, 33: true} {
		var s, again Sketch
		s.ranks[7] = rank
		if v, ok := Parse(s.Bytes()); !ok || v.Dense() != dense || again.Merge(v) != nil || again.ranks != s.ranks {
			t.Errorf("rank %d is not kept, or dense is not %v", rank, dense)
		}
	}
}

func BenchmarkCount(b *testing.B) {
	v, _ := Parse(sketchOf(100_000).Bytes())
	for b.Loop() {
		var s Sketch
		_ = s.Merge(v)
		s.Count()
	}
}
