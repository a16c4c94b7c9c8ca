package engine

import (
	"bytes"
	"errors"
	"io"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/pace"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/engine/rowcache"
	"github.com/rondokv/rondo/engine/writebuffer"
	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/internal/logging"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/internal/sys"
)

// Store is an ordered map of rows on Pebble. All methods may be called concurrently, with one exception that callers keep
// by their own locks: Get, Apply and DropRange of one key never overlap (else the cache or a head could keep a row that is gone).
type Store struct {
	opts    Options
	dir     string
	home    *disk.Dir // dir, held open; nil if the caller has given Options.FS
	db      *pebble.DB
	tree    stdx.Recent[treeMetrics]
	fs      *logfs.FS
	filter  *writebuffer.LogFilter // between Pebble and fs
	latch   *logfs.Latch
	id      *identityFile
	lock    io.Closer
	cache   *rowcache.Cache // nil when turned off
	endLoan func()          // see Options.Lend; may be nil
	disk    *diskGauge
	stats   storeStats
	tables  layout.Tables
	points  pointReads
	group   *commitGroup
	buffer  *writebuffer.Buffer
	repeats logging.Repeats
	refusal refusal
	long    longRows

	flushing   sync.Mutex   // held by a flush of the write buffer, before its locks
	copying    sync.RWMutex // shared by the copies of the store that are under way
	unbuffered atomic.Int64 // bytes that have bypassed the write buffer since limitUnbuffered last began a flush

	snapshots snapshots
	bundled   bundledBatches

	tiering tiering
	backoff compaction.Backoff
	gate    *compaction.Gate // nil without a tier
	copies  *databaseCopies  // nil without a tier
	heads   keyHeads

	deferred deferredRows

	pacer       *compaction.Pacer
	compression compaction.Compression
	level0      compaction.Level0 // counted after each flush of the write buffer

	pebbleStall  writebuffer.Stall // Pebble's memtables or its level 0 are full
	ceilingStall ceilingStall

	damage *damage.Tracker
	losing sync.Mutex // held while the lost spans change

	start    identity // as read at Open, with the new incarnation
	wasClean bool
	recovery damage.Recovery

	unmarked   atomic.Bool // something was written since the last high-water mark
	syncMu     sync.Mutex  // one mark at a time
	markWanted chan struct{}
	released   chan struct{} // capacity 1: there may be logs to remove
	failedJob  chan struct{} // capacity 1: a flush or a compaction has failed
	emptied    chan struct{} // capacity 1: all data rows were dropped
	unsaved    sync.Map      // names of which the last SaveState failed: what is saved is out of date
	closed     atomic.Bool
	end        func()        // closes ending, once
	ending     chan struct{} // closed when Close begins
	stop       <-chan struct{}
	cancel     func() // closes stop
	scheduler  *compaction.Scheduler
	wg         sync.WaitGroup
}

type storeStats struct {
	applies, freeing, bytesIn, diskReads, refused atomic.Int64
	dead                                          compaction.DeadBytes

	warmed, scanMisses atomic.Int64 // see Warmer
}

// Get returns the row under key, appended to dst; nil, nil when there is none. The bytes are the caller's.
// ErrQuarantined: there is something, but its bytes are bad. ErrUnreachable: the storage tier does not answer.
func (s *Store) Get(dst, key []byte) ([]byte, error) {
	row, err := s.get(dst, key)
	if s.damage.IsLost(key) { // looked at after the row: it may just have gone
		return nil, s.damage.Quarantine(key, damage.ErrLost)
	}
	s.stats.dead.Saw(key, row)
	return row, err
}

// prefetchKeys is how many keys one Prefetch looks at.
const prefetchKeys = 16

