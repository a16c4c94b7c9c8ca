package object

import (
	"bytes"
	"slices"
	"testing"
)

// countedRows are sorted rows that count how many of them are read.
type countedRows struct {
	rows        []Write
	scans, read int
}

func (c *countedRows) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	c.scans++
	for _, w := range c.rows {
		if bytes.Compare(w.Key, lo) < 0 || bytes.Compare(w.Key, hi) >= 0 {
			continue
		}
		if c.read++; !fn(w.Key, w.Row) {
			break
		}
	}
	return nil
}

func TestScanJumpsOnlyOverLongStrings(t *testing.T) {
	var store countedRows
	var want, got []string
	for slot, length := range []uint32{2000, ShortStringBytes + 1, ShortStringBytes} {
		key := AppendRowKey(nil, Secret{}, Slot(slot), KeyRef{Name: []byte("k")}, nil)
		r := KeyRow{Value: Value{Stamp: Stamp{HLC: 1, Node: 1, Inc: 2}, Kind: ValueBytes, Unloaded: length}}
		store.rows = append(store.rows, Write{Key: key, Row: r.AppendRow(nil)}, Write{Key: AppendStringSub(slices.Clip(key)), Row: []byte("string")})
		want = append(want, string(key))
	}
	err := ScanWithoutStrings(&store, AppendSlotKey(nil, 0), AppendSlotKey(nil, 3), func(key, _ []byte) bool {
		got = append(got, string(key))
		return true
	})
	if err != nil || !slices.Equal(got, want) || store.scans != 2 || store.read != 5 {
		t.Errorf("%d scans read %d rows, and returned %q: %v", store.scans, store.read, got, err)
	}
}
