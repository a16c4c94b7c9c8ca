package engine

import (
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
)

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
