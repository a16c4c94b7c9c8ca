package engine

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
)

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
