package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/tier"
)

// TierOf returns the storage tier of a store, or nil. The store runs and closes it.
func TierOf(s *Store) *tier.Tier { return s.tiering.tier }

// tiering is the storage tier of a store. Its methods also work without a tier.
type tiering struct {
	tier   *tier.Tier // nil: none
	moving sync.WaitGroup
}

// open returns the file system through which all tables must be read.
func (t *tiering) open(site tier.Site, o *tier.Options) (_ vfs.FS, err error) {
	if o == nil {
		return site.FS, tier.CheckUnused(site)
	}
	t.tier, err = tier.Open(site, *o)
	if err != nil {
		return site.FS, err
	}
	if hints, ok := site.FS.(logfs.PageCache); ok {
		return pageCacheFS{t.tier.FS(), hints}, nil
	}
	return t.tier.FS(), nil
}

// pageCacheFS passes the hints about logs to the file system below the tier.
type pageCacheFS struct {
	vfs.FS
	logfs.PageCache
}

func (t *tiering) on() bool { return t.tier != nil }

// tune adapts Pebble to tables that are slow to read.
func (t *tiering) tune(o *pebble.Options) {
	if t.on() {
		o.BlockPropertyCollectors = append(o.BlockPropertyCollectors, lookup.NewBlockCollector)
		o.Experimental.ReadSamplingMultiplier = -1            // reads must cause no compactions
		o.L0StopWritesThreshold = 4 * compaction.L0Stop       // compaction.Gate stops writes instead
		o.Experimental.TombstoneDenseCompactionThreshold = -1 // the reclaimer decides when dead rows are worth a download
	}
}

// blockFilters lets an iterator over [lo, hi) skip the blocks that only surround that range.
func (t *tiering) blockFilters(lo, hi []byte) []pebble.BlockPropertyFilter {
	if !t.on() {
		return nil
	}
	f := lookup.NewBlockFilter(lo, hi)
	if f == nil {
		return nil
	}
	return append(make([]pebble.BlockPropertyFilter, 0, 2), f) // Pebble appends its own filter
}

// interrupt ends all remote reads, so that Close waits for no compaction.
func (t *tiering) interrupt() {
	if t.on() {
		t.tier.Interrupt()
	}
}

// close returns when nothing changes the directory any more. REQUIRES: the context of the mover has ended.
func (t *tiering) close() error {
	if !t.on() {
		return nil
	}
	t.moving.Wait()
	return t.tier.Close()
}

// fetches returns how many blocks were read from the tier.
func (t *tiering) fetches() int64 {
	if !t.on() {
		return 0
	}
	return t.tier.Fetches()
}

// savedBytes returns how much less disk space the store takes than Pebble counts.
func (t *tiering) savedBytes() int64 {
	if !t.on() {
		return 0
	}
	s := t.tier.Status()
	return s.RemoteBytes - s.StubBytes - s.CacheBytes
}

// tierHost implements tier.Host.
type tierHost struct {
	tables *layout.Tables
	damage *damage.Tracker
	disk   *diskGauge
	// Tables of level 0 may move once no rows were flushed for idleAfter. Compacting them instead would rewrite all remote tables below them.
	idleAfter time.Duration

	mu      sync.Mutex
	newest  uint64    // the highest number of a table with rows in level 0
	flushed time.Time // when that table was first seen
}

// Tables returns the deepest level first, and the oldest table of a level first.
func (h *tierHost) Tables() ([]tier.Table, error) {
	live, err := h.tables.List()
	if err != nil {
		return nil, err
	}
	slices.SortFunc(live, func(a, b layout.Table) int { return cmp.Or(b.Level-a.Level, cmp.Compare(a.Number, b.Number)) })
	idle := h.level0Idle(live)
	all := make([]tier.Table, len(live))
	for i, t := range live {
		all[i] = tier.Table{Name: t.Name, Size: t.Size, Movable: (t.Level > 0 || idle) && movable(t.First, t.Last)}
	}
	return all, nil
}

func (h *tierHost) level0Idle(live []layout.Table) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range live {
		if t.Level == 0 && t.Number > h.newest && movable(t.First, t.Last) {
			h.newest, h.flushed = t.Number, time.Now()
		}
	}
	return time.Since(h.flushed) >= h.idleAfter
}

// RowBytes precedes each upload. It waits for a running cut, which has no copies of the blocks of newer tables.
func (h *tierHost) RowBytes(name string) (int64, error) {
	release, err := h.damage.HoldCuts()
	if err != nil {
		return 0, err
	}
	defer release()
	return rowBytes(h.tables.FS, name, h.tables.Options)
}

func (h *tierHost) FreeBytes() int64 { return Disk{gauge: h.disk}.Spare() }

// movable reports whether a table with these bounds has only data rows, or only their pieces. last may be the end of a range deletion.
func movable(first, last []byte) bool {
	within := func(space byte, end ...byte) bool {
		return len(first) > 0 && first[0] == space && bytes.Compare(last, end) <= 0
	}
	return within(object.SpaceData, object.SpaceData+1) || within(layout.SpacePieces, layout.SpacePieces, layout.LocalPieces)
}

// rowBytes returns where the data blocks of a table end.
func rowBytes(fs vfs.FS, name string, o *pebble.Options) (int64, error) {
	f, err := damage.OpenTable(fs, name, o)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	rows, _, err := f.Blocks()
	if len(rows) == 0 {
		return 0, err
	}
	last := rows[len(rows)-1]
	return int64(last.Offset + last.Length + block.TrailerLen), nil
}

