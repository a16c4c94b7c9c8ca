package engine

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/internal/machine/throttle"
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
	size := d.db.Metrics().Total().TablesSize
	return min(size/layout.DataStripes*8/5, largestCompaction(size))
}

// SetReserve replaces Options.DiskReserve with a positive value. It takes effect within a sync interval.
func (d Disk) SetReserve(bytes int64) { d.gauge.reserve.Store(bytes) }

// Spare asks the file system for the free space above the reserve. It returns a large number if that is unknown.
func (d Disk) Spare() int64 {
	if d.gauge.reserve.Load() < 0 {
		return unknownSpace
	}
	d.gauge.check()
	return d.gauge.spare()
}

// Full reports whether Apply refuses the writes that grow the store.
func (d Disk) Full() bool { return d.gauge.full.Load() }

// RefusesDeletes reports whether ApplyFreeing is refused too.
func (d Disk) RefusesDeletes() bool { return d.Full() && d.gauge.left() < d.gauge.floors().deletes }

// ReserveLow reports whether the rest of the reserve is needed for deletes and compactions.
func (d Disk) ReserveLow() bool { return d.gauge.left() < d.gauge.floors().low }

// DelaysDeletes reports whether clients should wait with their deletes until space has returned. That lasts a few seconds at most.
func (d Disk) DelaysDeletes() bool {
	return d.Full() && d.ReserveLow() && d.gauge.throttle.Delays()
}

// Exhausted reports whether even the node's own state cannot be stored.
func (d Disk) Exhausted() bool { return d.gauge.exhausted() }

// Shrink begins to free the space of dead rows, if a copy of the store would otherwise cause evictions. A copy keeps whole tables.
func (d Disk) Shrink() { d.gauge.space.Shrinking.CompareAndSwap(false, d.gauge.space.Large.Load()) }

// Shrinking reports whether the work of Shrink goes on.
func (d Disk) Shrinking() bool { return d.gauge.space.Shrinking.Load() }

// recentlyFull is how long after a full disk all dead rows are still freed in a hurry. Deletes usually go on after the first space is back.
const recentlyFull = 5 * time.Minute

// RecentlyFull reports whether the disk is full, or may have been full in the last minutes.
func (d Disk) RecentlyFull() bool { return d.gauge.RecentlyFull() }

// diskGauge keeps writes from filling the disk. It asks the file system after every recheckBytes written, and in the background
// once in each sync interval. In between it assumes that all written bytes take room.
type diskGauge struct {
	fs      vfs.FS
	dir     string
	reserve atomic.Int64 // negative: no limit
	// buffered returns how many bytes the write buffer has: they go into the log once more, and into tables.
	buffered func() int64
	logBytes int64 // the usual size of a log

	free  atomic.Int64 // as last read
	spent atomic.Int64 // written since
	held  atomic.Int64 // by reservations
	full  atomic.Bool

	fullAt atomic.Pointer[time.Time] // when a check last found full set; nil: never

	openedAt   time.Time
	freeAtOpen int64

	throttle throttle.Deletes
	space    compaction.Space
}

// logSpace is the most disk space that compactions leave to the logs, unless one log is larger.
const logSpace = 32 << 20

// floors are the amounts of free space below which each kind of write stops, from the highest to the lowest.
type floors struct {
	data        int64 // writes that add data
	low         int64 // deletes at full speed
	deletes     int64
	compactions int64 // a log that finds no space would stop the store
	state       int64 // a member cannot even read unless it stores its clock
}

func (d *diskGauge) floors() floors {
	reserve := d.reserve.Load()
	logs := min(reserve/8, max(logSpace, d.logBytes))
	return floors{data: reserve, low: reserve / 4 * 3, deletes: reserve / 4, compactions: logs, state: logs / 2}
}

// of returns the floor of a write.
func (f floors) of(freeing bool) int64 {
	if freeing {
		return f.deletes
	}
	return f.data
}

// spend counts bytes that are about to be written.
func (d *diskGauge) spend(size int64) {
	if spent := d.spent.Add(size); spent >= recheckBytes {
		d.check()
		d.spent.Add(size) // the file system has not seen them yet
	}
}

// left returns an estimate of the free space.
func (d *diskGauge) left() int64 { return d.free.Load() - d.spent.Load() }

