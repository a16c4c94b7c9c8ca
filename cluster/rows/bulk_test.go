package rows

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// merge stores the rows of another node.
func (h *testHost) merge(in *object.KeyState) {
	var refs []object.ElementRef
	for _, e := range in.Elements {
		refs = append(refs, object.ElementRef{Sub: e.Sub})
	}
	w := Write{Scratch: new(Scratch)}
	k := h.load(w.Scratch, refs...)
	key := h.store.Key(k, 0, testKey)
	filler := key.Filler(in.Fill)
	_, err := k.Merge(in)
	if filler == nil {
		key.Put(w, nil)
	} else if err == nil {
		_, err = filler.Put(w, nil)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	h.applyBatch()
}

// A fill may arrive twice, and after later writes. It leaves the same rows as its elements do one by one, index and summaries included.
func TestFillMergesLikeItsElements(t *testing.T) {
	member := func(i int) []byte { return object.Ranked(fmt.Appendf(nil, "%04d", i)) }
	var b object.BulkBuilder
	for i := range 4 * object.PieceElements {
		b.Add(member(i), object.AppendScore(nil, float64(i)), 0)
	}
	stored := func(fills bool, packBytes int, deleted bool) []object.Write {
		h := newTestHost(t, false, Options{})
		h.store.opts.PackBytes = packBytes
		h.write(object.AppendScore(nil, -1), member(600), member(9999))
		h.clock++
		m, in := object.Mutation{MayFill: func() bool { return fills }}, object.KeyState{}
		m.Fill(0, b.Bulk())
		for i := range m.Changes {
			in.Apply(&m.Changes[i], object.Stamp{HLC: h.clock, Node: 2, Inc: 1})
		}
		in.Row.StripLocal()
		if deleted {
			h.write(nil)
		}
		h.write(object.AppendScore(nil, -2), member(1), member(700))
		h.write(nil, member(1200))
		h.merge(&in)
		h.merge(&in)
		return slices.DeleteFunc(h.rows, func(w object.Write) bool { return w.Row == nil })
	}
	for _, packBytes := range []int{1, 1024} {
		for _, deleted := range []bool{false, true} {
			if got, want := stored(true, packBytes, deleted), stored(false, packBytes, deleted); !reflect.DeepEqual(got, want) {
				t.Errorf("packs of %d bytes, deleted %v: %d rows differ from %d rows", packBytes, deleted, len(got), len(want))
			}
		}
	}
}

// RENAME of a large queue does not read the popped elements again.
func TestBulkJumpsOverDeletedElements(t *testing.T) {
	const popped, left = 2000, 9
	for _, standalone := range []bool{true, false} {
		c := numbered{newTestHost(t, standalone, Options{MinGap: DefaultMinGap}), object.SubListElement}
		for n := range left {
			c.write(make([]byte, 1<<20), c.sub(popped+n))
		}
		for n := range popped {
			c.add(n)
		}
		for n := range popped {
			c.load(new(Scratch), object.ElementRef{Run: &object.Run{From: []byte{c.kind}, To: []byte{c.kind + 1}, Most: 1}})
			c.remove(n)
		}
		c.cost = 0
		k := c.load(new(Scratch), object.ElementRef{Long: true, Bulk: true})
		if got := object.Encoded(k).Size().Elements; got != left || c.cost > 4*DefaultMinGap {
			t.Errorf("standalone %t: %d elements, want %d; passed %d rows", standalone, got, left, c.cost)
		}
	}
}
