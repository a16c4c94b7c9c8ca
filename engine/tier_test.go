package engine

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/testseed"
	"github.com/rondokv/rondo/test/tiertest"
)

// watchedObjects counts the reads of tables, and lets a test change their results.
type watchedObjects struct {
	*tiertest.Objects
	reads atomic.Int64
	after atomic.Pointer[func(ctx context.Context, p []byte) error]
}

func (o *watchedObjects) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	err := o.Objects.ReadAt(ctx, key, p, offset)
	if !strings.HasPrefix(key, "tables/") {
		return err
	}
	o.reads.Add(1)
	if after := o.after.Load(); after != nil && err == nil {
		return (*after)(ctx, p)
	}
	return err
}

func (o *watchedObjects) onRead(after func(ctx context.Context, p []byte) error) {
	o.after.Store(&after)
}

// tiered is a store in memory with a tier, and the rows that it must have. Its tables stay local until evict is called.
type tiered struct {
	*Store
	t       *testing.T
	options Options
	objects *watchedObjects
	want    map[string][]byte
}

const tieredLimit = 32 << 20

func newTiered(t *testing.T, change ...func(*Options)) *tiered {
	w := &tiered{t: t, objects: &watchedObjects{Objects: tiertest.New()}, want: map[string][]byte{}}
	w.options = small(Options{FS: vfs.NewMem(), SyncInterval: 10 * time.Millisecond, BootID: func() string { return "boot" }})
	w.options.RowCacheBytes, w.options.Tier = -1, &tier.Options{Objects: w.objects, Location: "memory", LocalBytes: tieredLimit}
	for _, f := range change {
		f(&w.options)
	}
	w.Store = mustOpen(t, "/data", w.options)
	t.Cleanup(func() { noError(t, w.Close()) })
	return w
}

func (w *tiered) reopen() {
	noError(w.t, w.Close())
	w.Store = mustOpen(w.t, "/data", w.options)
}

func (w *tiered) await(what string, done func() bool) {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); !done(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("still waiting until %s: %+v", what, TierOf(w.Store).Status())
		}
	}
}

func (w *tiered) set(ws ...object.Write) {
	w.t.Helper()
	mustApply(w.t, w.Store, ws...)
	for _, write := range ws {
		w.want[string(write.Key)] = write.Row
	}
}

func tieredKey(n int) []byte { return dataKey(n, n) }

// fill flushes a version of some keys. Keys below layout.StripeSlots share a table.
func (w *tiered) fill(from, to int, version byte) {
	w.t.Helper()
	var ws []object.Write
	for n := from; n < to; n++ {
		ws = append(ws, object.Write{Key: tieredKey(n), Row: testRow(500, version+byte(n))})
	}
	w.set(ws...)
	noError(w.t, w.Flush())
}

func (w *tiered) compact() error { return w.db.Compact(w.t.Context(), []byte{0}, []byte{0xff}, false) }

// evict returns when exactly the tables that begin or end with data rows or pieces are remote.
func (w *tiered) evict() {
	w.t.Helper()
	w.await("the rows are remote", func() bool {
		TierOf(w.Store).SetLocalBytes(1)
		live, err := w.tables.List()
		noError(w.t, err)
		return !slices.ContainsFunc(live, func(t layout.Table) bool {
			ofData := bytes.ContainsAny([]byte{t.First[0], t.Last[0]}, "dp") && bytes.Compare(t.First, []byte{layout.SpacePieces, layout.LocalPieces}) < 0
			return w.tables.Remote(t.Name) != ofData
		})
	})
	TierOf(w.Store).SetLocalBytes(tieredLimit)
}

func (w *tiered) check(key []byte) {
	w.t.Helper()
	if row, err := w.Get(nil, key); err != nil || !bytes.Equal(row, w.want[string(key)]) {
		w.t.Fatalf("row %x has %d bytes, want %d: %v", key, len(row), len(w.want[string(key)]), err)
	}
}

func (w *tiered) checkAll() {
	w.t.Helper()
	for key := range w.want {
		w.check([]byte(key))
	}
}

// cost returns the remote reads during a call.
func (w *tiered) cost(call func()) int64 {
	before := w.objects.reads.Load()
	call()
	return w.objects.reads.Load() - before
}

func (w *tiered) awaitLoaded() {
	w.await("the tables are loaded", func() bool {
		_, answer := w.points.find(nil, dataKey(5, -1))
		return answer != lookup.Unknown
	})
}