// Prefetch says that the rows under a few keys will be read soon. It does not wait for the disk. The key of a head counts as in Warmer.Fetch.
func (s *Store) Prefetch(keys [][]byte) {
	if s.cache == nil {
		return
	}
	rows := make([][]byte, 0, prefetchKeys)
	for _, key := range keys[:min(len(keys), prefetchKeys)] {
		row, _ := object.CutHeadKey(key)
		rows = append(rows, row)
	}
	missing := s.cache.Prefetch(rows)
	if missing == 0 {
		return
	}
	s.buffer.Prefetch(rows, missing)
	if len(keys) > 1 && s.points.Cold() { // a single read has nothing to overlap with
		for left := s.buffer.Unknown(rows, missing); left != 0; left &= left - 1 {
			Warmer{s}.Fetch(keys[bits.TrailingZeros32(left)])
		}
	}
}

// get is Get without regard to what is lost.
func (s *Store) get(dst, key []byte) ([]byte, error) {
	switch {
	case !s.heads.standIn():
	case object.IsStringRow(key):
		return s.heads.stringRow(dst, key)
	case layout.IsKeyRow(key) && (Warmer{s}).needsTables(key):
		if head := s.heads.expired(dst, key); head != nil {
			return head, nil
		}
	}
	return s.stored(dst, key)
}

// stored is get without regard to heads.
func (s *Store) stored(dst, key []byte) ([]byte, error) {
	if s.caches(key) {
		if row, ok := s.cache.Get(dst, key); ok {
			return row, nil
		}
	}
	if s.copies.covers(key) && s.refuse() == nil {
		return s.copies.get(dst, key)
	}
	if row, err := s.resolved(dst, key); row != nil || err != nil {
		return row, err
	}
	return s.load(dst, key)
}

// caches reports whether a row belongs in the row cache. Elements that only scans read would push other rows out.
func (s *Store) caches(key []byte) bool {
	_, deferred := object.CutDeferredKey(key)
	return s.cache != nil && !deferred && !object.IsSide(key) && !layout.IsOutbox(key) && layout.FoundByKey(key) && !layout.IsRegister(key)
}

// load reads a stored row into the cache.
func (s *Store) load(dst, key []byte) ([]byte, error) {
	row, fromTable, err := s.read(dst, key)
	if fromTable {
		s.stats.diskReads.Add(1)
	}
	if row == nil {
		return nil, err
	}
	if s.caches(key) {
		s.cache.Put(key, row[len(dst):])
	}
	if fromTable {
		s.addMissingHead(key, row[len(dst):])
	}
	return row, nil
}

// read appends a stored row, without regard to the row cache.
func (s *Store) read(dst, key []byte) (row []byte, fromTable bool, err error) {
	switch {
	case s.closed.Load():
		return nil, false, ErrClosed
	case layout.IsSideEntry(key):
		row, err = s.scanRow(dst, key)
		return row, false, err
	case layout.IsBuffered(key):
		if row, found := s.buffer.Get(dst, key); found != rowbuffer.Unknown {
			row, err = s.buffered(dst, key, row)
			return row, false, err
		}
	case layout.IsRegister(key):
		if row, found := s.buffer.GetRegister(dst, key); found {
			return row, false, nil
		}
		if err := s.buffer.ShowRegisters(); err != nil {
			return nil, false, err
		}
	}
	row, err = s.readTables(dst, key)
	return row, true, err
}

// readTables appends a row that the write buffer lacks.
func (s *Store) readTables(dst, key []byte) ([]byte, error) {
	row, answer := s.points.find(dst, key)
	if answer == lookup.Unknown {
		var err error
		if row, err = s.find(dst, key, true); pebble.IsCorruptionError(err) {
			row, err = s.find(dst, key, false) // it may have been a bloom filter
		}
		if errors.Is(err, ErrUnreachable) { // an iterator also reads the replaced versions of a local row
			row, err = getNewest(s.db, dst, key)
		}
		if err != nil {
			return nil, s.damage.ReadError(key, err)
		}
	}
	if row == nil {
		return nil, nil
	}
	if layout.HasRowCodec(key) {
		if err := object.CheckRow(row[len(dst):]); err != nil {
			return nil, s.damage.Quarantine(key, err)
		}
	}
	return row, nil
}

