package object

import (
	"bytes"
	"errors"
	"testing"
)

// The bytes are those that rows of databases have always had: a key row's, with a flag kept in own.
func TestDatabaseRowBytes(t *testing.T) {
	s := Stamp{HLC: 7 << 16, Node: 3, Inc: 2}
	for _, leftover := range []bool{false, true} {
		old := KeyRow{Tombstone: s}
		if leftover {
			old.Own = s
		}
		row := DatabaseRow{Tombstone: s, Leftover: leftover}
		b := row.AppendRow(nil)
		if !bytes.Equal(b, old.AppendRow(nil)) {
			t.Errorf("leftover %v: other bytes than before", leftover)
		}
		if !bytes.Equal(row.AppendWireRow(nil), old.AppendWireRow(nil)) {
			t.Errorf("leftover %v: other bytes are sent than before", leftover)
		}
		if !bytes.Equal(row.AppendCanonical(nil), old.AppendCanonical(nil)) {
			t.Errorf("leftover %v: other bytes are hashed than before", leftover)
		}
		var back DatabaseRow
		if err := back.DecodeRow(b); err != nil || back != row {
			t.Errorf("leftover %v: read back as %+v: %v", leftover, back, err)
		}
	}
}

func TestDatabaseRowRefusesKeys(t *testing.T) {
	s := Stamp{HLC: 7 << 16, Node: 3, Inc: 2}
	for name, k := range map[string]KeyRow{
		"a value":      {Tombstone: s, Value: Value{Stamp: Stamp{HLC: 8 << 16, Node: 3, Inc: 2}, Kind: ValueBytes, Bytes: []byte("v")}},
		"an expiry":    {Tombstone: s, Expiry: Expiry{Stamp: s, At: 9}},
		"elements":     {Tombstone: s, HasElements: true},
		"nothing":      {Own: s},
		"a counter":    {Tombstone: s, Totals: []Total{{Name: s, N: 1, Sum: 1, Stamp: s}}},
		"an old sight": {Tombstone: s, Seen: []Seen{{Name: s, N: 1, Sum: 1, Stamp: s}}},
	} {
		var r DatabaseRow
		if err := r.DecodeRow(k.AppendRow(nil)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v; want it refused", name, err)
		}
	}
}
