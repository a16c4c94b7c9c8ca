package cluster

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
func (p *partition) measureAll(ctx context.Context, yield func()) error {
	lo, hi := p.node.partitions.keyRange(p.number)
	for lo != nil {
		var partial [][]byte
		from := lo
		lo = nil
		err := keyspace.ScanKeyRows(p.node.store, from, hi, func(_ object.RowKey, key, encoded []byte) (bool, error) {
			if len(partial) == countChunk {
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
			if wait, err = p.measure(ctx, partial[i], yield); wait != nil {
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

// measure completes the size of one key. It reads the elements without the partition's mutex.
func (p *partition) measure(ctx context.Context, key []byte, yield func()) (wait func() error, err error) {
	rk, err := object.ParseRowKey(key)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	k, _, err := p.KeyLocked(key, rk.Ref.DB)
	if err != nil || !k.Row.Partial() {
		p.mu.Unlock()
		return nil, err
	}
	snapshot, now := p.node.store.SnapshotSlot(rk.Slot), p.node.clock.Read()
	p.mu.Unlock()

	summaries, seen := k.Row.Summaries, 0
	measured := make([]int64, len(summaries))
	var bad error
	lo, hi := object.ElementRange(key)
	err = snapshot.Scan(lo, hi, func(at, encoded []byte) bool {
		if seen++; seen%countChunk == 1 {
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

	p.mu.Lock()
	defer p.mu.Unlock()
	return p.RewriteLocked(key, func(k *object.KeyState) bool {
		for i, s := range summaries {
			k.Row.Complete(s.Kind, measured[i]-s.Bytes)
		}
		return true
	})
}
