package engine

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Disk is the disk space of a store.
type Disk struct {
	gauge *diskGauge
	db    *pebble.DB
}

// NewDisk returns the disk space of an open store.
func NewDisk(s *Store) Disk { return Disk{s.disk, s.db} }

// WorkingSpace returns a reserve in which the largest usual compaction fits. That rewrites a stripe, or in a large store one table and the
// tables below it. Unlike the other methods, it takes Pebble's mutex.
func (d Disk) WorkingSpace() int64 {
	return min(d.db.Metrics().Total().TablesSize/stripes*8/5, 32*tableMax)
}

// SetReserve replaces Options.DiskReserve with a positive value. It takes effect within a sync interval.
func (d Disk) SetReserve(bytes int64) { d.gauge.reserve.Store(bytes) }

// Full reports whether Apply refuses the writes that grow the store.
func (d Disk) Full() bool { return d.gauge.full.Load() }

// RefusesDeletes reports whether ApplyFreeing is refused too.
func (d Disk) RefusesDeletes() bool { return d.Full() && d.ReserveLeft() < 0.25 }

// Exhausted reports whether even the node's own state cannot be stored.
func (d Disk) Exhausted() bool { return d.gauge.exhausted() }

// recentlyFull is how long after a full disk all dead rows are still freed in a hurry. Deletes usually go on after the first space is back.
const recentlyFull = 5 * time.Minute

// RecentlyFull reports whether the disk is full, or was full in the last minutes.
func (d Disk) RecentlyFull() bool {
	at := d.gauge.fullAt.Load()
	return d.Full() || at != nil && time.Since(*at) < recentlyFull
}

// ReserveLeft returns the free space divided by the reserve.
func (d Disk) ReserveLeft() float64 {
	return float64(d.gauge.free.Load()-d.gauge.spent.Load()) / float64(d.gauge.reserve.Load())
}

// diskGauge keeps writes from filling the disk. It asks the file system after every recheckBytes written, and in the background
// once in each sync interval. In between it assumes that all written bytes take room.
type diskGauge struct {
	fs      vfs.FS
	dir     string
	reserve atomic.Int64 // negative: no limit
	// buffered returns how many bytes the write buffer has: they go into the log once more, and into tables.
	buffered func() int64

	free  atomic.Int64 // as last read
	spent atomic.Int64 // written since
	full  atomic.Bool

	fullAt atomic.Pointer[time.Time] // when a check last found full set; nil: never
}

// recheckBytes bounds the error of the count.
const recheckBytes = 4 << 20

func newDiskGauge(fs vfs.FS, dir string, reserve int64, buffered func() int64) *diskGauge {
	d := &diskGauge{fs: fs, dir: dir, buffered: buffered}
	d.reserve.Store(reserve)
	d.check()
	return d
}

// admit reports whether size bytes may be written. Writes that free room may use three quarters of the reserve. The last quarter
// is for Pebble: log rotation, and compactions that free room.
func (d *diskGauge) admit(size int64, freeing bool) error {
	reserve := d.reserve.Load()
	if reserve < 0 {
		return nil
	}
	if spent := d.spent.Add(size); spent >= recheckBytes {
		d.check()
	}
	floor := reserve
	if freeing {
		floor /= 4
	}
	free := d.free.Load() - d.spent.Load()
	if free >= floor && (freeing || !d.full.Load()) {
		return nil
	}
	if !freeing {
		d.full.Store(true)
	}
	d.spent.Add(-size)
	return fmt.Errorf("%w: %d MiB left at %s, %d MiB are kept in reserve", ErrDiskFull, free>>20, d.dir, floor>>20)
}

// admitState is admit for a small row of the node's state. A member cannot even read unless it stores its clock, so such a row may use half
// of the space that compactions leave to the logs.
func (d *diskGauge) admitState(size int64) error {
	if d.exhausted() {
		return d.admit(size, true)
	}
	d.spent.Add(size)
	return nil
}

func (d *diskGauge) exhausted() bool {
	reserve := d.reserve.Load()
	return reserve >= 0 && d.free.Load()-d.spent.Load() < min(reserve/8, logSpace)/2
}

// admitCompaction counts bytes that a compaction writes, and reports whether it may go on. A log that finds no space would stop the store.
func (d *diskGauge) admitCompaction(size int64) bool {
	if spent := d.spent.Add(size); spent >= recheckBytes {
		d.check()
	}
	return d.fits(1)
}

// logSpace is the most disk space that compactions leave to the logs.
const logSpace = 32 << 20

// fits reports whether a compaction may write size bytes. It leaves an eighth of the reserve to the logs, up to logSpace.
func (d *diskGauge) fits(size int64) bool {
	reserve := d.reserve.Load()
	return reserve < 0 || size <= max(0, d.free.Load()-d.spent.Load()-min(reserve/8, logSpace))
}

// refuses returns nil unless writes that take room are refused.
func (d *diskGauge) refuses() error {
	if !d.full.Load() {
		return nil
	}
	return fmt.Errorf("%w: %d MiB left at %s; only deletes are accepted until %d MiB are free",
		ErrDiskFull, max(0, d.free.Load()-d.spent.Load())>>20, d.dir, (d.reserve.Load()*9/8)>>20)
}

// check asks the file system. Once full, the store stays full until an eighth more than the reserve is free, so that its state
// does not alternate.
func (d *diskGauge) check() {
	reserve := d.reserve.Load()
	if reserve < 0 {
		return
	}
	if d.full.Load() {
		now := time.Now()
		d.fullAt.Store(&now)
	}
	d.spent.Store(0)
	u, err := d.fs.GetDiskUsage(d.dir)
	if err != nil { // without figures no limit can be kept
		d.free.Store(1 << 62)
		d.full.Store(false)
		return
	}
	free := int64(min(u.AvailBytes, 1<<62)) - 2*d.buffered()
	d.free.Store(free)
	switch {
	case free < reserve:
		d.full.Store(true)
	case free >= reserve+reserve/8:
		d.full.Store(false)
	}
}

// noRoom records that a write found the disk full.
func (d *diskGauge) noRoom() {
	if d.reserve.Load() >= 0 {
		d.full.Store(true)
	}
}
