package engine

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
)

// Scan calls fn for the rows in [lo, hi) in ascending order, as they were when it began. key and row are valid only during
// fn; false ends the scan. A damaged row ends it with a QuarantinedError: a caller that can do without goes on
// behind the error's Key.
func (s *Store) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scan(s.iterate, scanMode{}, lo, hi, fn)
}

// ScanBack is Scan in descending order. It shows deferred rows as they are stored, so use it only within one key or for other rows.
func (s *Store) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scan(s.iterate, scanMode{back: true}, lo, hi, fn)
}

// rowAt returns the row that an iterator is at, a long one put together, after a look at its checksum.
func rowAt(it *pebble.Iterator) ([]byte, error) {
	row, err := it.ValueAndErr()
	if err != nil || !layout.HasRowCodec(it.Key()) {
		return row, err
	}
	if p, long := layout.ParseStub(row); long {
		if row, err = appendPieces(nil, it, &p); err != nil {
			return nil, err
		}
	}
	return row, object.CheckRow(row)
}

// scanMode says how a scan moves and reads.
type scanMode struct {
	back   bool
	stored bool                                   // deferred rows are not resolved
	read   func(*pebble.Iterator) ([]byte, error) // nil: rowAt
}

// opener returns an iterator over [lo, hi) of the store as it is, or of a snapshot.
type opener func(lo, hi []byte) (*pebble.Iterator, error)

// firstSpan returns what the first of some spans, in the order of a scan, has in common with its range.
func firstSpan(spans *[]object.Span, back bool, in object.Span) (first object.Span, some bool) {
	if spans == nil {
		return first, false
	}
	for _, s := range *spans {
		if part, ok := s.Clip(in); ok && (back || !some) {
			first, some = part, true
		}
	}
	return first, some
}

// scan is scanPresent, except that a lost span is a row that cannot be read.
func (s *Store) scan(open opener, mode scanMode, lo, hi []byte, fn func(key, row []byte) bool) error {
	lost := s.damage.LostList()
	openUnchanged := func(lo, hi []byte) (*pebble.Iterator, error) {
		it, err := open(lo, hi)
		if err == nil && s.damage.LostList() != lost { // rows may have been removed since
			return nil, errors.Join(s.damage.Quarantine(lo, damage.ErrLost), it.Close())
		}
		return it, err
	}
	gap, some := firstSpan(lost, mode.back, object.Span{Lo: lo, Hi: hi})
	switch {
	case !some:
		return s.scanPresent(openUnchanged, mode, lo, hi, fn)
	case mode.back:
		lo = gap.Hi
	default:
		hi = gap.Lo
	}
	if bytes.Compare(lo, hi) < 0 {
		more := true
		err := s.scanPresent(openUnchanged, mode, lo, hi, func(key, row []byte) bool {
			more = fn(key, row)
			return more
		})
		if err != nil || !more {
			return err
		}
	}
	return s.damage.Quarantine(gap.Lo, damage.ErrLost)
}

// scanPresent calls fn for the stored rows, until fn returns false or a row cannot be read.
func (s *Store) scanPresent(open opener, mode scanMode, lo, hi []byte, fn func(key, row []byte) bool) error {
	if s.closed.Load() {
		return ErrClosed
	}
	it, err := open(lo, object.ResolvedEnd(hi))
	if err != nil {
		return s.damage.ReadError(lo, err)
	}
	damaged := mode.walk(it, s, lo, fn)
	if err := it.Close(); err != nil {
		return errors.Join(s.damage.ReadError(nil, err), damaged)
	}
	return damaged
}

// walk calls fn for the rows of an iterator. It returns the error of a row, and leaves the error of the iterator to the caller.
func (mode scanMode) walk(it *pebble.Iterator, s *Store, lo []byte, fn func(key, row []byte) bool) error {
	if !s.deferred.none.Load() && !mode.back && !mode.stored { // after the iterator was opened: see deferredRows.announce
		return walkResolved(it, s.damage, lo, fn)
	}
	first, next := it.First, it.Next
	if mode.back {
		first, next = it.Last, it.Prev
	}
	read := mode.read
	if read == nil {
		read = rowAt
	}
	for ok := first(); ok; ok = next() {
		key := it.Key()
		row, err := read(it)
		if err != nil {
			return s.damage.ReadError(key, err)
		}
		if !fn(key, row) {
			break
		}
	}
	return nil
}