// find appends a row that Pebble has; nil for none. Without filters it needs more blocks.
func (s *Store) find(dst, key []byte, filters bool) ([]byte, error) {
	// A data row that gets here usually exists, and the filter of a bottom table can have megabytes.
	o := pebble.IterOptions{UseL6Filters: !layout.IsBuffered(key), OnlyReadGuaranteedDurable: layout.IsBuffered(key)}
	if s.tiering.on() { // without the bound, a seek goes on to the next table, which may be remote
		o.UseL6Filters, o.UpperBound = true, append(bytes.Clone(key), 0)
		o.PointKeyFilters = s.tiering.blockFilters(key, o.UpperBound)
	}
	if !filters { // the next table may be the damaged table
		o.UpperBound = append(bytes.Clone(key), 0)
	}
	it, err := s.db.NewIter(&o)
	if err != nil {
		return nil, err
	}
	seek := it.SeekGE
	if filters {
		seek = it.SeekPrefixGE
	}
	var row []byte
	if seek(key) && bytes.Equal(it.Key(), key) {
		var v []byte
		if v, err = it.ValueAndErr(); err == nil {
			if p, long := layout.ParseStub(v); long && layout.HasRowCodec(key) {
				row, err = appendPieces(dst, it, &p)
			} else {
				row = append(dst, v...)
			}
		}
	}
	return row, errors.Join(err, it.Close())
}

// getNewest appends a row, and reads no level below the first level that has it. It returns nil if there is no row.
func getNewest(db *pebble.DB, dst, key []byte) ([]byte, error) {
	v, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer closer.Close()
	if p, long := layout.ParseStub(v); long && layout.HasRowCodec(key) {
		return appendLong(dst, db, &p)
	}
	return append(dst, v...), nil
}

// buffered returns a row that the write buffer had, nil when it had a removal.
func (s *Store) buffered(dst, key, row []byte) ([]byte, error) {
	if row == nil {
		return nil, nil
	}
	if p, long := layout.ParseStub(row[len(dst):]); long {
		row, err := appendLong(dst, s.db, &p)
		if err != nil {
			return nil, s.damage.ReadError(key, err)
		}
		return row, nil
	}
	return row, nil
}

// complain logs an error of the background work, each text once a minute: Pebble repeats a failed step many times a second.
func (s *Store) complain(text string) {
	if admitted, _ := s.repeats.Admit(text); admitted {
		s.opts.Log(text)
	}
}

// pointReads reads rows by their keys through package lookup, and keeps that in step with Pebble's tables.
//
// Invariant: the write buffer forgets a row only after an update has seen the table with it. A refresh follows each ingestion and excision.
type pointReads struct {
	*lookup.Tables
	flushes lookup.Flushes
	changed chan struct{} // capacity 1: there are tables to load
	removed chan struct{} // capacity 1: Pebble has removed a table
}

// lookupFiles returns how many of the open tables belong to package lookup. The others are Pebble's.
func lookupFiles(openTables int) int { return openTables / 2 }

// open takes its memory from the block cache and MoreIndexBytes in proportion, and leaves a quarter of the cache to scans.
// It reads no table. New tables of data rows and heads are loaded at once,
// while the page cache has them, and all others at their first read.
func (p *pointReads) open(ts *layout.Tables, blocks *pebble.Cache, disk *pace.DiskCongestion, o Options) {
	reading := ts.Options.Clone()
	reading.EnsureDefaults()
	ofBlocks := o.BlockCacheBytes * 3 / 4
	blocksShare := float64(ofBlocks) / float64(max(ofBlocks+o.MoreIndexBytes, 1))
	p.Tables = lookup.New(lookup.Options{
		FS: ts.FS, Dir: ts.Dir, Reader: reading.MakeReaderOptions(), List: ts.Levels, Flushes: &p.flushes, SlowReads: ts.Tier != nil,
		MaxBytes: ofBlocks + o.MoreIndexBytes, MaxFiles: lookupFiles(o.MaxOpenFiles),
		Reserve: func(bytes int) func() { return blocks.Reserve(int(float64(bytes) * blocksShare)) },
		Demand:  func() { poke(p.changed) },
		Watch:   disk.Watch, WatchAwait: disk.WatchBackground,
		Eager: func(first []byte) bool {
			_, head := object.CutHeadKey(first)
			return head || len(first) > 0 && first[0] == object.SpaceData
		},
	})
	p.Refresh()
}

