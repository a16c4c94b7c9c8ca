package cluster

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// scanOnlyStore is a store for a caller without the partition's lock. A Get could put a replaced row into the row cache, or give it a head.
type scanOnlyStore struct{ Store }

func (scanOnlyStore) Get(_, _ []byte) ([]byte, error) {
	return nil, errors.New("a Get without the partition's lock")
}

func TestInspectorCountsElementsWithoutAGet(t *testing.T) {
	ki := keyInspector{store: scanOnlyStore{memstore.WithLock(memstore.New())}}
	ref, stamp := object.KeyRef{Name: []byte("k")}, object.Stamp{HLC: 5, Node: 1, Inc: 1}
	key := object.AppendRowKey(nil, ki.secret, 1, ref, nil)
	_, err := ki.store.Apply([]object.Write{
		{Key: key, Row: (&object.KeyRow{HasElements: true}).AppendRow(nil)},
		{Key: object.AppendRowKey(nil, ki.secret, 1, ref, object.Field([]byte("f"))), Row: (&object.ElementRow{Stamp: stamp}).AppendRow(nil)},
	})
	if err != nil {
		t.Fatal(err)
	}
	if count, latest, err := ki.elementsOf(key); count != 1 || latest != stamp || err != nil {
		t.Errorf("%d elements, the latest at %v: %v", count, latest, err)
	}
}

// A report that is encoded and decoded stays the same, and a truncated encoding is refused.
func TestKeyReportBytes(t *testing.T) {
	stamp := func(ms int64) object.Stamp { return object.Stamp{HLC: object.HLCOf(ms), Node: 7, Inc: 9} }
	in := KeyReport{Found: true, Bytes: 300, Text: 200, Elements: 3, Element: stamp(5), Hints: []KeyHint{
		{For: 2, Rows: 1, Bytes: 90, Latest: stamp(6)}, {For: 3, Rows: 2, Bytes: 91, Latest: stamp(7)},
	}}
	in.Key.Database = stamp(1)
	in.Key.Row.Tombstone = stamp(2)
	in.Key.Row.Value = object.Value{Kind: object.ValueBytes, Stamp: stamp(3)}
	in.Key.Row.Expiry = object.Expiry{Stamp: stamp(4), At: 99}
	body := in.append(nil)
	var out KeyReport
	if err := out.parse(body); err != nil {
		t.Fatal(err)
	}
	if len(out.Key.Row.Value.Bytes) == 0 {
		out.Key.Row.Value.Bytes = nil
	}
	if !reflect.DeepEqual(in, out) {
		t.Errorf("in\n%+v\nout\n%+v", in, out)
	}
	whole := len((&KeyReport{Found: true, Key: in.Key, Bytes: 300, Text: 200, Elements: 3, Element: stamp(5)}).append(nil))
	for n := range body {
		var r KeyReport
		if err := r.parse(body[:n]); err == nil && n != whole && len(r.Hints) != 1 {
			t.Errorf("%d of %d bytes are taken", n, len(body))
		}
	}
	for _, bad := range [][]byte{nil, {1, 2}, {200, 0, 0, 'k'}, {0, 0xff, 0xff, 'k'}} {
		if _, err := new(keyInspector).answer(0, bad); err == nil {
			t.Errorf("the question %x is taken", bad)
		}
	}
}

func FuzzKeyReport(f *testing.F) {
	r := KeyReport{Found: true, Bytes: 9, Text: 3, Elements: 1, Hints: []KeyHint{{For: 2, Rows: 1, Bytes: 90}}}
	r.Key.Row.Value = object.Value{Kind: object.ValueBase, Int: 7, Stamp: object.Stamp{HLC: 1, Node: 2, Inc: 3}}
	f.Add(r.append(nil))
	f.Add((&KeyReport{}).append(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		var in, out KeyReport
		if in.parse(body) != nil {
			return
		}
		if err := out.parse(in.append(nil)); err != nil || !reflect.DeepEqual(in, out) {
			t.Errorf("%v\nin  %+v\nout %+v", err, in, out)
		}
	})
}

// A report carries the sizes of siblings, never their values.
func TestKeyReportOfSiblings(t *testing.T) {
	older, newer := object.Stamp{HLC: 1, Node: 1, Inc: 1}, object.Stamp{HLC: 2, Node: 2, Inc: 1}
	a, b := object.Dot{Actor: older, Seq: 1}, object.Dot{Actor: newer, Seq: 1}
	in := &KeyReport{Found: true}
	in.Key.Row.Siblings = &object.SiblingSet{Context: []object.Dot{a, b}, Updated: newer, Values: []object.Sibling{
		{Dot: a, Stamp: older, Bytes: bytes.Repeat([]byte("secret"), 50)}, {Dot: b, Stamp: newer},
	}}
	in.slim()
	want := []KeySibling{{b, newer, 0}, {a, older, 300}}
	var out KeyReport
	body := in.append(nil)
	if err := out.parse(body); err != nil || !reflect.DeepEqual(out.Siblings(), want) || bytes.Contains(body, []byte("secret")) {
		t.Errorf("got %v, %v from %q; want %v", out.Siblings(), err, body, want)
	}
}
