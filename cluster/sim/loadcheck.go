package sim

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// loadCheck checks a partition that a node has loaded. Until the load ends, its rows need not fit each other or their counts.
type loadCheck struct {
	n    *node
	part int
}

func (c loadCheck) slot(part int) uint16 { return uint16(part * c.n.w.ring.SlotsPerPartition()) }

// unfinished reports whether the store has the position of an incomplete load.
func (c loadCheck) unfinished() bool { return len(c.position()) > 8 }

func (c loadCheck) position() []byte {
	row, _ := c.n.store.Get(nil, binary.BigEndian.AppendUint16([]byte{object.SpaceState, 'l'}, c.slot(c.part)))
	return row
}

// checkBegin is part of I58: a load begins only in an empty partition.
func (c loadCheck) checkBegin() {
	if !c.unfinished() {
		return
	}
	_ = c.n.store.Scan(object.AppendSlotKey(nil, c.slot(c.part)), object.AppendSlotKey(nil, c.slot(c.part+1)), func(key, _ []byte) bool { // the store is open
		c.n.w.fail("I58 loading", -1, "node %d begins to load over its row %q", c.n.index, key)
		return false
	})
}

// sends is part of I58. It says when a node may compare its rows or its journal.
func (c loadCheck) sends(m wire.Message) {
	q, compares := m.(*wire.Compare)
	if !compares {
		return
	}
	n, r, p, id := c.n, c.n.w.rings[q.Epoch], ring.Partition(c.part), ring.NodeID(c.n.id)
	isNew := slices.Contains(r.Copiers(p), id) && !slices.Contains(r.PreferenceList(p), id)
	switch {
	case c.unfinished():
		n.w.fail("I58 loading", -1, "node %d compares the rows of an unfinished load", n.index)
	case len(r.Loaders(p)) > 0 && r.Owns(p, id) && !ofOneKey(q.Body):
		n.w.fail("I58 loading", -1, "node %d repairs a partition that is being loaded", n.index)
	case isNew && journal.IsQuestion(q.Body) && !bytes.Equal(c.position(), binary.BigEndian.AppendUint64(nil, q.Epoch-1)):
		n.w.fail("I58 loading", -1, "node %d copies only changes, but has not loaded the partition", n.index)
	}
}

// ofOneKey reports whether a question is about the elements of one key. That is the sync of a key for an operation, which purges nothing and
// leaves the journal complete. An audit begins with a question about more.
func ofOneKey(body []byte) bool {
	q, err := audit.ParseQuestion(body)
	n := object.KeyRowLen(q.From)
	return err == nil && n > 0 && bytes.HasPrefix(q.End(), q.From[:n])
}

// loadState is what a new owner must take over from each source.
type loadState struct {
	database  object.Stamp
	unaudited bool
}

func (c loadCheck) state() loadState {
	part := c.n.parts[c.part]
	return loadState{part.DatabaseTombstone(0), part.Audit.Status().Unaudited}
}

func (c loadCheck) audited() bool {
	row, _ := c.n.store.Get(nil, object.AppendSideKey(nil, object.SpaceJournal, object.Slot(c.slot(c.part))))
	record, _ := audit.ParseRecord(row) // a missing record is unaudited
	return record.Audited
}

// checkAdopted is part of I57.
func (c loadCheck) checkAdopted(source loadState) {
	if own := c.state().database; own.Before(source.database) || source.unaudited && c.audited() {
		c.n.w.fail("I57 loaded", -1, "node %d is flushed at %v, audited %t, and its source has %+v", c.n.index, own, c.audited(), source)
	}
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

// checkRows is part of I57: no loaded row has Own, recent rows have journal entries, and each journal entry names the stored version of a row.
func (c loadCheck) checkRows() {
	n, w := c.n, c.n.w
	entries := journal.Writer{Keys: journal.Of(object.Slot(c.slot(c.part))), Hasher: merkle.NewHasher(merkle.Secret(w.secret))}
	entries.Window = cmp.Or(w.plan.limits.DeadWindow, 17)
	stored := map[uint64]bool{}
	err := rows.Scan(n.store, object.AppendSlotKey(nil, c.slot(c.part)), object.AppendSlotKey(nil, c.slot(c.part+1)), func(key, row []byte) bool {
		v, err := entries.StoredVersion(key, row, object.Stamp{})
		stored[v.Hash] = true
		if v.Latest > w.journals.purged[c.part] && len(key) > object.ScanKeyLen && c.audited() {
			if entry, _ := n.store.Get(nil, entries.Change(nil, key, v.Hash, v.Latest).Key); entry == nil {
				w.fail("I57 loaded", -1, "node %d has loaded the recent row %q without a journal entry", n.index, key)
			}
		}
		var r object.KeyRow
		if err != nil || len(key) > object.ScanKeyLen && r.DecodeRow(row) == nil && !r.Own.IsZero() {
			w.fail("I57 loaded", -1, "node %d has loaded row %q with Own %v: %v", n.index, key, r.Own, err)
		}
		return true
	})
	section := entries.Span(journal.Changes)
	err = errors.Join(err, n.store.Scan(section.Lo, section.Hi, func(key, hash []byte) bool {
		if row := journal.RowKey(key); len(row) > object.ScanKeyLen && !stored[binary.BigEndian.Uint64(hash)] {
			w.fail("I57 loaded", -1, "node %d has a journal entry for a version of %q that it has not loaded", n.index, row)
		}
		return true
	}))
	if err != nil {
		panic(err)
	}
}
