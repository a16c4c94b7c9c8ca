package server

import (
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
)

// meter counts the work of stores.
type meter struct {
	rowsRead, bytesRead, rowsWritten, bytesWritten atomic.Int64
	// rowsSkipped are the removed rows that scans have passed in uncompacted stores.
	rowsSkipped atomic.Int64
}

// removedRow is the row of a removed element in an uncompacted store.
const removedRow = "\xffremoved"

type rowFunc = func(key, row []byte) bool

func (m *meter) read(key, row []byte) {
	m.rowsRead.Add(1)
	m.bytesRead.Add(int64(len(key) + len(row)))
}

func (m *meter) scanning(fn rowFunc) rowFunc {
	return func(key, row []byte) bool {
		if string(row) == removedRow {
			m.rowsSkipped.Add(1)
			return true
		}
		m.read(key, row)
		return fn(key, row)
	}
}

// meteredStore counts the work of a store and its snapshots.
type meteredStore struct {
	cluster.Store
	*meter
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
	if s.uncompacted {
		ws = slices.Clone(ws)
	}
	for i, w := range ws {
		s.rowsWritten.Add(1)
		s.bytesWritten.Add(int64(len(w.Key) + len(w.Row)))
		if s.uncompacted && w.Row == nil && w.End == nil && object.KeyRowLen(w.Key) > 0 {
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
	return meteredSnapshot{s.Store.SnapshotSlot(slot), s.meter}
}

type meteredSnapshot struct {
	object.Snapshot
	*meter
}

func (s meteredSnapshot) Scan(lo, hi []byte, fn rowFunc) error {
	return s.Snapshot.Scan(lo, hi, s.scanning(fn))
}