// OpenTier opens the storage tier of a directory that has no store yet, so that the tables of a copy can move there. Close it before Adopt.
func OpenTier(dir string, o tier.Options) (*tier.Tier, error) {
	usual := Options{}.withDefaults()
	return tier.Open(tier.Site{FS: usual.FS, Dir: dir, Rows: RowsPath(dir), BootID: usual.BootID()}, o)
}

// MovableBytes returns how many leading bytes of a copy's table may move to a storage tier. It returns 0 for a table that must stay
// local, and for a table that cannot be read: the store reports that damage later.
func MovableBytes(name string) int64 {
	o := new(pebble.Options)
	o.EnsureDefaults()
	t, err := damage.OpenTable(vfs.Default, name, o)
	if err != nil {
		return 0
	}
	defer t.Close()
	first, firstErr := t.Nearest([]byte{0}, false)
	last, lastErr := t.Nearest([]byte{0xff}, true)
	n, err := rowBytes(vfs.Default, name, o)
	if errors.Join(firstErr, lastErr, err) != nil || !movable(first, last) {
		return 0
	}
	return n
}

// databaseCopies keeps copies of the database rows among the states, which never move to the tier. A node needs these rows to start.
// It is nil in a store without a tier.
//
//	'm' 08                  the last incarnation that has kept the copies, u64
//	'm' 08 'c' slot:2       empty: the copies of this slot are complete
//	'm' 08 'd' slot:2 db    the row
//
// Invariant: a write changes a row and its copy in one batch.
type databaseCopies struct {
	db    *pebble.DB
	disk  *diskGauge
	load  func(dst, key []byte) ([]byte, error) // reads the original
	apply func(*pebble.Batch) error

	writing sync.RWMutex // shared by the writes of database rows, and held by complete
}

func copyKey(key ...byte) []byte {
	return append([]byte{object.SpaceState, layout.StateCopies}, key...)
}

func completeKey(key []byte) []byte { return copyKey('c', key[1], key[2]) }

// covers reports whether a row has a copy.
func (c *databaseCopies) covers(key []byte) bool {
	return c != nil && layout.IsDatabaseKey(key) && key[3] < object.DBCount
}

// begin deletes the copies, unless the last run has kept them and no row was lost since.
func (c *databaseCopies) begin(last, now object.Incarnation, lostRows bool) error {
	keeper, err := getNewest(c.db, nil, copyKey())
	stale := err != nil || lostRows || !bytes.Equal(keeper, binary.BigEndian.AppendUint64(nil, uint64(last)))
	b := c.db.NewBatch()
	if stale {
		err = b.DeleteRange(copyKey(), copyKey(0xff), nil)
	}
	err = errors.Join(err, b.Set(copyKey(), binary.BigEndian.AppendUint64(nil, uint64(now)), nil), b.Commit(pebble.Sync), b.Close())
	if err != nil {
		return fmt.Errorf("engine: keep copies of the database rows: %w", err)
	}
	return nil
}

// get appends a database row. The first call for a slot reads the originals.
func (c *databaseCopies) get(dst, key []byte) ([]byte, error) {
	note, err := getNewest(c.db, []byte{}, completeKey(key))
	if err == nil && note == nil {
		err = c.complete(key)
	}
	if errors.Is(err, ErrUnreachable) {
		return nil, err
	}
	if err == nil {
		row, err := getNewest(c.db, dst, copyKey(key...))
		if err == nil && (row == nil || object.CheckRow(row[len(dst):]) == nil) {
			return row, nil
		}
	}
	return c.load(dst, key)
}

var errCopyLater = errors.New("engine: database rows cannot be copied now")

// complete copies all database rows of a key's slot. It waits for no write, because that write may be waiting for a flush.
func (c *databaseCopies) complete(key []byte) (err error) {
	locked := !c.disk.exhausted() && c.writing.TryLock()
	if !locked {
		return errCopyLater
	}
	defer c.writing.Unlock()
	b := c.db.NewBatch()
	defer func() { err = errors.Join(err, b.Close()) }()
	for db := range uint8(object.DBCount) {
		original := object.AppendDatabaseKey(nil, object.Slot(binary.BigEndian.Uint16(key[1:])), db)
		row, err := c.load(nil, original)
		if row != nil {
			err = b.Set(copyKey(original...), row, nil)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(b.Set(completeKey(key), nil, nil), c.apply(b))
}

// changesDatabases reports whether a write may change a database row.
func changesDatabases(w object.Write) bool {
	if w.End == nil {
		return layout.IsDatabaseKey(w.Key)
	}
	_, _, some := layout.KeyRowSlots(w.Key, w.End)
	return some && !(len(w.Key) > layout.DatabaseKeyLen && bytes.HasPrefix(w.End, w.Key[:layout.DatabaseKeyLen]))
}

// follow adds to a batch what the writes do to the copies. Call done when the batch is visible.
func (c *databaseCopies) follow(b *pebble.Batch, ws []object.Write) (done func(), err error) {
	before := b.Count()
	for _, w := range ws {
		switch {
		case !changesDatabases(w):
		case w.End != nil:
			err = errors.Join(err, b.DeleteRange(copyKey(object.MaxKey(w.Key, []byte{object.SpaceData})...), copyKey(w.End...), nil))
		default:
			err = errors.Join(err, layout.Put(b, copyKey(w.Key...), w.Row))
		}
	}
	if b.Count() == before {
		return func() {}, err
	}
	c.writing.RLock()
	return c.writing.RUnlock, err
}
