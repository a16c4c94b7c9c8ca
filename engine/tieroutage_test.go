package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

func wantOutage(t *testing.T, doing string, err error) {
	t.Helper()
	if !errors.Is(err, ErrUnreachable) || errors.Is(err, ErrQuarantined) || errors.Is(err, object.ErrCorrupt) {
		t.Errorf("%s during an outage: %v", doing, err)
	}
}

func TestTierOutage(t *testing.T) {
	t.Parallel()
	disk := vfs.NewCrashableMem()
	first := newTiered(t, func(o *Options) { o.FS = disk })
	first.fill(0, 7, 1)
	first.fill(8, 300, 1)
	noError(t, first.compact())
	first.evict()
	first.fill(200, 202, 2)
	first.set(object.Write{Key: tieredKey(250), Row: testRow(20, 3)})
	noError(t, first.Sync())
	objects := cloneObjects(first.objects.Objects)
	objects.Fail(ErrUnreachable)
	w := newTiered(t, func(o *Options) { o.FS, o.Tier.Objects = disk.CrashClone(vfs.CrashCloneCfg{}), objects })
	w.want = first.want
	w.check(tieredKey(200))
	w.check(tieredKey(250))

	lo, hi, all := tieredKey(100), tieredKey(299), func(_, _ []byte) bool { return true }
	_, err := w.Get(nil, lo)
	wantOutage(t, "Get", err)
	wantOutage(t, "Scan", w.Scan(lo, hi, all))
	wantOutage(t, "ScanBack", w.ScanBack(lo, hi, all))
	wantOutage(t, "a snapshot", w.SnapshotSlot(100).Scan(lo, hi, all))
	wantOutage(t, "Lose", w.Lose(object.Span{Lo: lo, Hi: hi}, nil))
	wantOutage(t, "a compaction", w.compact())
	table, err := finishedTable(w.Store, []object.Write{{Key: tieredKey(7), Row: testRow(20, 1)}})
	wantOutage(t, "Finish", err)
	wantOutage(t, "Ingest", table.Ingest())
	table.Close()
	noError(t, w.Writable())

	objects.Fail(nil)
	w.await("the outage has ended", func() bool { return !w.tables.TierDown() })
	w.checkAll()
}

// TestFailedReadIsNoEnd fails each single read of scans and of a compaction. Pebble must never take the failure for the end of a table.
func TestFailedReadIsNoEnd(t *testing.T) {
	t.Parallel()
	var countdown atomic.Int64
	w := newTiered(t, func(o *Options) {
		o.Tier, o.BlockCacheBytes = nil, 1
		o.FS = errorfs.Wrap(o.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst") && countdown.Add(-1) == 0 {
				return errorfs.ErrInjected
			}
			return nil
		}))
	})
	w.fill(0, 60, 1)
	noError(t, w.compact())
	w.set(object.Write{Key: tieredKey(10), End: tieredKey(25)}, object.Write{Key: tieredKey(27)})
	w.fill(30, 50, 2)
	lo, hi := tieredKey(0), tieredKey(60)
	for _, scan := range []func(*Store, []byte, []byte, func(_, _ []byte) bool) error{
		(*Store).Scan, (*Store).ScanBack,
		func(s *Store, lo, hi []byte, fn func(_, _ []byte) bool) error {
			if err := s.db.Compact(t.Context(), lo, hi, false); err != nil {
				return err
			}
			countdown.Store(1 << 30)
			return s.Scan(lo, hi, fn)
		},
	} {
		for n, unused := int64(1), int64(0); unused <= 0; n++ {
			w.reopen()
			w.await("Pebble has its statistics", func() bool { return w.db.Metrics().Table.InitialStatsCollectionComplete })
			countdown.Store(n)
			right := 0
			err := scan(w.Store, lo, hi, func(key, row []byte) bool {
				if slices.Equal(row, w.want[string(key)]) {
					right++
				}
				return true
			})
			unused = countdown.Swap(0)
			if !errors.Is(err, errorfs.ErrInjected) && right != 44 {
				t.Fatalf("read %d has failed, and the scan has %d right rows: %v", n, right, err)
			}
		}
	}
}

func TestTierBacklog(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(0, 10, 0)
	w.evict()
	w.objects.Fail(ErrUnreachable)
	began := time.Now()
	for version := byte(1); w.Writable() == nil; version++ {
		if version >= compaction.L0Stop {
			t.Fatalf("writes are accepted with %d sublevels", w.Metrics().L0Sublevels)
		}
		w.fill(0, 10, version)
		if version == 2*compaction.L0Compaction {
			w.await("a compaction has failed", w.backoff.Unreachable)
		}
	}
	if _, err := w.Apply([]object.Write{{Key: tieredKey(1)}}); !errors.Is(err, ErrBacklog) {
		t.Errorf("a write: %v", err)
	}
	noError(t, w.SaveState("ring", []byte("state")))
	if n := w.db.Metrics().Compact.FailedCount; n > int64(w.opts.Compactions)*int64(2+time.Since(began)/compaction.FailurePause) {
		t.Errorf("%d compactions have failed", n)
	}
	w.reopen()
	w.objects.Fail(nil)
	w.await("level 0 is compacted", func() bool { return w.Metrics().L0Sublevels < compaction.L0Refuse && w.Writable() == nil })
	w.checkAll()
}

