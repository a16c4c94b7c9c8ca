package servertest

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/memstore"
)

// FailingStore is the store in memory, but its reads fail on demand.
type FailingStore struct {
	*memstore.Locked
	mu      sync.Mutex
	failure error
}

// SetFailure makes reads fail with err, or succeed again if err is nil.
func (f *FailingStore) SetFailure(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failure = err
}

// Get implements cluster.Store.
func (f *FailingStore) Get(dst, key []byte) ([]byte, error) {
	f.mu.Lock()
	err := f.failure
	f.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return f.Locked.Get(dst, key)
}

// brokenStore is a store that refuses writes while an error is set.
type brokenStore struct {
	cluster.Store
	why *atomic.Pointer[error]
}

func (b brokenStore) Apply(ws []object.Write) (object.Commit, error) {
	if why := b.why.Load(); why != nil {
		return nil, *why
	}
	return b.Store.Apply(ws)
}

// ApplyFreeing succeeds on a full disk, which has a reserve.
func (b brokenStore) ApplyFreeing(ws []object.Write) (object.Commit, error) {
	if why := b.why.Load(); why != nil && errors.Is(*why, ErrDiskFull) {
		return b.Store.Apply(ws)
	}
	return b.Apply(ws)
}

// fullDisks implements local.Disks. Every node knows at once whose disk is full.
type fullDisks struct {
	self   object.NodeID
	errors []atomic.Pointer[error] // Cluster.WriteErrors
}

func (d fullDisks) Full(id object.NodeID) bool {
	why := d.errors[id-1].Load()
	return why != nil && errors.Is(*why, ErrDiskFull)
}

func (d fullDisks) RecentlyFull() bool { return d.Full(d.self) }
func (fullDisks) CanCatchUp() bool     { return true }

// ErrDiskFull in Cluster.WriteErrors makes the disk of a node full.
var ErrDiskFull = errors.New("the disk is full")

func storeError(err error) (resp.Error, bool) {
	return resp.ErrDiskFull, errors.Is(err, ErrDiskFull)
}

// Meter counts the work of stores.
type Meter struct {
	RowsRead, BytesRead, RowsWritten, BytesWritten atomic.Int64
	// RowsSkipped are the removed rows that scans have passed in uncompacted stores.
	RowsSkipped atomic.Int64
}

// removedRow is the row of a removed element in an uncompacted store.
const removedRow = "\xffremoved"

type rowFunc = func(key, row []byte) bool

func (m *Meter) read(key, row []byte) {
	m.RowsRead.Add(1)
	m.BytesRead.Add(int64(len(key) + len(row)))
}

func (m *Meter) scanning(fn rowFunc) rowFunc {
	return func(key, row []byte) bool {
		if string(row) == removedRow {
			m.RowsSkipped.Add(1)
			return true
		}
		m.read(key, row)
		return fn(key, row)
	}
}

// meteredStore counts the work of a store and its snapshots.
type meteredStore struct {
	cluster.Store
	*Meter
	// uncompacted makes scans pass the removed elements, as in Pebble before a compaction.
	uncompacted bool
}

func (s meteredStore) Get(dst, key []byte) ([]byte, error) {
	row, err := s.Store.Get(dst, key)
	if string(row) == removedRow {
		row = nil
	}
	s.read(key, row)
	return row, err
}

func (s meteredStore) Apply(ws []object.Write) (object.Commit, error) {
	ws = memstore.Unbundled(ws)
	if s.uncompacted {
		ws = slices.Clone(ws)
	}
	for i, w := range ws {
		s.RowsWritten.Add(1)
		s.BytesWritten.Add(int64(len(w.Key) + len(w.Row)))
		_, deferred := object.CutDeferredKey(w.Key) // a Deferrer reads such rows from the store below
		if s.uncompacted && w.Row == nil && w.End == nil && object.KeyRowLen(w.Key) > 0 && !deferred {
			ws[i].Row = []byte(removedRow)
		}
	}
	return s.Store.Apply(ws)
}

func (s meteredStore) Scan(lo, hi []byte, fn rowFunc) error {
	return s.Store.Scan(lo, hi, s.scanning(fn))
}

func (s meteredStore) ScanBack(lo, hi []byte, fn rowFunc) error {
	return s.Store.ScanBack(lo, hi, s.scanning(fn))
}

func (s meteredStore) SnapshotSlot(slot object.Slot) object.Snapshot {
	return meteredSnapshot{s.Store.SnapshotSlot(slot), s.Meter}
}

type meteredSnapshot struct {
	object.Snapshot
	*Meter
}

func (s meteredSnapshot) Scan(lo, hi []byte, fn rowFunc) error {
	return s.Snapshot.Scan(lo, hi, s.scanning(fn))
}
