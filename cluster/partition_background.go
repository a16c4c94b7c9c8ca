package cluster

import (
	"bytes"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// Background work reaches a partition through these methods: see expiry.Partition and keycount.Partition.

// Mutex returns the partition's mutex.
func (p *partition) Mutex() *sync.Mutex { return &p.mu }

// Core returns the partition's core, and whether it has read its stored state.
func (p *partition) Core() (core *dynamo.Partition, open bool) { return p.core, p.open.Load() }

// QuarantinedLocked reports whether all rows of the partition are quarantined.
func (p *partition) QuarantinedLocked() bool { return p.dark }

// KeyLocked reads a key row.
func (p *partition) KeyLocked(key []byte, db uint8) (k object.KeyState, found bool, err error) {
	k.Database = p.tombstoneLocked(db)
	row, err := p.node.store.Get(nil, key)
	if err != nil || row == nil {
		return k, false, err
	}
	err = k.Row.DecodeRow(row)
	return k, err == nil, err
}

// RewriteLocked stores a key row again if change says that it has changed it, or removes it if nothing is left. The change must be invisible to
// other replicas, because none of them gets it.
func (p *partition) RewriteLocked(key []byte, change func(*object.KeyState) bool) (wait func() error, err error) {
	rk, err := object.ParseRowKey(key)
	if err != nil || !p.open.Load() {
		return nil, err
	}
	k, found, err := p.KeyLocked(key, rk.Ref.DB)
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
	commit, err := p.storeLocked(c, true)
	if err != nil {
		return nil, err
	}
	p.announceLocked(c.Counts, 0)
	return stored{part: p, commit: commit, batch: p.core.Batch(nil)}.wait, nil
}

// StoreLocked stores element rows. The change must be invisible to other replicas, as in RewriteLocked.
func (p *partition) StoreLocked(ws []object.Write) (wait func() error, err error) {
	commit, err := p.storeLocked(inventory.Change{Writes: ws}, true)
	if err != nil {
		return nil, err
	}
	return stored{part: p, commit: commit, batch: p.core.Batch(ws)}.wait, nil
}

// wait returns when the batch is durable.
func (b stored) wait() error { return settleAll([]stored{b}) }
