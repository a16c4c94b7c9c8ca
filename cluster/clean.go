package cluster

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// errSeveral ends work that only a ring of one may do.
var errSeveral = errors.New("cluster: the ring has several members now")

const (
	cleanInterval = time.Second
	cleanPause    = 5 * time.Millisecond // between chunks, so that cleaning takes a small share of a core
	cleanChunk    = 512
)

// clean drops, at a low rate, the rows that a flush of one database left behind. Reads never show them.
func (n *Node) clean(ctx context.Context) {
	timer := time.NewTimer(cleanInterval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		for i := range n.partitions {
			if !n.alone.Load() {
				break // only a node that is alone may drop rows
			}
			for db := range object.DBCount {
				if err := n.cleanDatabase(ctx, i, uint8(db)); err != nil && ctx.Err() == nil && !errors.Is(err, errSeveral) {
					n.log.Warn("rows of a flushed database not dropped yet", "partition", i, "db", db, "error", err)
				}
			}
		}
		timer.Reset(cleanInterval)
	}
}

// cleanDatabase drops the rows of partition i that the tombstone of a database covers, if a flush left any.
func (n *Node) cleanDatabase(ctx context.Context, i int, db uint8) error {
	p := &n.partitions[i]
	if p.unreadable != nil {
		return nil
	}
	p.mu.Lock()
	alone, row := p.alone, p.core.DatabaseRow(db)
	p.mu.Unlock()
	if !alone || !row.Leftover {
		return nil
	}
	for s := range object.Slot(1) << n.slotShift {
		slot := n.firstSlot(i) + s
		lo := object.AppendScanKey(nil, slot, db, 0)
		for lo != nil {
			var r stored
			var err error
			if lo, r, err = n.cleanSome(p, lo, slot, db); err != nil {
				return err
			}
			if r.commit != nil {
				if err := settleAll([]stored{r}); err != nil {
					return err
				}
			}
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(cleanPause):
			}
		}
	}
	return n.cleaned(i, db, row.Tombstone)
}

// cleanSome checks the next rows from lo on, and returns where to continue, nil at the slot's end.
func (n *Node) cleanSome(p *partition, lo []byte, slot object.Slot, db uint8) (next []byte, r stored, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.alone {
		return nil, stored{}, errSeveral
	}
	hi := object.AppendDatabaseKey(nil, slot, db+1)
	seen := 0
	var writes []object.Write
	err = scanKeys(n.store, lo, hi, func(_ object.RowKey, key, row []byte) (bool, error) {
		if seen == cleanChunk || len(writes) >= cleanChunk {
			next = bytes.Clone(key)
			return false, nil
		}
		seen++
		k := object.KeyState{Database: p.core.DatabaseTombstone(db)}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		if k.Row.Stored(k.Database) {
			return true, nil
		}
		ws, _ := n.collectKey(&k, key)
		writes = append(writes, ws...)
		return true, nil
	})
	if err != nil || len(writes) == 0 {
		return next, stored{}, err
	}
	commit, err := n.store.Apply(writes)
	if err != nil {
		return nil, stored{}, err
	}
	return next, stored{p, commit, p.core.Batch(writes)}, nil
}

// cleaned records that no rows covered by the tombstone are left, unless the database was flushed again meanwhile.
func (n *Node) cleaned(i int, db uint8, tombstone object.Stamp) error {
	p := &n.partitions[i]
	p.mu.Lock()
	if !p.alone || p.core.DatabaseTombstone(db) != tombstone {
		p.mu.Unlock()
		return nil
	}
	row := object.DatabaseRow{Tombstone: tombstone}
	key := object.AppendDatabaseKey(nil, n.firstSlot(i), db)
	commit, err := n.store.ApplyFreeing([]object.Write{{Key: key, Row: row.AppendRow(nil)}})
	if err != nil {
		p.mu.Unlock()
		return err
	}
	p.core.SetDatabaseRow(db, row)
	batch := p.core.Batch(nil)
	p.mu.Unlock()
	return settleAll([]stored{{p, commit, batch}})
}

// collectKey returns the writes that remove a key with its elements; false when it is not dead at the node's watermark, its clock.
func (n *Node) collectKey(k *object.KeyState, key []byte) (ws []object.Write, gone bool) {
	g := n.clock.Read()
	elements := k.Row.CollectElements(k.Database, g)
	if !k.Row.Collect(k.Database, g) {
		return nil, false
	}
	if elements {
		ws = dynamo.RemoveElements(n.store.Scan, key)
	}
	return append(ws, object.Write{Key: bytes.Clone(key)}), true
}