// flushed takes in the tables of a flush.
func (p *pointReads) flushed() {
	p.Update()
	poke(p.changed)
}

// pauseATable is about fifty times what a listing costs for each table.
const pauseATable = 50 * time.Microsecond

// relist takes in the results of compactions, and closes the files that Pebble has removed. It returns the pause until the next call.
func (p *pointReads) relist() time.Duration {
	p.Refresh()
	poke(p.changed)
	return time.Duration(p.Len()) * pauseATable
}

// find appends a data row that the write buffer lacks. Unknown means that Pebble must be asked.
func (p *pointReads) find(dst, key []byte) ([]byte, lookup.Answer) {
	if !layout.IsBuffered(key) {
		return nil, lookup.Unknown
	}
	if !layout.FoundByKey(key) {
		if p.Lacks(key) { // a replica looks for each element that is pushed
			return nil, lookup.Absent
		}
		return nil, lookup.Unknown
	}
	row, answer := p.Find(dst, key)
	if answer == lookup.Found {
		if _, long := layout.ParseStub(row[len(dst):]); long {
			return nil, lookup.Unknown
		}
	}
	return row, answer
}

// load reads the filters and indexes that are wanted. It ends early when stop is closed.
func (p *pointReads) load(yield func(), stop <-chan struct{}) {
	p.Load(func() bool {
		yield()
		select {
		case <-stop:
			return false
		default:
			return true
		}
	})
}

// Warmer lets a caller wait for the disk before it takes the lock that Get needs. It fills no row cache, so its methods may overlap with a
// write of the same key.
type Warmer struct{ Store *Store }

// Misses grows with each block that Get has waited for, and with each block from the storage tier.
func (w Warmer) Misses() int64 { return w.Store.points.Misses() + w.Store.tiering.fetches() }

// WaitsForTier reports whether any goroutine is reading rows of the storage tier.
func (w Warmer) WaitsForTier() bool { return w.Store.tiering.on() && w.Store.tiering.tier.Awaited() }

// waits runs read, and reports whether it has waited. It may take a concurrent read of the tier for its own.
func (w Warmer) waits(read func()) bool {
	before := w.Store.tiering.fetches()
	return sys.ReadsDisk(read) || w.Store.tiering.fetches() != before
}

// mayFetchPieces reports whether a row may have pieces in the tier.
func (w Warmer) mayFetchPieces(key []byte) bool { return w.Store.tiering.on() && w.Store.long.may(key) }

// Fetch begins to read a row's block, and does not wait. It reports whether a Get might have to wait.
// The key of a head (object.HeadPrefix) stands for that head, or for its key row if there is no head. See also object.ShortStringSub.
func (w Warmer) Fetch(key []byte) (pending bool) {
	if owner, short := object.CutShortString(key); short {
		key, pending = w.shortString(owner, false)
		return pending || key != nil && w.Fetch(key)
	}
	row, pending := w.warmStandIns(key, false)
	if row == nil {
		return pending
	}
	key = w.source(row)
	if key == nil {
		return pending
	}
	missing, known := w.Store.points.Warm(key, false)
	return pending || missing || !known || w.mayFetchPieces(key)
}

// Warm returns when a row's block is in memory. It reports whether it had to wait for the disk. It takes the same keys as Fetch.
func (w Warmer) Warm(key []byte) (waited bool) {
	if owner, short := object.CutShortString(key); short {
		key, waited = w.shortString(owner, true)
		return key != nil && w.Warm(key) || waited
	}
	row, waited := w.warmStandIns(key, true)
	waited = row != nil && w.warmRow(row) || waited
	if waited {
		w.Store.stats.warmed.Add(1)
	}
	return waited
}