// spare returns an estimate of the free space above the reserve.
func (d *diskGauge) spare() int64 { return d.left() - d.floors().data }

// unknownSpace is the free space of a disk without figures.
const unknownSpace = 1 << 62

// recheckBytes bounds the error of the count.
const recheckBytes = 4 << 20

func newDiskGauge(fs vfs.FS, dir string, reserve int64, buffered func() int64) *diskGauge {
	d := &diskGauge{fs: fs, dir: dir, buffered: buffered, openedAt: time.Now()}
	d.reserve.Store(reserve)
	d.check()
	d.freeAtOpen = d.left()
	return d
}

// openedNearlyFull reports whether the store was opened in the last minutes, with less than twice its reserve free.
// After a restart the write buffer is empty, so a disk that was full has a little space.
func (d *diskGauge) openedNearlyFull() bool {
	return d.freeAtOpen/2 < d.reserve.Load() && time.Since(d.openedAt) < recentlyFull
}

// admit reports whether size bytes may be written. Only writes that free space may use the reserve.
func (d *diskGauge) admit(size int64, freeing bool) error {
	reserve := d.reserve.Load()
	if reserve < 0 {
		return nil
	}
	d.spend(size)
	floor := d.floors().of(freeing)
	free, full := d.left()-d.held.Load(), d.full.Load()
	if free >= floor && (freeing || !full) {
		if full {
			d.throttle.Add(size, reserve)
		}
		return nil
	}
	if !freeing {
		d.full.Store(true)
	}
	d.spent.Add(-size)
	return fmt.Errorf("%w: %d MiB left at %s, %d MiB are kept in reserve", ErrDiskFull, free>>20, d.dir, floor>>20)
}

// admitState is admit for a small row of the node's state.
func (d *diskGauge) admitState(size int64) error {
	if d.exhausted() {
		return d.admit(size, true)
	}
	d.spent.Add(size)
	return nil
}

func (d *diskGauge) exhausted() bool {
	return d.reserve.Load() >= 0 && d.left() < d.floors().state
}

// admitFlush refuses a flush for which the disk has no space. A flush begins a new log, and a log without space stops the store.
// staying is how many bytes remain in the write buffer: they need no space yet.
func (d *diskGauge) admitFlush(staying int64) error {
	if d.reserve.Load() < 0 || d.left()+2*staying >= d.floors().state {
		return nil
	}
	return fmt.Errorf("%w: %s has no space for a flush", ErrDiskFull, d.dir)
}

// admitCompaction counts bytes that a compaction writes, and reports whether it may go on.
func (d *diskGauge) admitCompaction(size int64) bool {
	d.spend(size)
	return d.fits(1)
}

// fits reports whether a compaction may write size bytes.
func (d *diskGauge) fits(size int64) bool {
	return d.reserve.Load() < 0 || size <= max(0, d.left()-d.held.Load()-d.floors().compactions)
}

// refuses returns nil unless writes that take room are refused.
func (d *diskGauge) refuses() error {
	if !d.full.Load() {
		return nil
	}
	return fmt.Errorf("%w: %d MiB left at %s; only deletes are accepted until %d MiB are free",
		ErrDiskFull, max(0, d.left())>>20, d.dir, (d.reserve.Load()*9/8)>>20)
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
		d.free.Store(unknownSpace)
		d.full.Store(false)
		return
	}
	free := int64(min(u.AvailBytes, unknownSpace)) - 2*d.buffered()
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

// Full implements compaction.Disk.
func (d *diskGauge) Full() bool { return d.full.Load() }

// RecentlyFull implements compaction.Disk.
func (d *diskGauge) RecentlyFull() bool {
	at := d.fullAt.Load()
	return d.Full() || at != nil && time.Since(*at) < recentlyFull || d.openedNearlyFull()
}

// CheckRoom implements compaction.Disk.
func (d *diskGauge) CheckRoom(bytes int64) error {
	d.check()
	if !d.fits(bytes) {
		return fmt.Errorf("%w: a compaction needs %d MiB", ErrDiskFull, bytes>>20+1)
	}
	return nil
}

// lacksSpace reports whether the disk is full, or nearly too small for a cache.
func (d *diskGauge) lacksSpace() bool { return d.Full() || d.space.Now() == compaction.Tight }
