package object

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A key whose elements are packed shows what one with a row for each shows, through any writes, clears and restarts. A plain map says
// what that is.
func TestPackHoldsWhatRowsHold(t *testing.T) {
	secret := &Secret{K0: 1, K1: 2}
	rapid.Check(t, func(t *rapid.T) {
		most := rapid.SampledFrom([]int{60, 200, PackMax}).Draw(t, "most")
		twin := map[string]ElementRow{}
		k := KeyState{Secret: secret}
		for i := range rapid.IntRange(1, 40).Draw(t, "steps") {
			s := Stamp{HLC: HLCOf(int64(10 + i)), Node: NodeID(rapid.IntRange(1, 2).Draw(t, "node")), Inc: 7}
			sub := Field([]byte{byte('a' + rapid.IntRange(0, 8).Draw(t, "field"))})
			load(&k, sub, s)
			var m Mutation
			switch rapid.IntRange(0, 9).Draw(t, "what") {
			case 0:
				m.Delete(0)
				clear(twin)
			case 1, 2:
				m.DropElement(0, sub)
				twin[string(sub)] = ElementRow{Stamp: s, Tombstone: true}
			default:
				v := bytes.Repeat([]byte{'v'}, rapid.IntRange(0, 30).Draw(t, "length"))
				m.SetElement(0, sub, v)
				twin[string(sub)] = ElementRow{Stamp: s, Value: v}
			}
			k.Apply(&m.Changes[0], s)
			if !k.Row.HasElements {
				continue
			}
			if !k.Pack(most, new([]byte)) {
				if most > 2*len(twin)*(30+packedOverhead+16) {
					t.Fatalf("%d elements do not fit in %d bytes", len(twin), most)
				}
				return // they get rows: the partition's core does the rest
			}
			if len(k.Row.Packed) > 2*most { // there are no more than packFew fields
				t.Fatalf("%d bytes, more than %d", len(k.Row.Packed), 2*most)
			}
			row := k.Row.AppendRow(nil)
			if len(row) != k.Row.EncodedLen() {
				t.Fatalf("%d bytes, not %d", len(row), k.Row.EncodedLen())
			}
			k = KeyState{Secret: secret}
			if err := k.Row.DecodeRow(row); err != nil {
				t.Fatal(err)
			}
			same(t, k.Row.Packed, twin)
		}
	})
}

// Few elements may take twice as many bytes as many.
func TestPackOfFew(t *testing.T) {
	for _, tc := range []struct{ fields, length, want int }{
		{10, 100, 10}, {packFew, 90, packFew}, {10, 220, 8}, {100, 10, 40}, {packFew + 1, 80, packFew},
	} {
		k, packed := KeyState{Secret: &Secret{K0: 1, K1: 2}}, 0
		for i := range tc.fields {
			s := Stamp{HLC: HLCOf(int64(10 + i)), Node: 1, Inc: 7}
			var m Mutation
			k.Elements = nil
			k.Look(s.HLC)
			m.SetElement(0, Field(fmt.Appendf(nil, "f%02d", i)), bytes.Repeat([]byte{'v'}, tc.length))
			k.Apply(&m.Changes[0], s)
			if !k.Pack(PackMax, new([]byte)) {
				break
			}
			packed++
		}
		if packed != tc.want {
			t.Errorf("%d of %d fields of %d bytes are packed, want %d", packed, tc.fields, tc.length, tc.want)
		}
	}
}

// load puts an element into the view, as an operation that names it does.
func load(k *KeyState, sub []byte, s Stamp) {
	if e, ok := k.Row.Packed.Find(sub); ok {
		k.Elements = []ElementState{{Sub: sub, Row: e}}
	}
	k.Look(s.HLC)
}

