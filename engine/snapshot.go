package engine

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
)

// snapshots are the open snapshots of a store. Close of the store closes them, since who reads one may be waiting for a client that does
// not read.
type snapshots struct {
	mu   sync.Mutex
	open map[*snapshot]struct{}
	done bool // there are no more
}

// snapshot is the store as it was when SnapshotSlot was called.
type snapshot struct {
	s  *Store
	mu sync.Mutex       // held during each Scan
	db *pebble.Snapshot // guarded by mu; nil once it was closed
	// live: it shows the store as it is, because no files can be created. The store takes no writes meanwhile.
	live bool // guarded by mu
}

// SnapshotSlot returns the rows of a slot as they are now. Of other slots it may show older versions. It costs little, but what is replaced or
// removed keeps its room on the disk until the snapshot is closed. Once the store is closed its methods return ErrClosed.
func (s *Store) SnapshotSlot(slot object.Slot) object.Snapshot {
	v := &snapshot{s: s}
	all := &s.snapshots
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.done {
		return v
	}
	if all.open == nil {
		all.open = make(map[*snapshot]struct{})
	}
	all.open[v] = struct{}{}
	err := s.buffer.WhileDrained(int(slot), int(slot), func() error {
		v.db = s.db.NewSnapshot()
		return nil
	})
	if v.live = errors.Is(err, ErrNoFiles); err != nil { // else it has latched
		delete(all.open, v)
	}
	return v
}

// Scan implements object.Snapshot. It does not use the row cache.
func (v *snapshot) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.live {
		return v.s.Scan(lo, hi, fn)
	}
	if v.db == nil {
		return ErrClosed
	}
	open := func(lo, hi []byte) (*pebble.Iterator, error) {
		return v.db.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi, PointKeyFilters: v.s.tiering.blockFilters(lo, hi)})
	}
	return v.s.scan(open, scanMode{}, lo, hi, fn)
}

// Close implements object.Snapshot.
func (v *snapshot) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.live = false
	if v.db == nil {
		return nil
	}
	db := v.db
	v.db = nil
	v.s.snapshots.mu.Lock()
	delete(v.s.snapshots.open, v)
	v.s.snapshots.mu.Unlock()
	return db.Close()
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
