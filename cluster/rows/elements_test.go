package rows

import (
	"testing"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// In a cluster the rows of a deleted key stay on the disk. A whole load leaves them out, unless their kind has index rows.
func TestWholeLoadSkipsClearedRows(t *testing.T) {
	value := object.AppendScore(nil, 1)
	for kind, want := range map[byte]string{
		object.SubHashField: "cd", object.SubSetMember: "cd", object.SubListElement: "cd", object.SubZSetMember: "abcd",
	} {
		h := newTestHost(t, false, Options{MinGap: DefaultMinGap, Elements: elementcache.New(1 << 20)})
		h.write(value, []byte{kind, 'a'}, []byte{kind, 'b'})
		h.write(nil)
		h.write(value, []byte{kind, 'c'}, []byte{kind, 'd'})
		h.write(nil, []byte{kind, 'd'}) // a tombstone above the clear is still loaded
		got := ""
		for _, e := range h.load(new(Scratch), object.ElementRef{}).Elements {
			got += string(e.Sub[1:])
		}
		if got != want {
			t.Errorf("kind %d: loaded %q, want %q", kind, got, want)
		}
	}
}

// A collection of a cluster has sums of its tombstones, which a packed row must not have. A standalone node packs a collection that it replaces.
func TestReplacedCollectionDecodes(t *testing.T) {
	h := newTestHost(t, false, Options{MinGap: DefaultMinGap, Elements: elementcache.New(1 << 20)})
	h.write([]byte("v"), object.Field([]byte("a")), object.Field([]byte("b")))
	h.write(nil, object.Field([]byte("b")))
	h.standalone, h.store.opts.PackBytes = true, object.PackMax
	h.clock++
	var m object.Mutation
	m.Delete(0)
	m.SetElement(0, object.Field([]byte("c")), []byte("v"))
	w := Write{Scratch: new(Scratch)}
	k := h.load(w.Scratch, object.ElementRef{Sub: object.Field([]byte("c"))})
	if k.Row.Dead == nil {
		t.Fatal("the collection has no sums of tombstones")
	}
	k.Apply(&m.Changes[0], object.Stamp{HLC: h.clock, Node: 1})
	h.clock++
	h.commit(w, k, &object.Mutation{Changes: m.Changes[1:]})
	if k = h.load(new(Scratch), object.ElementRef{}); k.Row.Packed == nil || k.Count(object.SubHashField) != 1 {
		t.Errorf("stored as %+v", k.Row)
	}
}

func TestLongCollectionIsDroppedUnread(t *testing.T) {
	h := newTestHost(t, true, Options{MinGap: DefaultMinGap})
	for i := range fewElements + 1 {
		h.write([]byte("v"), []byte{object.SubHashField, byte(i >> 8), byte(i)})
	}
	h.cost = 0
	h.write(nil)
	if h.cost != 0 || len(h.rows) != 1 || h.rows[0].Row != nil {
		t.Errorf("%d rows were read, and %d rows or traces are left", h.cost, len(h.rows))
	}
}

// A cluster may shrink to one node and grow again. The digests of the new replicas must then agree with those of that node.
func TestStandaloneKeepsWindowsOfTombstones(t *testing.T) {
	a, b := []byte{object.SubHashField, 'a'}, []byte{object.SubHashField, 'b'}
	h := newTestHost(t, false, Options{})
	h.write([]byte("value"), a, b)
	h.write(nil, a)
	if dead := h.load(new(Scratch)).Row.Dead; len(dead) != 1 {
		t.Fatalf("after the deletion, the windows are %v", dead)
	}
	h.standalone = true
	h.write([]byte("value"), a)
	if dead := h.load(new(Scratch)).Row.Dead; len(dead) != 0 {
		t.Errorf("the key has no tombstone, and the windows are %v", dead)
	}
}