// walkResolved is walk for a store that may have deferred rows.
func walkResolved(it *pebble.Iterator, tracker *damage.Tracker, lo []byte, fn func(key, row []byte) bool) error {
	r := object.NewResolver(lo, fn)
	for ok := it.First(); ok; ok = it.Next() {
		wanted, more := r.Reach(it.Key())
		if wanted {
			row, err := rowAt(it)
			if err == nil {
				more, err = r.Add(it.Key(), row)
			}
			if err != nil {
				return tracker.ReadError(it.Key(), err)
			}
		}
		if !more {
			return nil
		}
	}
	if it.Error() == nil { // an unreadable block may have the deferred row of the last key
		r.End()
	}
	return nil
}

// ReadRange calls read with a Scanner for many short scans within [lo, hi). The scans share one iterator, because opening an iterator costs
// as much as reading about ten rows. They are cheapest in ascending order, and may be nested.
//
// Each scan shows the rows as they were when ReadRange began, or later. The Scanner is valid during read only, on its goroutine.
func (s *Store) ReadRange(lo, hi []byte, read func(object.Scanner) error) error {
	if s.closed.Load() {
		return ErrClosed
	}
	if s.tiering.on() || s.damage.LostList() != nil { // each scan needs its own block filter, and must stop at a lost span
		return read(s)
	}
	it, err := s.iterate(lo, object.ResolvedEnd(hi))
	if err != nil {
		return s.damage.ReadError(lo, err)
	}
	if s.damage.LostList() != nil { // rows may have been removed since
		err = read(s)
	} else {
		err = read(&sharedIterator{s: s, it: it})
	}
	if closeErr := it.Close(); closeErr != nil && err == nil { // Close repeats the error of the last scan
		return s.damage.ReadError(nil, closeErr)
	}
	return err
}

// sharedIterator is the Scanner of ReadRange.
type sharedIterator struct {
	s    *Store
	it   *pebble.Iterator
	busy bool // a scan is under way
}

// Scan implements object.Scanner.
func (r *sharedIterator) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if r.busy {
		return r.s.scanPresent(r.clone, scanMode{}, lo, hi, fn)
	}
	r.busy = true
	r.it.SetBounds(lo, object.ResolvedEnd(hi))
	damaged := scanMode{}.walk(r.it, r.s, lo, fn)
	r.busy = false
	if err := r.it.Error(); err != nil {
		return errors.Join(r.s.damage.ReadError(nil, err), damaged)
	}
	return damaged
}

func (r *sharedIterator) clone(lo, hi []byte) (*pebble.Iterator, error) {
	return r.it.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: lo, UpperBound: hi}})
}

// scanRow appends a row that only a scan can find; nil for none.
func (s *Store) scanRow(dst, key []byte) (row []byte, err error) {
	end := append(bytes.Clone(key), 0)
	err = s.scanPresent(s.iterate, scanMode{}, end[:len(key):len(key)], end, func(_, found []byte) bool {
		row = append(dst, found...)
		return false
	})
	return row, err
}

// iterate returns an iterator over [lo, hi) that sees all rows as they are now.
func (s *Store) iterate(lo, hi []byte) (*pebble.Iterator, error) {
	return s.buffer.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi, PointKeyFilters: s.tiering.blockFilters(lo, hi)})
}

// snapshots are the open snapshots of a store. Close of the store closes them, since who reads one may be waiting for a client that does
// not read.
type snapshots struct {
	mu   sync.Mutex
	open map[*snapshot]struct{}
	done bool // there are no more
}

