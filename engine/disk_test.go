package engine

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/writebuffer"
	"github.com/rondokv/rondo/test/enginetest"
)

func TestTablesEndWithTheirStripe(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: -1})
	defer func() { noError(t, s.Close()) }()
	for n := range layout.DataStripes {
		mustApply(t, s, object.Write{Key: dataKey(n*layout.StripeSlots, n), Row: enginetest.Row("v")})
	}
	noError(t, s.Flush())
	tables, err := s.tables.List()
	noError(t, err)
	if len(tables) < layout.DataStripes {
		t.Errorf("%d stripes share %d tables", layout.DataStripes, len(tables))
	}
}

func TestCompactionLeavesSpaceForLogs(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), Options{DiskReserve: 8 << 20, SyncInterval: time.Hour})
	defer func() { noError(t, s.Close()) }()
	for _, value := range []string{"old", "new"} {
		mustApply(t, s, object.Write{Key: dataKey(1, 1), Row: enginetest.Row(value)})
		noError(t, s.Flush())
	}
	s.disk.free.Store(1 << 20)
	if err := s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false); err == nil {
		t.Error("a compaction has used the last eighth of the reserve")
	}
	s.disk.check()
	noError(t, s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	noError(t, s.Writable())
}

// gaugedFS reports the free space that a test has set.
type gaugedFS struct {
	vfs.FS
	free atomic.Uint64
}

func (fs *gaugedFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: fs.free.Load(), TotalBytes: 1 << 30}, nil
}

func TestRestartOnANearlyFullDisk(t *testing.T) {
	const reserve = 64 << 20
	for free, want := range map[uint64]bool{reserve + 1: true, reserve * 3 / 2: true, reserve * 3: false} {
		synctest.Test(t, func(t *testing.T) {
			fs := &gaugedFS{}
			fs.free.Store(free)
			d := Disk{gauge: newDiskGauge(fs, "/data", reserve, func() int64 { return 0 })}
			if d.Full() || d.RecentlyFull() != want {
				t.Errorf("%d MiB free: full %v, recently full %v", free>>20, d.Full(), d.RecentlyFull())
			}
			<-time.After(recentlyFull)
			if d.RecentlyFull() {
				t.Errorf("%d MiB free: the disk stays recently full", free>>20)
			}
		})
	}
}

func TestNoFlushWithoutSpace(t *testing.T) {
	fs := &gaugedFS{FS: vfs.NewMem()}
	fs.free.Store(1 << 30)
	s := mustOpen(t, "/data", small(Options{FS: fs, DiskReserve: 1 << 20, SyncInterval: time.Hour}))
	defer func() { noError(t, s.Close()) }()
	mustApply(t, s, object.Write{Key: dataKey(0, 0), Row: testRow(20, 1)}, object.Write{Key: dataKey(layout.StripeSlots, 0), Row: testRow(900<<10, 1)})
	fs.free.Store(0)
	log, r := s.fs.CurrentLog(), reclaimer(s)
	errs := []error{r.Flush(1), r.Compact(t.Context(), object.Span{Lo: []byte{0}, Hi: []byte{0xff}}, 0)}
	removals := slices.Repeat([]object.Write{{Key: dataKey(0, 0), End: append(dataKey(0, 0), 0)}}, writebuffer.MostRemovals) // they leave no room
	_, err := s.buffer.Write(nil, removals, true)
	noError(t, err)
	errs = append(errs, s.buffer.AwaitRoom())
	for i, err := range errs {
		if !errors.Is(err, ErrDiskFull) || s.fs.CurrentLog() != log {
			t.Errorf("step %d: %v, with log %d after log %d", i, err, s.fs.CurrentLog(), log)
		}
	}
	fs.free.Store(1 << 20)
	noError(t, s.flush(1)) // the small stripe fits
}

// flushRows flushes a version of the first keys. Each row has 4 KiB.
func flushRows(t *testing.T, s *Store, keys int, version byte) (tableBytes int64) {
	for i := range keys {
		mustApply(t, s, object.Write{Key: dataKey(0, i), Row: testRow(4<<10, version+byte(i))})
	}
	noError(t, s.Flush())
	return s.db.Metrics().Total().TablesSize
}