func TestTierKeepsDatabaseRowsLocal(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	key := func(slot object.Slot) []byte { return object.AppendDatabaseKey(nil, slot, 1) }
	for slot := range object.Slot(5) {
		w.set(object.Write{Key: key(slot), Row: testRow(20, 1)})
	}
	w.checkAll()
	settings := w.options.Tier
	w.options.Tier = nil
	w.reopen()
	w.set(object.Write{Key: key(0)}) // its copy is out of date now
	w.options.Tier = settings
	w.reopen()
	w.checkAll()

	w.set(object.Write{Key: key(1), Row: testRow(20, 2)})
	w.set(object.Write{Key: key(2)})
	w.set(object.Write{Key: key(3), End: key(4)})
	w.fill(0, 10, 1)
	w.evict()
	w.objects.Fail(ErrUnreachable)
	w.reopen()
	for slot := range object.Slot(5) {
		w.check(key(slot))
	}
}

func TestTierScrubWaits(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(layout.StripeSlots-10, layout.StripeSlots+10, 1)
	w.evict()
	w.checkAll() // fills the cache
	var served atomic.Int32
	w.objects.onRead(func(context.Context, []byte) error {
		if served.Add(1) == 1 {
			w.objects.Fail(ErrUnreachable)
		}
		return nil
	})
	noError(t, w.Scrub(t.Context(), 0, false, func(done, all int64) {
		w.await("the outage is known", func() bool { return done == all || w.tables.TierDown() })
		w.objects.Fail(nil)
	}, func(object.Span) { t.Error("the outage counts as damage") }))
	if served.Load() != 2 {
		t.Errorf("two tables took %d reads", served.Load())
	}
}

func TestTierDamage(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(0, 100, 1)
	w.evict()
	garbleOnce := func(_ context.Context, p []byte) error {
		w.objects.after.Store(nil)
		p[10] ^= 1
		return nil
	}
	w.objects.onRead(garbleOnce)
	w.check(tieredKey(0))
	w.objects.onRead(garbleOnce)
	if spans := scrub(t, w.Store); len(spans) > 0 {
		t.Errorf("damage on the way counts as damage of %x", spans)
	}
	w.checkAll()
	w.objects.Change(w.objects.Keys("tables")[0], func(data []byte) []byte {
		data[10] ^= 1
		return data
	})
	if spans := scrub(t, w.Store); len(spans) != 1 || !spans[0].Has(tieredKey(0)) || spans[0].Has(tieredKey(50)) {
		t.Errorf("the first block is damaged, and the scrub reports %x", spans)
	}
}

func TestTierScrubIgnoresTheReadAheadOfAScan(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	for n := range 1500 {
		w.set(object.Write{Key: dataKey(1, n), Row: testRow(500, byte(n))})
	}
	noError(t, w.Flush())
	w.evict()
	for _, key := range slices.Sorted(maps.Keys(w.want)) {
		w.check([]byte(key))
	}
	for _, key := range w.objects.Keys("tables") {
		w.objects.Change(key, func(data []byte) []byte {
			data[len(data)*9/10] ^= 1 // the scan's last fetch has this byte
			return data
		})
	}
	if spans := scrub(t, w.Store); len(spans) != len(w.objects.Keys("tables")) {
		t.Errorf("one block of each object is damaged, and the scrub reports %x", spans)
	}
}

// The missing tables overlap in a chain, and a table of pieces serves two rows.
func TestTierMissingObjectsAreCutOut(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.set(object.Write{Key: tieredKey(3000), Row: testRow(longRow+1, 1)}, object.Write{Key: tieredKey(5000), Row: testRow(longRow+1, 2)})
	for n := range 3 {
		w.fill(20+20*n, 50+20*n, 1)
	}
	w.evict()
	for _, key := range w.objects.Keys("tables") {
		w.objects.Change(key, func([]byte) []byte { return nil })
	}
	w.fill(0, 25, 2)
	if _, err := w.Get(nil, tieredKey(89)); !errors.Is(err, ErrQuarantined) {
		t.Fatalf("a row of a missing object: %v", err)
	}
	for _, suspects := range []bool{true, false} {
		var spans []object.Span
		noError(t, w.Scrub(t.Context(), 0, suspects, func(_, _ int64) {}, func(s object.Span) { spans = append(spans, s) }))
		for _, span := range object.JoinSpans(spans) {
			noError(t, w.Lose(span, nil))
			for key, row := range w.want {
				if span.Has([]byte(key)) {
					mustApply(t, w.Store, object.Write{Key: []byte(key), Row: row})
				}
			}
			_, err := w.Regain(span)
			noError(t, err)
		}
	}
	if spans := scrub(t, w.Store); len(spans) > 0 {
		t.Errorf("still damaged: %x", spans)
	}
	w.await("the stubs are gone", func() bool { return TierOf(w.Store).Status().RemoteTables == 0 })
	w.checkAll()
}
