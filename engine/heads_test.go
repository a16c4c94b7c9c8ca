package engine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/test/testseed"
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

// stringVersion is a key's string. The zero value is an absent key.
type stringVersion struct{ number, length int }

func (v stringVersion) short() bool { return v.length < object.MinHeadString }

func (v stringVersion) keyRow() *object.KeyRow {
	stamp := object.Stamp{HLC: object.HLC(v.number), Node: 1, Inc: 2}
	return &object.KeyRow{Value: object.Value{Stamp: stamp, Kind: object.ValueBytes, Bytes: make([]byte, v.length)}}
}

func (v stringVersion) row() []byte {
	if v.length == 0 {
		return nil
	}
	r := v.keyRow()
	if v.detached() {
		r.Value.Detach()
	}
	return r.AppendRow(nil)
}

// detached reports whether the key row says that it has a string row. Heads do not depend on that row, so it is not stored.
func (v stringVersion) detached() bool { return v.length == 3000 && v.number%2 == 0 }

func (v stringVersion) head() []byte {
	if v.short() {
		return nil
	}
	r := v.keyRow()
	r.Value.Detach()
	return r.AppendHead(nil, v.detached())
}

func storedHead(t *testing.T, s *Store, key []byte) []byte {
	t.Helper()
	head, err := s.Get(nil, appendHeadKey(nil, false, key))
	noError(t, err)
	return head
}

// The keys of a headTwin ascend with their numbers, and lie in all stripes.
const headKeys, headKeySlots = 16, object.SlotCount / 16

func headTwinKey(n int) []byte { return dataKey(n*headKeySlots, n) }

func headTwinSpan(lo, hi int) object.Span {
	return object.Span{Lo: object.AppendSlotKey(nil, uint16(lo*headKeySlots)), Hi: object.AppendSlotKey(nil, uint16(hi*headKeySlots))}
}

// headTwin is a store, and the strings that it must have.
type headTwin struct {
	*restarted
	want     [headKeys]stringVersion
	headless [headKeys]bool // the head may be missing
	versions int
}

func (w *headTwin) next(n, length int) object.Write {
	w.versions++
	w.want[n], w.headless[n] = stringVersion{w.versions, length}, false
	return object.Write{Key: headTwinKey(n), Row: w.want[n].row()}
}

func (w *headTwin) writeSome(r *rand.Rand) {
	var ws []object.Write
	stored := w.want
	for range 1 + r.IntN(5) {
		n := r.IntN(headKeys)
		write := w.next(n, []int{0, 10, object.MinHeadString - 1, object.MinHeadString, 600, 3000}[r.IntN(6)])
		write.WasShort = stored[n].short() && r.IntN(2) == 0
		ws = append(ws, write)
	}
	mustApply(w.t, w.Store, ws...)
}

func (w *headTwin) drop(lo, hi int) {
	noError(w.t, w.dropDurably(headTwinSpan(lo, hi), nil))
	clear(w.want[lo:hi])
}

func (w *headTwin) excise(lo, hi int) {
	replaceSpan(w.t, w.Store, headTwinSpan(lo, hi), nil)
	noError(w.t, w.Sync())
	clear(w.want[lo:hi])
}

// ingest replaces some keys with a table. It syncs neither their removal nor their new heads.
func (w *headTwin) ingest(lo, hi int) {
	span := headTwinSpan(lo, hi)
	mustApply(w.t, w.Store, object.Write{Key: span.Lo, End: span.Hi})
	var ws []object.Write
	for n := lo; n < hi; n++ {
		ws = append(ws, w.next(n, 10+n%2*1000))
		w.headless[n] = true
	}
	table, err := finishedTable(w.Store, ws)
	noError(w.t, err)
	defer table.Close()
	noError(w.t, table.Ingest())
}

func (w *headTwin) compare() {
	w.t.Helper()
	for n, v := range w.want {
		key := headTwinKey(n)
		if head := storedHead(w.t, w.Store, key); !bytes.Equal(head, v.head()) && (head != nil || !w.headless[n]) {
			w.t.Fatalf("key %d at %+v has the head %x", n, v, head)
		}
		Warmer{w.Store}.Warm(appendHeadKey(nil, false, key))
		if head := (Warmer{w.Store}).StringHead(nil, key); head != nil && !bytes.Equal(head, v.head()) {
			w.t.Fatalf("key %d at %+v shows the head %x", n, v, head)
		}
		if row, err := w.Get(nil, key); err != nil || !bytes.Equal(row, v.row()) {
			w.t.Fatalf("key %d at %+v has another row of %d bytes: %v", n, v, len(row), err)
		}
	}
}