// snapshot is the store as it was when SnapshotSlot or SnapshotAll was called.
type snapshot struct {
	s  *Store
	mu sync.Mutex       // held during each Scan
	db *pebble.Snapshot // guarded by mu; nil once it was closed
	// live: it shows the store as it is, because no files can be created. The store takes no writes meanwhile.
	live bool // guarded by mu
	// pinned replaces live in SnapshotAll, whose snapshot may outlast the lack of files. Scans clone it.
	pinned *pebble.Iterator // guarded by mu
	// spoiled reports whether damaged rows may have been cut out of the snapshot, or were lost and no longer count as lost. It may be nil.
	spoiled func() bool
}

// SnapshotSlot returns the rows of a slot as they are now. Of other slots it may show older versions. It costs little, but what is replaced or
// removed keeps its room on the disk until the snapshot is closed. Once the store is closed its methods return ErrClosed.
func (s *Store) SnapshotSlot(slot object.Slot) object.Snapshot {
	return s.newSnapshot(func(v *snapshot) error {
		err := s.buffer.WhileDrained(int(slot), int(slot), v.take)
		v.live = errors.Is(err, ErrNoFiles) // else it has latched
		return err
	})
}

// SnapshotAll is SnapshotSlot for the data rows of all slots. It sorts the write buffer first. Then it calls lock, which must stop all writes
// of data rows, and sorts only the rows that have arrived meanwhile. The snapshot fails once the lost spans change.
func (s *Store) SnapshotAll(lock func() (unlock func())) object.Snapshot {
	const last = object.SlotCount - 1
	if !s.closed.Load() {
		_ = s.buffer.Drain(0, last) // an error comes again below
	}
	defer lock()()
	return s.newSnapshot(func(v *snapshot) error {
		losses := s.damage.Changes()
		v.spoiled = func() bool { return s.damage.Changes() != losses }
		err := s.buffer.WhileDrainedAtOnce(0, last, v.take)
		if errors.Is(err, ErrNoFiles) {
			v.pinned, err = s.iterate(object.AppendSlotKey(nil, 0), object.AppendSlotKey(nil, object.SlotCount))
		}
		return err
	})
}

// newSnapshot registers the snapshot that fill has opened. The snapshot stays empty if the store is closed.
func (s *Store) newSnapshot(fill func(*snapshot) error) *snapshot {
	v := &snapshot{s: s}
	all := &s.snapshots
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.done || fill(v) != nil {
		return v
	}
	if all.open == nil {
		all.open = make(map[*snapshot]struct{})
	}
	all.open[v] = struct{}{}
	return v
}

func (v *snapshot) take() error {
	v.db = v.s.db.NewSnapshot()
	return nil
}

// Scan implements object.Snapshot. It does not use the row cache.
func (v *snapshot) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.live {
		return v.s.Scan(lo, hi, fn)
	}
	if v.db == nil && v.pinned == nil {
		return ErrClosed
	}
	err := v.s.scan(v.iterateLocked, scanMode{}, lo, hi, fn)
	if err == nil && v.spoiled != nil && v.spoiled() {
		return errSpoiled
	}
	return err
}

var errSpoiled = errors.New("engine: damaged rows were replaced after the snapshot was taken")

func (v *snapshot) iterateLocked(lo, hi []byte) (*pebble.Iterator, error) {
	o := &pebble.IterOptions{LowerBound: lo, UpperBound: hi, PointKeyFilters: v.s.tiering.blockFilters(lo, hi)}
	if v.pinned != nil {
		return v.pinned.Clone(pebble.CloneOptions{IterOptions: o})
	}
	return v.db.NewIter(o)
}

// Close implements object.Snapshot.
func (v *snapshot) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.live = false
	var held io.Closer
	switch {
	case v.db != nil:
		held = v.db
	case v.pinned != nil:
		held = v.pinned
	default:
		return nil
	}
	v.db, v.pinned = nil, nil
	v.s.snapshots.mu.Lock()
	delete(v.s.snapshots.open, v)
	v.s.snapshots.mu.Unlock()
	return held.Close()
}

// end closes all snapshots for good. It waits for what is being read of them now.
func (all *snapshots) end() (err error) {
	all.mu.Lock()
	all.done = true
	open := slices.Collect(maps.Keys(all.open)) //lint:sorted their order does not matter
	all.mu.Unlock()
	for _, v := range open {
		err = errors.Join(err, v.Close())
	}
	return err
}