func same(t *rapid.T, p Pack, twin map[string]ElementRow) {
	want := slices.Sorted(maps.Keys(twin))
	for sub, e := range p.All() {
		if len(want) == 0 || want[0] != string(sub) {
			t.Fatalf("%q is packed, wanted %q", sub, want)
		}
		w := twin[want[0]]
		if e.Stamp != w.Stamp || e.Tombstone != w.Tombstone || !bytes.Equal(e.Value, w.Value) {
			t.Fatalf("%q is %+v, not %+v", sub, e, w)
		}
		want = want[1:]
	}
	if len(want) > 0 {
		t.Fatalf("%q are not packed", want)
	}
}

// EachPacked gives each element as the row that it would have.
func TestEachPacked(t *testing.T) {
	k := KeyState{Secret: &Secret{K0: 1}}
	var m Mutation
	for i := range 3 {
		m.SetElement(0, Field([]byte{byte('a' + i)}), fmt.Append(nil, i))
	}
	s := Stamp{HLC: HLCOf(5), Node: 1, Inc: 1}
	k.Look(s.HLC)
	for i := range m.Changes {
		k.Apply(&m.Changes[i], s)
	}
	if !k.Pack(PackMax, new([]byte)) {
		t.Fatal("three fields do not fit")
	}
	var got []string
	more, err := EachPacked([]byte("key"), k.Row.AppendRow(nil), func(key, row []byte) bool {
		var e ElementRow
		if err := e.DecodeRow(row); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%s=%s", key, e.Value))
		return len(got) < 2
	})
	if want := []string{"key\x01a=0", "key\x01b=1"}; !slices.Equal(got, want) || more || err != nil {
		t.Errorf("got %q, %t, %v, want %q and no more", got, more, err, want)
	}
}

// Removed elements that may be forgotten leave a pack however many they are: their names need no room in it.
func TestPackLetsTombstonesGo(t *testing.T) {
	k := KeyState{Secret: &Secret{K0: 1}}
	for i := range 30 {
		var m Mutation
		m.DropElement(0, Field(fmt.Appendf(nil, "a longer name %d", i)))
		s := Stamp{HLC: HLCOf(int64(5 + i)), Node: 1, Inc: 1}
		k.Look(s.HLC)
		k.Apply(&m.Changes[0], s)
		if !k.Pack(PackMax, new([]byte)) {
			t.Fatalf("%d tombstones do not fit", i)
		}
		k.Elements = nil
	}
	most := len(k.Row.Packed)
	for sub, e := range k.Row.Packed.All() {
		k.Elements = append(k.Elements, ElementState{Sub: sub, Row: *e})
	}
	k.AllElements = true
	if !k.Forget(HLCOf(100)) || !k.Pack(most, new([]byte)) || k.Row.HasElements {
		t.Errorf("%d bytes of tombstones are left", len(k.Row.Packed))
	}
}

// After a recount, no summary knows of an element that a flush covers. That element still leaves the pack once it is in the view.
func TestPackDropsFlushedElements(t *testing.T) {
	k := KeyState{Secret: &Secret{K0: 1}}
	at := func(ms int64) Stamp { return Stamp{HLC: HLCOf(ms), Node: 1, Inc: 1} }
	set := func(name string, s Stamp) {
		var m Mutation
		m.SetElement(0, Field([]byte(name)), []byte("v"))
		k.Look(s.HLC)
		k.Apply(&m.Changes[0], s)
		if !k.Pack(PackMax, new([]byte)) {
			t.Fatalf("%s does not fit", name)
		}
		k.Elements = nil
	}
	set("a", at(10))
	set("b", at(30))
	for sub, e := range k.Row.Packed.All() {
		k.Elements = append(k.Elements, ElementState{Sub: sub, Row: *e})
	}
	k.Database, k.AllElements = at(20), true
	k.Look(at(40).HLC)
	k.Recount(func(func([]byte, *ElementRow) bool) {})
	set("c", at(40))
	if _, kept := k.Row.Packed.Find(Field([]byte("a"))); kept {
		t.Error("the flushed element is still packed")
	}
}
