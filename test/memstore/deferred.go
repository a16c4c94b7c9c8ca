package memstore

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Deferral returns the deferred row of a key row, with the former row.
func (s *Store) Deferral(key []byte) (d object.Deferral, err error) {
	if !s.deferred || !object.IsKeyRow(key) {
		return d, nil
	}
	if d.Row, err = s.getStored(nil, object.AppendDeferredSub(slices.Clip(key))); d.Row == nil {
		return d, err
	}
	d.Former, err = s.getStored(nil, key)
	d.StringRow = object.PeekDetached(d.Former) != 0
	return d, err
}

func isDeferred(w object.Write) bool {
	_, deferred := object.CutDeferredKey(w.Key)
	return deferred
}

// stored is the object.Scanner of the rows as they are stored.
type stored struct{ s *Store }

func (r stored) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return r.s.ScanStored(lo, hi, fn)
}

// Deferrer is the keycount.Deferrer of a store whose rows all count as cold, so every overwrite is deferred.
type Deferrer struct {
	Store *Locked
	// Gate, unless it is nil, holds up each pass until it receives or is closed.
	Gate chan struct{}
	// Fast says that the disk never makes commands wait.
	Fast bool
	// Reserve, unless it is nil, says whether the disk has only its reserve left.
	Reserve *atomic.Bool
	// Damaged is the name of a key whose former row cannot be read.
	Damaged string
}

// Follow does nothing.
func (*Deferrer) Follow(func(object.Slot) bool) {}

// Cold returns true.
func (*Deferrer) Cold() bool { return true }

// Queues is true unless the disk is Fast.
func (d *Deferrer) Queues() bool { return !d.Fast }

// Full returns the state of Reserve.
func (d *Deferrer) Full() bool { return d.Reserve != nil && d.Reserve.Load() }

// Saves returns true.
func (*Deferrer) Saves([]byte) bool { return true }

// Deferral is Store.Deferral, but reads into buf as a real store does.
func (d *Deferrer) Deferral(buf, key []byte) (object.Deferral, error) {
	d.Store.mu.Lock()
	defer d.Store.mu.Unlock()
	found, err := d.Store.s.Deferral(key)
	if found.Row != nil {
		found.Row = append(buf, found.Row...)
	}
	if k, _ := object.ParseRowKey(key); found.Row != nil && d.Damaged != "" && string(k.Ref.Name) == d.Damaged {
		return found, object.ErrCorrupt
	}
	return found, err
}

// ScanStored is Store.ScanStored. fn runs without the mutex.
func (d *Deferrer) ScanStored(lo, hi []byte, fn func(key, row []byte) bool) error {
	return d.Store.copy().ScanStored(lo, hi, fn)
}

// Met returns a channel that never receives.
func (*Deferrer) Met() <-chan []byte { return nil }

// Warm does nothing.
func (*Deferrer) Warm([][]byte, func()) (reads int) { return 0 }

// Settler waits at the Gate, and returns a function that does nothing.
func (d *Deferrer) Settler(func() float64) (yield func()) {
	if d.Gate != nil {
		<-d.Gate
	}
	return func() {}
}

// Rest returns 0.
func (*Deferrer) Rest(int, float64) time.Duration { return 0 }

// WarmDeferrer is the keycount.Deferrer of a store whose rows never count as cold, so no overwrite is deferred.
type WarmDeferrer struct {
	*Deferrer
	rows object.Scanner
}

// NewWarmDeferrer returns the WarmDeferrer of a store without deferred rows.
func NewWarmDeferrer(rows object.Scanner) WarmDeferrer {
	return WarmDeferrer{&Deferrer{Fast: true}, rows}
}

// Cold returns false.
func (WarmDeferrer) Cold() bool { return false }

// Deferral finds no deferred row.
func (WarmDeferrer) Deferral(_, _ []byte) (object.Deferral, error) { return object.Deferral{}, nil }

// ScanStored scans the rows.
func (d WarmDeferrer) ScanStored(lo, hi []byte, fn func(key, row []byte) bool) error {
	return d.rows.Scan(lo, hi, fn)
}
