package engine

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/tier"
	"github.com/rondokv/rondo/internal/tier/tiertest"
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
	host := tierHost{tables: &w.tables, id: w.id, idleAfter: time.Hour}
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
	noError(t, w.id.update(func(id *identity) { id.Deferred = formatOf03 }))
	movables("in the previous format", 0)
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