func TestBackupCostsNoKeysThatFit(t *testing.T) {
	s, fs := openGauged(t, 1<<30)
	data := flushRows(t, s, 256, 0)
	fits := func(share float64) bool { // of the capacity that the data takes
		fs.free.Store(uint64(s.disk.reserve.Load() + 2*s.buffer.Used() + int64(float64(data)/share) - data))
		s.disk.space.LiveBytes.Store(data)
		return NewCacheSpace(s).Limit(data) >= data
	}
	if fits(0.7) {
		t.Error("a cache without a backup leaves too little space for dead rows")
	}
	noError(t, fs.MkdirAll("/data/backups/monday", 0o700))
	f, err := fs.Create("/data/backups/monday/000001.sst", vfs.WriteCategoryUnspecified)
	noError(t, err)
	_, err = f.Write(make([]byte, data))
	noError(t, errors.Join(err, f.Close()))
	if !fits(0.7) || fits(0.9) {
		t.Errorf("beside a backup, 70%% fit: %v, and 90%% fit: %v", fits(0.7), fits(0.9))
	}
}

func TestShrinkFreesDeadRowsOfALargeCache(t *testing.T) {
	t.Parallel()
	s, fs := openGauged(t, 1<<30)
	live, disk := flushRows(t, s, 1200, 0), NewDisk(s)
	all := flushRows(t, s, 600, 1)
	NewCacheSpace(s).Limit(live)
	if disk.Shrink(); disk.Shrinking() {
		t.Error("a store on an empty disk is compacted")
	}
	fs.free.Store(uint64(s.disk.reserve.Load() + 2*s.buffer.Used() + all))
	NewCacheSpace(s).Limit(live)
	for disk.Shrink(); disk.Shrinking(); {
		<-time.After(5 * time.Millisecond)
	}
	if left := s.db.Metrics().Total().TablesSize; left > live*11/10 {
		t.Errorf("%d of %d bytes are left, and %d are live", left, all, live)
	}
}

func openGauged(t *testing.T, free uint64) (*Store, *gaugedFS) {
	fs := &gaugedFS{FS: vfs.NewMem()}
	fs.free.Store(free)
	s := mustOpen(t, "/data", small(Options{FS: fs, DiskReserve: 8 << 20, SyncInterval: time.Hour}))
	t.Cleanup(func() { noError(t, s.Close()) })
	return s, fs
}

// bundlesOf returns bundles with the rows of dataKey(0, 0) and further keys.
func bundlesOf(megabytes int) (ws []object.Write) {
	var b object.Bundler
	for i := range 4 * megabytes {
		b.Add(dataKey(0, i), testRow(256<<10, byte(i)))
		ws = b.Flush(ws)
	}
	return ws
}

func TestLargeWriteIsJudgedByItsSize(t *testing.T) {
	for name, ws := range map[string][]object.Write{"row": {{Key: dataKey(0, 0), Row: testRow(6<<20, 1)}}, "bundles": bundlesOf(3)} {
		t.Run(name, func(t *testing.T) {
			s, fs := openGauged(t, 18<<20)
			_, err := s.Apply(ws)
			if row, _ := s.Get(nil, dataKey(0, 0)); !errors.Is(err, ErrDiskFull) || row != nil {
				t.Fatalf("%d bytes are stored: %v", len(row), err)
			}
			mustApply(t, s, object.Write{Key: dataKey(1, 1), Row: testRow(20, 1)})
			fs.free.Store(24 << 20)
			_, err = s.apply(ws, false, onceAtStep(func() {
				if _, err := s.reserve(6<<20, false); !errors.Is(err, ErrDiskFull) {
					t.Errorf("a second write got the same space: %v", err)
				}
			}))
			if held := s.disk.held.Load(); err != nil || held != 0 {
				t.Errorf("%d bytes stay reserved: %v", held, err)
			}
		})
	}
}

func onceAtStep(fn func()) stepFunc {
	once := sync.OnceFunc(fn)
	return func(writeStep) { once() }
}

func TestUnpackingOutwaitsAFullDisk(t *testing.T) {
	t.Parallel()
	s, fs := openGauged(t, 1<<30)
	fill := sync.OnceFunc(func() {
		fs.free.Store(0)
		s.disk.check()
		time.AfterFunc(500*time.Millisecond, func() { fs.free.Store(1 << 30) })
	})
	_, err := s.apply(bundlesOf(9), false, func(step writeStep) { // more than the write buffer holds
		if step == stepBuffered {
			fill()
		}
	})
	noError(t, err)
}
