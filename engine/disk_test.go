package engine

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/engine/object"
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
