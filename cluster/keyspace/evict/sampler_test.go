package evict

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

type primaryOfAll struct{ Node }

func (primaryOfAll) IsPrimary(object.Slot) bool { return true }

func rowKey(slot object.Slot, i int) []byte {
	return object.AppendRowKey(nil, object.Secret{}, slot, object.KeyRef{DB: 1, Name: fmt.Append(nil, i)}, nil)
}

// The index is sorted by age. Any part of the samples must have keys of all ages, and a lap must have each key once.
func TestIndexIsSampledEvenly(t *testing.T) {
	const keys, parts = 200 * runKeys, 4
	store, counts := memstore.New(), new(keyspace.Counts)
	var writes []object.Write
	for i := range keys {
		writes = append(writes, object.Write{Key: inventory.Entry{At: int64(1 + i), Row: rowKey(0, i)}.AppendKey(nil, 0), Row: []byte{1}})
	}
	if _, err := store.Apply(writes); err != nil {
		t.Fatal(err)
	}
	counts.Add(0, 1, keyspace.Tally{Keys: keys, Expires: keys})
	s := sampler{o: &Options{Node: primaryOfAll{}, Counts: counts, Rows: store, SlotsPerPartition: 16, Exempt: noDatabases}, primary: true}
	s.fill()
	seen := map[int64]bool{}
	for range parts {
		older := 0
		for range keys / parts / runKeys {
			err := s.draw(VolatileLRU, func(_ []byte, at int64) {
				if seen[at] = true; at <= keys/2 {
					older++
				}
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if percent := 100 * older / (keys / parts); percent < 15 || percent > 85 {
			t.Errorf("%d%% of the samples are from the older half", percent)
		}
	}
	if len(seen) != keys {
		t.Errorf("%d of %d keys were sampled", len(seen), keys)
	}
}

// A full book drops whole partitions, and takes their names again when they fit.
func TestNamesStayWithinTheirLimit(t *testing.T) {
	const keys = 100
	b := newNameBook(1024, namesCost(keys*3/2, keys*3/2*usualKeyLen))
	names := func(slot object.Slot, keys int64) (n int) {
		b.draw(slot, keys, int(keys), func([]byte) { n++ })
		return n
	}
	for slot := object.Slot(0); slot < 4*1024; slot += 1024 {
		for i := range keys {
			if b.add(rowKey(slot, i)); b.used.Load() > b.limit {
				t.Fatalf("%d bytes are used, the limit is %d", b.used.Load(), b.limit)
			}
		}
	}
	if first, last := names(0, keys), names(3*1024, keys); first != keys || last != 0 {
		t.Errorf("%d names of the first partition are known, and %d of the last", first, last)
	}
	for i := range keys - 1 {
		b.remove(rowKey(0, i))
	}
	if !b.draw(0, 1, keys, func(key []byte) {
		if string(key) != string(rowKey(0, keys-1)) {
			t.Errorf("the name %q is left", key)
		}
	}) {
		t.Error("the last name is lost")
	}
	b.close(1024)
	b.close(2 * 1024)
	names(3*1024, keys)
	for i := range keys {
		b.add(rowKey(3*1024, i))
	}
	if n := names(3*1024, keys); n != keys {
		t.Errorf("%d names are known after others were removed", n)
	}
}
