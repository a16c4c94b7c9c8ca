package object

import (
	"errors"
	"fmt"
	"reflect"
	"testing"
)

// Nodes of different releases must store the same rows, whether or not a write is a fill.
func TestFillEqualsSingleWrites(t *testing.T) {
	for _, kind := range []byte{SubHashField, SubZSetMember, SubBloomBlock} {
		var b BulkBuilder
		for i := range 4 * PieceElements {
			expireAt := int64(0)
			if kind == SubHashField {
				expireAt = int64(i%3) * 5000
			}
			b.Add(fmt.Appendf([]byte{kind}, "%05d", i), fmt.Append(nil, i), expireAt)
		}
		rowsOf := func(fills bool) map[string]string {
			m, k := Mutation{MayFill: func() bool { return fills }}, KeyState{Secret: new(Secret)}
			m.Fill(0, b.Bulk())
			for i := range m.Changes {
				k.Apply(&m.Changes[i], Stamp{HLC: HLCOf(1000), Node: 1, Inc: 7})
			}
			if (k.Fill != nil) != fills {
				t.Fatalf("the key has a fill: %v", !fills)
			}
			k.Unpacked()
			rows := map[string]string{"": string(k.Row.AppendRow(nil))}
			k.eachElement(Pack{}.All(), func(sub []byte, e *ElementRow) { rows[string(sub)] = string(e.AppendRow(nil)) })
			return rows
		}
		if !reflect.DeepEqual(rowsOf(true), rowsOf(false)) {
			t.Errorf("kind %d: the rows differ", kind)
		}
	}
}

func TestBadPiecesAreRefused(t *testing.T) {
	const first, second = "\x02\x02a\x00\x00", "\x02\x02b\x00\x00"
	for name, next := range map[string]ElementRow{
		"empty":         {},
		"cut":           {Value: []byte(second[:4])},
		"repeated":      {Value: []byte(first)},
		"no sub":        {Value: []byte("\x00\x00\x00")},
		"index row":     {Value: []byte("\x02\x04b\x00\x00")},
		"another stamp": {Value: []byte(second), Stamp: Stamp{HLC: 1}},
	} {
		var k KeyState
		if err := ReceivePiece(&k, &ElementRow{Value: []byte(first)}); err != nil {
			t.Fatal(err)
		}
		if err := ReceivePiece(&k, &next); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