func TestTierTakesOnlyRows(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	local := [][]byte{{object.SpaceExpiry, 0, 0}, {object.SpaceJournal, 0, 0}, {object.SpaceHint, 1}, registerKey(1)}
	for _, key := range local {
		w.set(object.Write{Key: key, Row: testRow(20, 1)})
	}
	w.set(object.Write{Key: dataKey(object.SlotCount-1, 0), Row: testRow(longRow+1, 1)})
	w.fill(0, 200, 1)
	noError(t, w.compact())
	w.fill(100, 300, 2)
	w.evict()
	if cost := w.cost(func() {
		w.reopen()
		for _, key := range local {
			w.check(key)
		}
		_, err := w.find(nil, registerKey(2), false) // like an absent state that passes the filter of the pieces
		noError(t, err)
	}); cost > 0 {
		t.Errorf("a start and local rows took %d remote reads", cost)
	}
	w.checkAll()
	noError(t, w.Close())
	plain := w.options
	plain.Tier = nil
	if _, err := Open("/data", plain); err == nil || !strings.Contains(err.Error(), "recall") {
		t.Fatalf("a start without the tier: %v", err)
	}
	w.Store = mustOpen(t, "/data", w.options)
	w.recall()
	w.options = plain
	w.reopen()
	w.checkAll()
}

func (w *tiered) recall() {
	noError(w.t, TierOf(w.Store).SetRecall(true))
	w.await("the recall has ended", func() bool { return TierOf(w.Store).Status().Released })
}

func TestTierHostChoosesTables(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(0, 10, 1)
	noError(t, w.compact())
	w.fill(0, 100, 2)
	host := tierHost{tables: &w.tables, idleAfter: time.Hour}
	movables := func(when string, want int) []tier.Table {
		all, err := host.Tables()
		all = slices.DeleteFunc(all, func(t tier.Table) bool { return !t.Movable })
		if err != nil || len(all) != want {
			t.Fatalf("%s these tables may move: %v, %v", when, all, err)
		}
		return all
	}
	bottom := movables("under writes", 1)
	host.idleAfter = 0
	if all := movables("in an idle store", 2); all[0] != bottom[0] {
		t.Error("level 0 moves first")
	}
}

func TestTierKeepsPageCacheHints(t *testing.T) {
	t.Parallel()
	_, want := logfs.OS().(logfs.PageCache)
	s := mustOpen(t, t.TempDir(), small(Options{Tier: &tier.Options{Objects: tiertest.New(), LocalBytes: 1 << 20}}))
	if _, got := s.fs.FS.(logfs.PageCache); got != want {
		t.Error("the tier hides the page cache from the logs")
	}
	noError(t, s.Close())
}

func TestTierReadCosts(t *testing.T) {
	t.Parallel()
	for name, memory := range map[string]int64{"filter in memory": 1 << 20, "index only": 10 << 10, "outline only": 1 << 10, "Pebble": 1} {
		t.Run(name, func(t *testing.T) {
			w := newTiered(t, func(o *Options) { o.BlockCacheBytes = memory })
			w.fill(0, 2000, 1)
			noError(t, w.compact())
			w.reopen()
			if memory > 1 {
				w.awaitLoaded()
			}
			w.evict()
			warmer, key := Warmer{w.Store}, tieredKey(1500)
			if cost := w.cost(func() { w.check(tieredKey(1000)) }); cost != 1 || warmer.Misses() == 0 {
				t.Errorf("a cold row took %d remote reads, with %d misses", cost, warmer.Misses())
			}
			if !warmer.Warm(key) || w.cost(func() { w.check(key) }) > 0 {
				t.Error("Warm has not fetched the row")
			}
			if cost := w.cost(func() {
				for n := range 100 {
					warmer.Warm(dataKey(n*797%2000, -1))
					w.check(dataKey(n*797%2000, -1))
				}
			}); cost > 5 {
				t.Errorf("100 absent keys took %d remote reads", cost)
			}
			w.checkAll()
		})
	}
}

func TestTierReadsOverlap(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(0, 1000, 1)
	w.awaitLoaded()
	w.evict()
	var waiting atomic.Int32
	w.objects.onRead(func(context.Context, []byte) error {
		waiting.Add(1)
		<-t.Context().Done()
		return nil
	})
	for n := range 4 {
		Warmer{w.Store}.Fetch(tieredKey(200 * n))
	}
	w.await("four reads are under way", func() bool { return waiting.Load() == 4 })
}

