package engine

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/internal/machine"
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

// Size returns the size of the file system, at most a sync interval ago. It is 0 if the size is unknown, or if the store has no reserve.
func (d Disk) Size() int64 { return d.gauge.size.Load() }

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

	size  atomic.Int64 // of the file system, as last read
	free  atomic.Int64 // as last read
	spent atomic.Int64 // written since
	held  atomic.Int64 // by reservations
	full  atomic.Bool

	fullAt atomic.Pointer[time.Time] // when a check last found full set; nil: never

	openedAt   time.Time
	freeAtOpen int64

	throttle machine.DeleteThrottle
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
	d.size.Store(int64(min(u.TotalBytes, unknownSpace)))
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

// largeWrite is the size from which a write needs a reservation. The gauge's own count of it would end with the next check of the file system.
const largeWrite = recheckBytes

// reservation is disk space that other writes and compactions leave to a large write, until that write is in files.
type reservation struct {
	gauge *diskGauge
	rows  int64
	logs  int64 // for the logs, which keep a copy of the latest rows
}

// reserve admits a large write. The caller must release the reservation. A write that does not fit leaves the store open to smaller writes.
func (s *Store) reserve(size int, freeing bool) (reservation, error) {
	if err := s.admit(0, freeing); err != nil {
		return reservation{}, err
	}
	d := s.disk
	r := reservation{gauge: d, rows: int64(size), logs: min(int64(size), 2*WriteMemory(s.opts.MemTableBytes))}
	needed := r.rows + r.logs
	d.check()
	free := d.left() - d.held.Add(needed)
	if floor := d.floors().of(freeing); d.reserve.Load() >= 0 && free < floor {
		d.held.Add(-needed)
		s.stats.refused.Add(1)
		err := fmt.Errorf("%w: it needs %d MiB at %s, and %d MiB are kept in reserve", ErrWriteTooLarge, needed>>20, d.dir, floor>>20)
		s.complain(err.Error())
		return reservation{}, err
	}
	return r, nil
}

// use counts a part of the write as written.
func (r *reservation) use(size int) {
	d, rows, logs := r.gauge, min(r.rows, int64(size)), min(r.logs, int64(size))
	if rows == 0 {
		return
	}
	d.spend(rows)
	d.held.Add(-rows - logs)
	r.rows, r.logs = r.rows-rows, r.logs-logs
	if d.full.Load() {
		d.throttle.Add(rows, d.reserve.Load())
	}
}

// release ends the reservation. The file system knows by then what the write has taken.
func (r *reservation) release() {
	r.gauge.check()
	r.gauge.held.Add(-r.rows - r.logs)
	r.rows, r.logs = 0, 0
}

// The capacity of a disk is the size of the tables plus the free space above the reserve. These are shares of it.
const (
	// cacheLive is for the live rows. The rest is for dead rows, so that a compaction frees enough to be worth its writes.
	cacheLive = 0.6
	// cacheCrowded replaces cacheLive as far as backups have taken the capacity. A backup should cost compactions before it costs keys.
	cacheCrowded = 0.75
	// Tables above cacheShrunk are compacted before a backup. The live rows may not fit beside a copy of larger tables.
	cacheShrunk = 0.4
	// Tables above cacheWatched are sampled, even while the store is busy.
	cacheWatched = 0.5
	// Tables above cacheTight are compacted in a hurry, until they are below cacheEased.
	cacheTight, cacheEased = 0.8, 0.7
	// Writers should wait while the tables are above cacheShort.
	cacheShort = 0.9
)

// pressureAfter returns the pressure that follows p when the tables take a share of the capacity.
func pressureAfter(p compaction.Pressure, share float64) compaction.Pressure {
	switch {
	case share > cacheTight, share > cacheEased && p == compaction.Tight:
		return compaction.Tight
	case share > cacheWatched:
		return compaction.Watched
	}
	return compaction.NoPressure
}

