package engine

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// deferredRows says where a store may have deferred rows: see object.Deferral. Get and Scan show each of them as its key row.
//
// Invariant: the row cache has no key with a deferred row. So a read or write of a cached key looks for none.
type deferredRows struct {
	none   atomic.Bool // there has been no deferred row since the start. Only Deferrer.Follow sets it
	inSlot atomic.Pointer[func(object.Slot) bool]
	met    chan []byte // see Deferrer.Met
}

// metKeys is how many keys wait for the receiver of Deferrer.Met. Further keys are dropped.
const metKeys = 1024

// keyOf returns the engine key of a key row's deferred row; nil if it has none for sure.
func (d *deferredRows) keyOf(key []byte) []byte {
	if d.none.Load() || !object.IsKeyRow(key) {
		return nil
	}
	slot, _, _ := object.ParseScanKey(key)
	if inSlot := d.inSlot.Load(); inSlot != nil && !(*inSlot)(slot) {
		return nil
	}
	return object.AppendDeferredSub(slices.Clip(key))
}

// announce precedes a batch, so that every scan that sees a deferred row of the batch resolves it.
func (d *deferredRows) announce(ws []object.Write) {
	for i := 0; i < len(ws) && d.none.Load(); i++ {
		if _, deferred := object.CutDeferredKey(ws[i].Key); deferred {
			d.none.Store(false)
		}
	}
}

// deferral reads a key's deferred row, and the former row if there is a deferred row. It fills no cache. The rows use the capacity of buf,
// which is empty.
func (s *Store) deferral(buf, key []byte) (d object.Deferral, err error) {
	at := s.deferred.keyOf(key)
	if at == nil {
		return d, nil
	}
	if d.Row, _, err = s.read(buf, at); d.Row == nil {
		return d, err
	}
	buf = d.Row[len(d.Row):]
	if head := s.stringHead(buf, key); head != nil {
		d.Former, d.StringRow = object.CutHead(head)
		return d, nil
	}
	d.Former, _, err = s.read(buf, key)
	d.StringRow = object.PeekDetached(d.Former) != 0
	return d, err
}

// hasDeferred reports whether a key has a deferred row, or an unreadable row in its place.
func (s *Store) hasDeferred(key []byte) bool {
	at := s.deferred.keyOf(key)
	if at == nil {
		return false
	}
	row, _, err := s.read(nil, at)
	return row != nil || err != nil
}

// resolved appends the row of a key that has a deferred row. It returns nil for any other key.
func (s *Store) resolved(dst, key []byte) ([]byte, error) {
	d, err := s.deferral(nil, key)
	if err != nil || d.Row == nil {
		return nil, err
	}
	select {
	case s.deferred.met <- bytes.Clone(key):
	default:
	}
	row, err := d.Resolve(dst)
	if err != nil {
		return nil, s.damage.Quarantine(key, err)
	}
	return row, nil
}

// Deferrer serves a node that stores overwrites as deferred rows, and settles them later. See docs/design/overwrites.md.
type Deferrer struct{ Store *Store }

// Follow tells the store which slots may have deferred rows. Until then, any slot may. inSlot must not block, and must be true before the
// lock of a write is released. REQUIRES: nothing is written meanwhile.
func (d Deferrer) Follow(inSlot func(object.Slot) bool) {
	none := true
	for slot := range object.Slot(object.SlotCount) {
		none = none && !inSlot(slot)
	}
	d.Store.deferred.inSlot.Store(&inSlot)
	d.Store.deferred.none.Store(none)
}

// Cold reports whether reads by key have lately waited for the local disk. It is false after damage, which a deferred row would hide.
func (d Deferrer) Cold() bool {
	s := d.Store
	return s.points.Cold() && !s.tiering.on() && s.damage.LostList() == nil && s.damage.Quarantined.Load()+s.damage.DamagedBlocks.Load() == 0
}

// Queues reports whether the reads of commands or of settling keep waiting in the disk's queue.
func (d Deferrer) Queues() bool { return d.Store.pacer.Disk.Saturated() }

// Full reports whether the disk has only its reserve left.
func (d Deferrer) Full() bool { return d.Store.disk.Full() }

// Saves reports whether a Get of a key row would read a table.
func (d Deferrer) Saves(key []byte) bool {
	return Warmer(d).needsTables(key) && !d.Store.points.Lacks(key)
}

// Deferral returns a key's deferred row with its former row. It is called like Get, and also reads the rows of lost spans.
// The rows use the capacity of buf, which is empty.
func (d Deferrer) Deferral(buf, key []byte) (object.Deferral, error) {
	if s := d.Store; s.cache == nil || !s.cache.Has(key) {
		return s.deferral(buf, key)
	}
	return object.Deferral{}, nil
}

// ScanStored is the Scan of Store.Left, but shows all rows as they are stored.
func (d Deferrer) ScanStored(lo, hi []byte, fn func(key, row []byte) bool) error {
	return d.Store.scanPresent(d.Store.iterate, scanMode{stored: true}, lo, hi, fn)
}

// Met returns the channel that gets the key of each deferred row that a Get has read. Its former row is in memory then.
func (d Deferrer) Met() <-chan []byte { return d.Store.deferred.met }

// Warm returns when the rows are in memory that Deferral reads for some keys in ascending order. It returns the number of reads that it has
// asked of the disk. It calls yield between the keys.
func (d Deferrer) Warm(keys [][]byte, yield func()) (reads int) {
	s := d.Store
	deferred := make([][]byte, len(keys))
	for i, key := range keys {
		deferred[i] = object.AppendDeferredSub(slices.Clip(key))
	}
	reads, _ = s.warmAll(deferred, yield)
	if !s.heads.hasStrings() {
		more, _ := s.warmAll(keys, yield)
		return reads + more
	}
	heads := make([][]byte, len(keys))
	for i, key := range keys {
		heads[i] = s.heads.key(key)
	}
	ofHeads, absent := s.warmAll(heads, yield)
	for i, head := range absent {
		absent[i], _ = object.CutHeadKey(head)
	}
	ofRows, _ := s.warmAll(absent, yield)
	return reads + ofHeads + ofRows
}

// warmAll waits for the blocks of some rows. It returns the number of reads, and the keys without a row.
func (s *Store) warmAll(keys [][]byte, yield func()) (reads int, absent [][]byte) {
	if s.closed.Load() {
		return 0, nil
	}
	keys = slices.DeleteFunc(slices.Clone(keys), func(key []byte) bool { return s.buffer.Has(key) == rowbuffer.Set })
	reads = s.points.FetchAll(keys)
	for _, key := range keys {
		yield()
		switch s.points.Await(key) {
		case lookup.Absent:
			absent = append(absent, key)
		case lookup.Unknown:
			_, _ = s.find(nil, key, true) // Deferral will meet an error again
			reads++
		}
	}
	return reads, absent
}

// Settler returns the function to call between the steps of settling, with no lock held. backlog returns the share of their limit that the
// deferred rows have.
func (d Deferrer) Settler(backlog func() float64) (yield func()) {
	return d.Store.pacer.Settler(backlog)
}

// Rest returns the pause after a Warm that has asked so many reads of the disk.
func (d Deferrer) Rest(reads int, backlog float64) time.Duration {
	return d.Store.pacer.RestAfterSettling(reads, backlog)
}
