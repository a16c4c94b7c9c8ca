package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/rows"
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
		var batches []stored
		for i := 0; i < len(partial) && err == nil; i++ {
			var more []stored
			more, err = p.measure(ctx, partial[i], yield)
			batches = append(batches, more...)
		}
		if err = errors.Join(err, settleAll(batches)); err != nil {
			return fmt.Errorf("measure collections: %w", err)
		}
	}
	return nil
}

// measure completes the size of one key. It reads the elements without the partition's mutex.
func (p *partition) measure(ctx context.Context, key []byte, yield func()) ([]stored, error) {
	rk, err := object.ParseRowKey(key)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	k, _, err := p.keyLocked(key, rk.Ref.DB)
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
	return p.rewriteLocked(key, func(k *object.KeyState) bool {
		for i, s := range summaries {
			k.Row.Complete(s.Kind, measured[i]-s.Bytes)
		}
		return true
	})
}

// rewriteLocked stores a key row again if change says that it has changed it, or removes it if nothing is left. The change must be invisible to
// other replicas, because none of them gets it.
func (p *partition) rewriteLocked(key []byte, change func(*object.KeyState) bool) ([]stored, error) {
	rk, err := object.ParseRowKey(key)
	if err != nil || !p.open.Load() {
		return nil, err
	}
	k, found, err := p.keyLocked(key, rk.Ref.DB)
	if !found {
		return nil, err
	}
	count := rows.Count{Slot: rk.Slot, DB: rk.Ref.DB, Key: key, Before: rows.PresenceOf(&k)}
	detached := k.Row.Value.Unloaded != 0
	if !change(&k) {
		return nil, nil
	}
	w := object.Write{Key: key}
	if !k.Row.IsZero() || k.Row.HasElements {
		w.Row = k.Row.AppendRow(nil)
	}
	count.After = rows.PresenceOf(&k)
	c := inventory.Change{Writes: []object.Write{w}, Counts: []rows.Count{count}}
	if detached && k.Row.Value.Unloaded == 0 {
		c.Writes = append(c.Writes, object.Write{Key: object.AppendStringSub(bytes.Clone(key))})
	}
	commit, err := p.node.books.storeLocked(p, c, true)
	if err != nil {
		return nil, err
	}
	p.announceLocked(c.Counts, 0)
	return []stored{{part: p, commit: commit, batch: p.core.Batch(nil)}}, nil
}

// keyLocked reads a key row.
func (p *partition) keyLocked(key []byte, db uint8) (k object.KeyState, found bool, err error) {
	k.Database = p.tombstoneLocked(db)
	row, err := p.node.store.Get(nil, key)
	if err != nil || row == nil {
		return k, false, err
	}
	err = k.Row.DecodeRow(row)
	return k, err == nil, err
}
