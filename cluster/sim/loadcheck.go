package sim

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// loadCheck checks a partition that a node has loaded. Until the load ends, its rows need not fit each other or their counts.
type loadCheck struct {
	n    *node
	part int
}

func (c loadCheck) slot(part int) uint16 { return uint16(part * c.n.w.ring.SlotsPerPartition()) }

// unfinished reports whether the store has the position of an incomplete load.
func (c loadCheck) unfinished() bool {
	row, _ := c.n.store.Get(nil, binary.BigEndian.AppendUint16([]byte{object.SpaceState, 'l'}, c.slot(c.part)))
	return len(row) > 8
}

// singly adds a deletion of each row to a batch that deletes the whole partition.
func (c loadCheck) singly(writes []object.Write) []object.Write {
	all := writes[:len(writes):len(writes)]
	for _, w := range writes {
		if w.End != nil && bytes.Equal(w.Key, object.AppendSlotKey(nil, c.slot(c.part))) {
			_ = c.n.store.Scan(w.Key, w.End, func(key, _ []byte) bool { // the store is open
				all = append(all, object.Write{Key: bytes.Clone(key)})
				return true
			})
		}
	}
	return all
}

// check runs when a load has ended.
func (c loadCheck) check() {
	n, w := c.n, c.n.w
	for key := range w.plan.keys {
		if w.partitionOf(w.plan.keys[key].slot) == c.part {
			n.checkIndex(key)
			c.checkElements(key)
		}
	}
	n.stocks[c.part].batches = stockChecks - 1
	n.stocks[c.part].check()
	c.checkRows()
}

// checkElements is part of I57: no loaded element is later than the summary in its key row.
func (c loadCheck) checkElements(key int) {
	k := c.n.keyState(key)
	for _, e := range k.Elements {
		if !k.Uncounted() && object.MaxOf(object.MaxOf(k.Database, k.Row.Tombstone), k.Row.LatestElement()).Before(e.Row.Stamp) && !e.Row.Tombstone && e.Row.Key == nil {
			c.n.w.fail("I57 loaded", key, "node %d has loaded element %q, which its key row does not count", c.n.index, e.Sub)
		}
	}
}

// checkRows is part of I57: no loaded row has Own, and each journal entry names the stored version of a row.
func (c loadCheck) checkRows() {
	n, w := c.n, c.n.w
	entries := journal.Writer{Keys: journal.Of(object.Slot(c.slot(c.part))), Hasher: merkle.NewHasher(merkle.Secret(w.secret))}
	stored := map[uint64]bool{}
	err := rows.Scan(n.store, object.AppendSlotKey(nil, c.slot(c.part)), object.AppendSlotKey(nil, c.slot(c.part+1)), func(key, row []byte) bool {
		v, err := entries.StoredVersion(key, row, object.Stamp{})
		stored[v.Hash] = true
		var r object.KeyRow
		if err != nil || len(key) > object.ScanKeyLen && r.DecodeRow(row) == nil && !r.Own.IsZero() {
			w.fail("I57 loaded", -1, "node %d has loaded row %q with Own %v: %v", n.index, key, r.Own, err)
		}
		return true
	})
	lane := entries.Span(journal.Changes)
	err = errors.Join(err, n.store.Scan(lane.Lo, lane.Hi, func(key, hash []byte) bool {
		if row := journal.RowKey(key); len(row) > object.ScanKeyLen && !stored[binary.BigEndian.Uint64(hash)] {
			w.fail("I57 loaded", -1, "node %d has a journal entry for a version of %q that it has not loaded", n.index, row)
		}
		return true
	}))
	if err != nil {
		panic(err)
	}
}