func TestTierSurveyIsRare(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(0, 1000, 1)
	o := reclaimer(w.Store).ReclaimOptions
	o.MemTableBytes = 100 << 10 // a few rows are worth a compaction
	r := compaction.NewReclaimer(o)
	round := func() {
		_, err := r.Round(t.Context())
		noError(t, err)
	}
	round() // the first round reads all tables, which are still local
	w.evict()
	if cost := w.cost(round); cost > 0 {
		t.Errorf("a round without deletions took %d remote reads", cost)
	}
	for n := range 900 {
		w.set(object.Write{Key: tieredKey(n)})
	}
	round()
	if size := w.Metrics().TableBytes; size > 200<<10 {
		t.Errorf("100 rows take %d bytes", size)
	}
	w.checkAll()
}

// TestTierCrash cuts the power before each rename and sync of two uploads and their recall.
func TestTierCrash(t *testing.T) {
	t.Parallel()
	type crash struct {
		fs      *vfs.MemFS
		objects *tiertest.Objects
	}
	var running atomic.Pointer[watchedObjects]
	disk, crashes := vfs.NewCrashableMem(), make(chan crash, 1000)
	cut := func(op errorfs.Op) error {
		o := running.Load()
		if o != nil && (op.Kind == errorfs.OpRename || op.Kind == errorfs.OpFileSync) {
			n := len(crashes)
			clone := disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: n % 3 * 50, RNG: rand.New(rand.NewPCG(uint64(n), 1))})
			crashes <- crash{clone, cloneObjects(o.Objects)}
		}
		return nil
	}
	w := newTiered(t, func(o *Options) { o.FS, o.SyncInterval = errorfs.Wrap(disk, errorfs.InjectorFunc(cut)), time.Hour })
	w.fill(layout.StripeSlots-20, layout.StripeSlots+20, 1)
	noError(t, errors.Join(w.compact(), w.Sync()))
	running.Store(w.objects)
	w.evict()
	w.recall()
	running.Store(nil)
	if len(crashes) < 12 {
		t.Fatalf("only %d crashes", len(crashes))
	}
	for range len(crashes) {
		c := <-crashes
		again := newTiered(t, func(o *Options) { o.FS, o.Tier.Objects = c.fs, c.objects })
		again.want = w.want
		again.checkAll()
		again.await("no object is left over", func() bool {
			return int64(len(c.objects.Keys("tables"))) == TierOf(again.Store).Status().RemoteTables
		})
	}
}