func (w *headTwin) step(r *rand.Rand) {
	lo := r.IntN(headKeys)
	hi := min(headKeys, lo+1+r.IntN(6))
	switch r.IntN(30) {
	case 0, 1:
		w.drop(lo, hi)
	case 2:
		w.excise(lo, hi)
	case 3:
		w.ingest(lo, hi)
	case 4, 5:
		sortRows(w.t, w.Store)
	case 6, 7, 8, 9:
		noError(w.t, w.flush(layout.StripeSet(r.Uint32())&layout.AllStripes))
	case 10, 11:
		[]func(){w.kill, w.syncAndCutPower, w.reopen}[r.IntN(3)]()
	default:
		w.writeSome(r)
	}
}

func TestStringHeadsMatchTheirRows(t *testing.T) {
	t.Parallel()
	seeds := uint64(30)
	if testing.Short() {
		seeds = 1
	}
	for seed := range testseed.Range(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w, r := &headTwin{restarted: newRestarted(t)}, rand.New(rand.NewPCG(seed, 9))
			for range 100 {
				w.step(r)
				w.compare()
			}
		})
	}
}

func TestPowerCutAfterARangeHasChanged(t *testing.T) {
	t.Parallel()
	changes := map[string]func(*headTwin, int, int){"ingestion": (*headTwin).ingest, "clear": (*headTwin).drop, "excision": (*headTwin).excise}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			w := &headTwin{restarted: newRestarted(t)}
			// The newest version of a key is in a table, in the memtable or only in the buffer.
			for i, move := range []func(){func() { noError(t, w.Flush()) }, func() { sortRows(t, w.Store) }, func() {}} {
				for n := 0; n < headKeys; n += i + 1 {
					mustApply(t, w.Store, w.next(n, 1000))
				}
				move()
			}
			change(w, 4, 12)
			heads := layout.StripeSet(1) << (layout.ChainOf([]byte(object.HeadPrefix)) / layout.StripeSlots)
			for _, flushed := range []layout.StripeSet{heads, layout.AllStripes &^ heads, layout.AllStripes} {
				w.cutPower()
				w.compare()
				noError(t, errors.Join(w.flush(flushed), w.Sync()))
				w.compare()
			}
		})
	}
}

// awaitHead reads a key until it has its head. A read adds none while the tables of heads are not loaded.
func awaitHead(t *testing.T, s *Store, key []byte, v stringVersion) {
	t.Helper()
	spinUntil(t, "a read has added the head", func() bool {
		if row, err := s.Get(nil, key); err != nil || !bytes.Equal(row, v.row()) {
			t.Fatalf("a row without a head has %d bytes: %v", len(row), err)
		}
		return bytes.Equal(Warmer{s}.StringHead(nil, key), v.head())
	})
}

func TestOnlyAShortStringIsReadAheadInCaseOfDoubt(t *testing.T) {
	t.Parallel()
	s := newRestarted(t)
	for n, length := range []int{0, 2000, object.ShortStringBytes + 1} {
		key, r := headTwinKey(n), stringVersion{1, max(length, 600)}.keyRow()
		if length > 0 {
			r.Value.Detach()
		}
		mustApply(t, s.Store, object.Write{Key: key, Row: r.AppendRow(nil)})
		for _, where := range []string{"write buffer", "tables"} {
			owner, _ := object.CutShortString(append(bytes.Clone(key), object.ShortStringSub...))
			if got, _ := (Warmer{s.Store}).shortString(owner, true); object.IsStringRow(got) != (length == 2000) {
				t.Errorf("a string of %d bytes in the %s: %x", length, where, got)
			}
			noError(t, s.flush(layout.AllStripes))
			s.points.load(func() {}, nil)
		}
	}
}

func TestReadAddsAMissingHead(t *testing.T) {
	w, key := &headTwin{restarted: newRestarted(t)}, headTwinKey(1)
	mustApply(t, w.Store, w.next(1, 1000))
	w.restore()
	if head := storedHead(t, w.Store, key); head != nil {
		t.Fatalf("a restored store has the head %x", head)
	}
	awaitHead(t, w.Store, key, w.want[1])
	w.syncAndCutPower()
	w.compare()
	mustApply(t, w.Store, w.next(1, 10))
	w.compare()
}

func TestTierHasNoStringHeads(t *testing.T) {
	t.Parallel()
	var withTier Options
	w := newTiered(t, func(o *Options) { withTier, o.Tier = *o, nil })
	key := tieredKey(1)
	w.set(object.Write{Key: key, Row: stringVersion{1, 1000}.row()})
	w.options = withTier
	w.reopen()
	w.set(object.Write{Key: key, Row: stringVersion{2, 2000}.row()})
	noError(t, w.Flush())
	w.check(key)
	if storedHead(t, w.Store, key) != nil || w.heads.mayHave(key) {
		t.Error("a key that does not expire has a head")
	}
	w.recall()
	w.options.Tier = nil
	w.reopen()
	if head := storedHead(t, w.Store, key); head != nil {
		t.Errorf("the old head is back without the tier: %x", head)
	}
}