// warmStandIns warms a key's deferred row, and its head if that will do. It returns the key of the row that is still needed, or nil.
func (w Warmer) warmStandIns(key []byte, wait bool) (row []byte, missing bool) {
	row, headSuffices := object.CutHeadKey(key)
	if at := w.Store.deferred.keyOf(row); at != nil && w.needsTables(row) {
		var found bool
		missing, found = w.probe(at, wait)
		headSuffices = headSuffices || found
	}
	if !headSuffices {
		return row, missing
	}
	headMissing, settled := w.warmHead(row, wait)
	if settled {
		row = nil
	}
	return row, missing || headMissing
}

// probe is Warm or Fetch for a row that is never in the row cache. found is true if there may be such a row.
func (w Warmer) probe(key []byte, wait bool) (missing, found bool) {
	s := w.Store
	if found := s.buffer.Has(key); found != rowbuffer.Unknown {
		return false, found == rowbuffer.Set
	}
	missing, answer := s.points.Probe(key, wait)
	switch {
	case answer != lookup.Unknown:
		return missing, answer == lookup.Found
	case !wait:
		return true, true
	}
	var row []byte
	missing = w.waits(func() { row, _ = s.find(nil, key, true) }) || missing // an unreadable row counts as absent
	return missing, row != nil
}

// shortString returns the key of the string row behind a key row; nil if the string is long, or not detached. missing reports whether the
// key row was not in memory. Without wait, the result is nil then.
func (w Warmer) shortString(owner []byte, wait bool) (key []byte, missing bool) {
	s := w.Store
	var row []byte
	switch {
	case s.closed.Load():
	case !w.needsTables(owner):
		var found rowbuffer.Found
		if row, found = s.buffer.Get(nil, owner); found == rowbuffer.Unknown && s.cache != nil {
			row, _ = s.cache.Get(nil, owner)
		}
	case w.source(owner) != nil:
		var known bool
		if missing, known = s.points.Warm(owner, wait); known && (wait || !missing) {
			row, _ = s.points.find(nil, owner)
		}
	}
	if n := object.PeekDetached(row); n == 0 || n > object.ShortStringBytes {
		return nil, missing
	}
	return object.AppendStringSub(bytes.Clone(owner)), missing
}

func (w Warmer) warmRow(key []byte) (waited bool) {
	key = w.source(key)
	if key == nil {
		return false
	}
	s := w.Store
	waited, known := s.points.Warm(key, true)
	if !known || w.mayFetchPieces(key) {
		waited = w.waits(func() { _, _ = s.find(nil, key, true) }) || waited // Get will meet an error again
	}
	return waited
}

// WatchScan runs a scan, and counts it in Metrics.LockedMisses if it reads from the disk.
func (w Warmer) WatchScan(scan func()) {
	if missed := w.waits(scan); missed {
		w.Store.stats.scanMisses.Add(1)
	}
}

// source returns the key of the data row that Get would read from the tables; nil if it would read none.
func (w Warmer) source(key []byte) []byte {
	heads := &w.Store.heads
	if heads.standIn() && object.IsStringRow(key) {
		if owner := key[:object.KeyRowLen(key)]; w.needsTables(owner) && heads.expired(nil, owner) != nil {
			return owner
		}
	}
	if !w.needsTables(key) || heads.expired(nil, key) != nil {
		return nil
	}
	return key
}

// needsTables reports whether Get would look for a data row in the tables by its key.
func (w Warmer) needsTables(key []byte) bool {
	s, keys := w.Store, [][]byte{key}
	switch {
	case s.closed.Load(), !layout.FoundByKey(key) && !s.tiering.on():
		return false
	case s.cache != nil && s.cache.Prefetch(keys) == 0:
		return false
	}
	return s.buffer.Unknown(keys, 1) != 0
}
