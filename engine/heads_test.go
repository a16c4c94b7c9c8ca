package engine

import (
	"bytes"
	"testing"

	"github.com/rondokv/rondo/engine/object"
)

// expiringRow returns the key row of a string of 1,000 bytes. At 0 it does not expire.
func expiringRow(at int64) []byte {
	stamp := object.Stamp{HLC: 1, Node: 1, Inc: 2}
	r := object.KeyRow{Expiry: object.Expiry{Stamp: stamp, At: at}, Value: object.Value{Stamp: stamp, Kind: object.ValueBytes, Bytes: testRow(996, 1)}}
	return r.AppendRow(nil)
}

func before10(at int64) bool { return at < 10 }

func (w *tiered) decoded(key []byte) (r object.KeyRow) {
	w.t.Helper()
	row, err := w.Get(nil, key)
	noError(w.t, err)
	noError(w.t, r.DecodeRow(row))
	return r
}

func TestExpiredKeyNeedsNoDownload(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	written, alive, ingested := tieredKey(1), tieredKey(2), tieredKey(3)
	w.set(object.Write{Key: written, Row: expiringRow(5)}, object.Write{Key: alive, Row: expiringRow(1 << 45)})
	table, err := NewIngester(w.Store).NewTable()
	noError(t, err)
	noError(t, table.Add(ingested, expiringRow(5)))
	noError(t, table.Finish())
	noError(t, table.Ingest())
	table.Close()
	noError(t, w.Flush())
	w.reopen()
	w.evict()
	Warmer{w.Store}.UseHeads(before10)
	for _, key := range [][]byte{written, ingested} {
		var r object.KeyRow
		cost := w.cost(func() {
			Warmer{w.Store}.Warm(key)
			r = w.decoded(key)
		})
		if cost != 0 || r.Value.Unloaded != 1000 || r.Expiry.At != 5 {
			t.Fatalf("%d remote reads for a row that expires at %d and lacks %d bytes", cost, r.Expiry.At, r.Value.Unloaded)
		}
		for range 2 { // before and after a late PERSIST
			got, whole := w.decoded(key), w.decoded(object.AppendStringSub(bytes.Clone(key)))
			noError(t, got.Value.Attach(&whole.Value))
			r.Expiry.At = 0
			w.set(object.Write{Key: key, Row: r.AppendRow(nil)})
			noError(t, w.Flush())
		}
	}
	w.checkAll()
}

func TestHeadsFollowTheirRows(t *testing.T) {
	t.Parallel()
	key := tieredKey(1)
	expiring, lasting := object.Write{Key: key, Row: expiringRow(5)}, object.Write{Key: key, Row: expiringRow(0)}
	for name, change := range map[string]func(*tiered){
		"overwritten": func(w *tiered) { w.set(lasting) },
		"renewed":     func(w *tiered) { w.set(object.Write{Key: key, Row: expiringRow(1 << 45)}) },
		"deleted":     func(w *tiered) { w.set(object.Write{Key: key}) },
		"twice in a batch": func(w *tiered) {
			w.set(lasting)
			w.set(expiring, lasting)
		},
		"dropped": func(w *tiered) {
			_, err := w.DropRange(object.AppendSlotKey(nil, 0), object.AppendSlotKey(nil, 8), nil)
			noError(w.t, err)
			clear(w.want)
		},
		"overwritten without a tier": func(w *tiered) {
			w.recall()
			former := w.options.Tier
			w.options.Tier = nil
			w.reopen()
			w.set(lasting)
			w.options.Tier = former
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTiered(t)
			w.set(expiring, object.Write{Key: tieredKey(9), Row: expiringRow(5)})
			w.reopen()
			change(w)
			noError(t, w.Flush())
			w.reopen()
			Warmer{w.Store}.UseHeads(before10)
			w.check(key)
			if head := w.heads.expired(nil, key); head != nil {
				t.Errorf("the old head is left: %x", head)
			}
		})
	}
}

func TestOlderFormatHasNoHeads(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	noError(t, w.id.update(func(id *identity) { id.Deferred = formatOf04 }))
	w.options.DeferFormat = true
	w.reopen()
	for _, want := range []bool{false, true} {
		w.set(object.Write{Key: tieredKey(1), Row: expiringRow(5)})
		if got := w.heads.mayHave(tieredKey(1)); got != want {
			t.Errorf("format %d has a head: %v", w.id.get().format(), got)
		}
		noError(t, NewFormat(w.Store).Raise())
	}
}

func TestOnlyPackedHeadLacksElements(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	expired, alive := tieredKey(1), tieredKey(2)
	r := object.KeyRow{Expiry: object.Expiry{Stamp: object.Stamp{HLC: 1, Node: 1}, At: 5}, HasElements: true, Packed: testRow(996, 1)}
	w.set(object.Write{Key: expired, Row: r.AppendRow(nil)})
	r.Expiry.At = 1 << 45
	w.set(object.Write{Key: alive, Row: r.AppendRow(nil)})
	noError(t, w.Flush())
	w.reopen()
	w.evict()
	warmer := Warmer{w.Store}
	warmer.UseHeads(before10)
	var length int
	cost := w.cost(func() { r, length = warmer.PackedHead(expired) })
	if cost != 0 || length != 1000 || r.Expiry.At != 5 {
		t.Errorf("%d remote reads for a row that expires at %d and lacks %d bytes", cost, r.Expiry.At, length)
	}
	if _, length = warmer.PackedHead(alive); length != 0 {
		t.Error("a live key shows its head")
	}
	w.checkAll()
}
