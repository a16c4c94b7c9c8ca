package upgrade

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/rondokv/rondo/datatype/object"
)

// Partition is one partition of a running node, with the slots from First to before End.
type Partition struct {
	Keys
	First, End object.Slot

	ScanKeyRows func(lo, hi []byte, fn func(at object.RowKey, key, row []byte) (more bool, err error)) error
	Snapshot    func(object.Slot) object.Snapshot
	Now         func() object.HLC
	Yield       func() error // lets requests run. It is called without the mutex, and its error ends the step
}

// Keys reads and rewrites the key rows of a partition.
type Keys interface {
	Mutex() *sync.Mutex
	KeyLocked(key []byte, db uint8) (k object.KeyState, found bool, err error)
	// RewriteLocked stores a changed key row. wait returns when the row is durable, and is nil if nothing was stored.
	RewriteLocked(key []byte, change func(*object.KeyState) bool) (wait func() error, err error)
}

// stepRows is how many keys are measured in one group, and how many elements are read between two yields.
const stepRows = 512

// Key rows of store formats 1 to 3 do not have the size of their elements. Writes record their change of size in such a row all the same, so
// the elements can be measured in a snapshot while clients go on writing: the row lacks the measured size less the change that it had recorded
// when the snapshot was taken.

// measureCollections completes the sizes of all keys of a partition that lack them.
func measureCollections(p Partition) error {
	lo, hi := object.AppendSlotKey(nil, uint16(p.First)), object.AppendSlotKey(nil, uint16(p.End))
	for lo != nil {
		var partial [][]byte
		from := lo
		lo = nil
		err := p.ScanKeyRows(from, hi, func(_ object.RowKey, key, encoded []byte) (bool, error) {
			if len(partial) == stepRows {
				lo = bytes.Clone(key)
				return false, nil
			}
			var row object.KeyRow
			err := row.DecodeRow(encoded)
			if err == nil && row.Partial() {
				partial = append(partial, bytes.Clone(key))
			}
			return true, err
		})
		var waits []func() error
		for i := 0; i < len(partial) && err == nil; i++ {
			var wait func() error
			if wait, err = p.Measure(partial[i]); wait != nil {
				waits = append(waits, wait)
			}
		}
		var notDurable error
		for _, wait := range waits {
			notDurable = cmp.Or(notDurable, wait())
		}
		if err = errors.Join(err, notDurable); err != nil {
			return fmt.Errorf("measure collections: %w", err)
		}
	}
	return nil
}

// Measure completes the size of one key. It reads the elements without the partition's mutex. wait is that of Keys.RewriteLocked.
func (p Partition) Measure(key []byte) (wait func() error, err error) {
	rk, err := object.ParseRowKey(key)
	if err != nil {
		return nil, err
	}
	p.Mutex().Lock()
	state, _, err := p.KeyLocked(key, rk.Ref.DB)
	if err != nil || !state.Row.Partial() {
		p.Mutex().Unlock()
		return nil, err
	}
	snapshot, now := p.Snapshot(rk.Slot), p.Now()
	p.Mutex().Unlock()

	summaries, seen := state.Row.Summaries, 0
	measured := make([]int64, len(summaries))
	var bad error
	lo, hi := object.ElementRange(key)
	err = snapshot.Scan(lo, hi, func(at, encoded []byte) bool {
		if seen++; seen%stepRows == 1 {
			if bad = p.Yield(); bad != nil {
				return false
			}
		}
		var e object.ElementRow
		if bad = e.DecodeRow(encoded); bad != nil {
			return false
		}
		for i := range summaries {
			measured[i] += summaries[i].Weight(at[len(key):], &e, now)
		}
		return true
	})
	if err = errors.Join(err, bad, snapshot.Close()); err != nil {
		return nil, err
	}

	p.Mutex().Lock()
	defer p.Mutex().Unlock()
	return p.RewriteLocked(key, func(state *object.KeyState) bool {
		for i, s := range summaries {
			state.Row.Complete(s.Kind, measured[i]-s.Bytes)
		}
		return true
	})
}