func cloneObjects(o *tiertest.Objects) *tiertest.Objects {
	clone := tiertest.New()
	for _, key := range o.Keys("") {
		o.Change(key, func(data []byte) []byte {
			clone.Change(key, func([]byte) []byte { return data })
			return data
		})
	}
	return clone
}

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
	var last uint64
	noError(t, ResumableScrub{w.Store}.ScrubFrom(t.Context(), 0, 0, func(done, all int64, position uint64) {
		if position != last { // a table was checked, so the scrub is not waiting for the tier
			last = position
			return
		}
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
		found := func(s object.Span) { spans = append(spans, s) }
		if suspects {
			noError(t, w.ScrubSuspects(t.Context(), found))
		} else {
			noError(t, ResumableScrub{w.Store}.ScrubFrom(t.Context(), 0, 0, func(_, _ int64, _ uint64) {}, found))
		}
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

// numberedElement returns the engine key of an element. All keys are in one slot.
func numberedElement(key int, kind byte, n int) []byte {
	return binary.BigEndian.AppendUint16(append(dataKey(5, key), kind), uint16(n))
}

// scanned returns the keys and checksums of the rows in a range.
func (w *tiered) scanned(scan func(lo, hi []byte, fn func(key, row []byte) bool) error, lo, hi []byte) (rows []string) {
	w.t.Helper()
	noError(w.t, scan(lo, hi, func(key, row []byte) bool {
		rows = append(rows, fmt.Sprintf("%x=%x", key, crc32.ChecksumIEEE(row)))
		return true
	}))
	return rows
}

func TestNewRowsNeedNoTier(t *testing.T) {
	t.Parallel()
	const old, kind = 4000, 5
	w := newTiered(t)
	var ws []object.Write
	for key := range old {
		for _, at := range [][]byte{dataKey(5, key), numberedElement(key, kind, 1), numberedElement(key, kind+1, 1)} {
			ws = append(ws, object.Write{Key: at, Row: testRow(100, byte(key))})
		}
	}
	w.set(ws...)
	noError(t, w.Flush())
	noError(t, w.compact())
	w.evict()
	w.reopen()
	w.awaitLoaded()
	wantOnly := func(key, lo, hi []byte) {
		w.check(key)
		w.set(object.Write{Key: key, Row: testRow(20, 1)})
		snapshot := w.SnapshotSlot(5)
		if rows := slices.Concat(w.scanned(w.Scan, lo, hi), w.scanned(w.ScanBack, lo, hi), w.scanned(snapshot.Scan, lo, hi)); len(rows) != 3 {
			t.Fatalf("three scans of one row found %v", rows)
		}
		noError(t, snapshot.Close())
	}
	for name, read := range map[string]func(n int){
		"a new collection": func(n int) {
			lo, hi := object.ElementRange(dataKey(5, old+n))
			wantOnly(numberedElement(old+n, kind, 1), lo, hi)
		},
		"the new head of a queue": func(n int) {
			wantOnly(numberedElement(n, kind, 0), append(dataKey(5, n), kind), numberedElement(n, kind, 1))
		},
		"the new tail of a queue": func(n int) {
			wantOnly(numberedElement(n, kind, 2), numberedElement(n, kind, 2), append(dataKey(5, n), kind+1))
		},
		"Get of an absent key":  func(n int) { w.check(dataKey(5, 2*old+n)) },
		"Warm of an absent key": func(n int) { Warmer{w.Store}.Warm(dataKey(5, 3*old+n)) },
	} {
		var cost int64
		for n := range testseed.Size(1000, 100) {
			cost += w.cost(func() { read(n) })
		}
		if cost > 0 {
			t.Errorf("%s: %d remote reads", name, cost)
		}
	}
	w.checkAll()
}

// skipTwins are a store that skips blocks and a store that does not, with the same rows.
type skipTwins struct {
	skips, plain *tiered
	random       *rand.Rand
}

// span returns a range within one key.
func (s skipTwins) span() (lo, hi []byte) {
	key, kind, n := s.random.IntN(40), byte(3+s.random.IntN(3)), s.random.IntN(12)
	lo, hi = numberedElement(key, kind, n), numberedElement(key, kind, n+1+s.random.IntN(6))
	if s.random.IntN(8) == 0 {
		lo = dataKey(5, key)
	}
	if s.random.IntN(8) == 0 {
		hi = object.KeyEnd(lo)
	}
	return lo, hi
}

// write flushes random rows, point deletions and range deletions.
func (s skipTwins) write() {
	for range 1 + s.random.IntN(400) {
		lo, hi := s.span()
		write := object.Write{Key: lo}
		switch n := s.random.IntN(100); {
		case n < 3:
			write.End = hi
		case n < 70:
			write.Row = testRow(20<<s.random.IntN(9), byte(n))
		}
		s.skips.set(write)
		s.plain.set(write)
	}
	noError(s.skips.t, s.skips.Flush())
}

func (s skipTwins) compare(t *testing.T, skipsEarlier, plainEarlier object.Snapshot) {
	lo, hi := s.span()
	read := func(w *tiered, earlier object.Snapshot) string {
		row, err := w.Get(nil, lo)
		noError(t, err)
		return fmt.Sprint(crc32.ChecksumIEEE(row), w.scanned(w.Scan, lo, hi), w.scanned(w.ScanBack, lo, hi), w.scanned(earlier.Scan, lo, hi))
	}
	if got, want := read(s.skips, skipsEarlier), read(s.plain, plainEarlier); got != want {
		t.Fatalf("[%x, %x) has\n%s, want\n%s", lo, hi, got, want)
	}
}

func TestSkippedBlocksChangeNoRead(t *testing.T) {
	t.Parallel()
	s := skipTwins{newTiered(t), newTiered(t, func(o *Options) { o.Tier = nil }), testseed.Rand()}
	settings := s.skips.options.Tier
	s.skips.options.Tier = nil
	s.skips.reopen()
	s.write() // a table without the property, like the tables of older releases
	s.skips.options.Tier = settings
	s.skips.reopen()
	for round := range testseed.Size(8, 4) {
		skipsEarlier, plainEarlier := s.skips.SnapshotSlot(5), s.plain.SnapshotSlot(5)
		s.write()
		s.skips.evict()
		compacted := make(chan error, 1)
		if round%4 == 3 {
			go func() { compacted <- s.skips.compact() }()
		} else {
			close(compacted)
		}
		for range testseed.Size(150, 50) {
			s.compare(t, skipsEarlier, plainEarlier)
		}
		noError(t, <-compacted)
		noError(t, skipsEarlier.Close())
		noError(t, plainEarlier.Close())
	}
}
