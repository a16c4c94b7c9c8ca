package keycount

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// Key rows of store formats 1 to 3 do not have the size of their elements. Writes record their change of size in such a row all the same, so
// the elements can be measured in a snapshot while clients go on writing: the row lacks the measured size less the change that it had recorded
// when the snapshot was taken.

// measureAll completes the sizes of all keys of a partition that lack them.
func (k *Counter) measureAll(ctx context.Context, partition int, yield func()) error {
	lo, hi := object.AppendSlotKey(nil, uint16(k.o.View.FirstSlot(partition))), object.AppendSlotKey(nil, uint16(k.o.View.FirstSlot(partition+1)))
	for lo != nil {
		var partial [][]byte
		from := lo
		lo = nil
		err := keyspace.ScanKeyRows(k.o.Store, from, hi, func(_ object.RowKey, key, encoded []byte) (bool, error) {
			if len(partial) == StepRows {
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
			if wait, err = k.Measure(ctx, partial[i], yield); wait != nil {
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

// Measure completes the size of one key. It reads the elements without the partition's mutex. wait is that of Partition.RewriteLocked.
func (k *Counter) Measure(ctx context.Context, key []byte, yield func()) (wait func() error, err error) {
	rk, err := object.ParseRowKey(key)
	if err != nil {
		return nil, err
	}
	p := k.o.Partition(k.o.View.PartitionOf(rk.Slot))
	p.Mutex().Lock()
	state, _, err := p.KeyLocked(key, rk.Ref.DB)
	if err != nil || !state.Row.Partial() {
		p.Mutex().Unlock()
		return nil, err
	}
	snapshot, now := k.o.Store.SnapshotSlot(rk.Slot), k.o.View.Clock.Read()
	p.Mutex().Unlock()

	summaries, seen := state.Row.Summaries, 0
	measured := make([]int64, len(summaries))
	var bad error
	lo, hi := object.ElementRange(key)
	err = snapshot.Scan(lo, hi, func(at, encoded []byte) bool {
		if seen++; seen%StepRows == 1 {
			yield()
		}
		var e object.ElementRow
		if bad = e.DecodeRow(encoded); bad != nil {
			return false
		}
		for i := range summaries {
			measured[i] += summaries[i].Weight(at[len(key):], &e, now)
		}
		return ctx.Err() == nil
	})
	if err = errors.Join(err, bad, ctx.Err(), snapshot.Close()); err != nil {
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