// CacheSpace says how much data fits on the disk of a store whose keys may be evicted, and makes the store free the space of dead rows before
// the disk is full. It measures what the data costs on the disk, so compression, tombstones and hints all count.
//
// Short may be called concurrently. The other methods belong to one goroutine.
type CacheSpace struct {
	gauge *diskGauge
	db    *pebble.DB

	leastSpare atomic.Int64 // Short is true below it

	capacity   int64
	spare      int64 // when capacity was measured
	measuredAt time.Time
	cost       float64 // live bytes of tables for each byte of data; 0: unknown

	backups   int64     // bytes in BackupsDir
	backupsAt time.Time // when they were measured
}

// NewCacheSpace returns the space of an open store. The store must have a reserve, and no storage tier.
func NewCacheSpace(s *Store) *CacheSpace { return &CacheSpace{gauge: s.disk, db: s.db} }

// Limit returns how many bytes of data fit, given the present size of the data in the caller's own measure. It returns 0 while the disk is
// far from full, or has no capacity at all, and math.MaxInt64 until the cost of the data is known. Call it several times a second.
func (c *CacheSpace) Limit(data int64) int64 {
	report := &c.gauge.space
	c.measure()
	live := report.LiveBytes.Swap(0)
	switch {
	case report.Now() == compaction.NoPressure:
		c.cost = 0
		return 0
	case live > 0 && data > 0:
		c.cost = float64(live) / float64(data)
	case c.cost == 0:
		return math.MaxInt64
	}
	if time.Since(c.backupsAt) >= backupsEvery {
		c.backups, c.backupsAt = treeBytes(c.gauge.fs, c.gauge.fs.PathJoin(c.gauge.dir, BackupsDir)), time.Now()
	}
	space := min(cacheLive*float64(c.capacity+c.backups), cacheCrowded*float64(c.capacity))
	return 1 + int64(min(space/c.cost, unknownSpace))
}

// backupsEvery is how often a CacheSpace under pressure measures the backups.
const backupsEvery = time.Second

// treeBytes returns the size of a file, or of the files below a directory. Unreadable files count as empty.
func treeBytes(fs vfs.FS, path string) (size int64) {
	info, err := fs.Stat(path)
	if err != nil {
		return 0
	}
	if !info.IsDir() {
		return info.Size()
	}
	names, _ := fs.List(path) // a backup may be deleted at any time
	for _, name := range names {
		size += treeBytes(fs, fs.PathJoin(path, name))
	}
	return size
}

// Release says that no keys are evicted any more, until the next call of Limit.
func (c *CacheSpace) Release() {
	c.gauge.space.Pressure.Store(int32(compaction.NoPressure))
	c.gauge.space.Large.Store(false)
}

// Short reports whether writers should wait for compactions, because the store will soon refuse writes otherwise.
func (c *CacheSpace) Short() bool {
	return c.gauge.space.Now() == compaction.Tight && c.gauge.spare() < c.leastSpare.Load()
}

// measure updates the capacity and the pressure. It seldom takes Pebble's mutex while the free space hardly changes.
func (c *CacheSpace) measure() {
	report := &c.gauge.space
	was := report.Now()
	if change := c.gauge.spare() - c.spare; was != compaction.Tight && max(change, -change) < c.capacity/64 && time.Since(c.measuredAt) < time.Second {
		return
	}
	c.gauge.check()
	m := c.db.Metrics()
	tables := m.Total().TablesSize + int64(m.Table.ObsoleteSize+m.Table.ZombieSize) + m.Compact.InProgressBytes
	c.spare, c.measuredAt = c.gauge.spare(), time.Now()
	c.capacity = tables + c.spare
	if c.capacity <= 0 { // other files have filled the disk, and even an empty store would refuse writes
		c.Release()
		return
	}
	c.leastSpare.Store(int64((1 - cacheShort) * float64(c.capacity)))
	report.Large.Store(float64(tables) > cacheShrunk*float64(c.capacity))
	report.Pressure.Store(int32(pressureAfter(was, float64(tables)/float64(c.capacity))))
}
