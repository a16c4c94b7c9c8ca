package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

// With the feature deferred, a node finds most keys cold, and settles their deferred rows in slow passes.
//
// I86: each deferred row has an entry and is counted, and is later than the rows that it hides. Settling changes nothing that a reader sees.
// The writer of an overwrite reads a row that has totals.

// defers implements rows.Defers.
func (n *node) defers(o rows.Overwrite) bool {
	unread := n.stocks[n.w.partitionOf(o.Slot)].inventory.MayDefer(o) && n.w.cold.chance(0.8)
	if unread && o.Resets {
		if row, _ := n.store.Get(nil, o.Key); object.PeekTotals(row) { // the store is open
			n.w.fail("I86 deferred", -1, "node %d resets %s without a read", n.index, describeRow(false, row))
		}
	}
	return unread
}

// asKeyRows returns a batch with its deferred rows under the keys of their key rows, as the checks of rows want them.
func asKeyRows(writes []object.Write) []object.Write {
	writes = slices.Clone(writes)
	for i := range writes {
		if key, deferred := object.CutDeferredKey(writes[i].Key); deferred {
			writes[i].Key = key
		}
	}
	return writes
}

// Scan implements inventory.Host.
func (s *stock) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.n.store.ScanStored(lo, hi, fn)
}

// Deferral implements inventory.Host.
func (s *stock) Deferral(_, key []byte) (object.Deferral, error) { return s.n.store.Deferral(key) }

// settleBefore returns the writes that settle the deferred rows of a change's keys, and perhaps some keys of a pass.
func (s *stock) settleBefore(c *inventory.Change) []object.Write {
	inv, n := s.inventory, s.n
	if !inv.MayHaveDeferred() {
		return nil
	}
	var all inventory.Settlement
	if n.target == nil || len(n.target.Members) == 1 {
		all.Purge = n.Now()
	}
	err := inv.SettleWritten(&all, c.Writes)
	if err == nil && c.Clears.Empty() &&
		!slices.ContainsFunc(c.Writes, removesDatabaseRow) && n.w.cold.chance(0.1) {
		err = s.advancePass(&all)
	}
	if err != nil {
		panic(err)
	}
	for _, count := range all.Counts {
		s.checkSettled(count.Key, all.Writes, all.Purge != 0)
	}
	if all.DropsElements {
		n.parts[s.part].ForgetCollections(all.Writes)
	}
	n.w.totals.effects[settledRows] += uint64(len(all.Counts))
	return slices.Concat(all.Writes, s.prepare(&all.Change))
}

// advancePass adds the next key of a pass.
func (s *stock) advancePass(to *inventory.Settlement) error {
	if s.inventory.Scanning() {
		return nil
	}
	if s.pass == nil {
		s.pass = s.inventory.BeginPass()
	}
	_, err := s.pass.ReadAhead(1+int(s.n.w.plan.seed%200), func() {})
	keys, last := s.pass.Next(1)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = s.inventory.SettleListed(to, keys[i])
	}
	if last {
		to.Passed, s.pass = true, nil
	}
	return err
}

// checkSettled compares the key row that a settlement stores with the row that readers have seen.
func (s *stock) checkSettled(key []byte, writes []object.Write, purges bool) {
	seen, _ := s.n.store.Get(nil, key) // the store is open
	w := writes[slices.IndexFunc(writes, func(w object.Write) bool { return bytes.Equal(w.Key, key) })]
	if !bytes.Equal(w.Row, seen) && (w.Row != nil || !purges) {
		s.n.w.fail("I86 deferred", -1, "node %d settles %s as %s", s.n.index, describeRow(false, seen), describeRow(false, w.Row))
	}
}

// checkDeferred is I86 for one stored row. It returns the key under which the row's expiry has its entry.
func (s *stock) checkDeferred(key, row []byte) []byte {
	owner, deferred := object.CutDeferredKey(key)
	if !deferred {
		return key
	}
	n, first := s.n, s.inventory.All().First
	n.w.totals.Checks[checkDeferred]++
	entry, _ := s.Get(nil, append(append(object.AppendSideKey(nil, object.SpaceExpiry, first), 2), owner...))
	if entry == nil || s.inventory.Deferred() == 0 {
		n.w.fail("I86 deferred", -1, "node %d counts %d deferred rows, and has the entry %q for %q", n.index, s.inventory.Deferred(), entry, owner)
	}
	var former, later object.KeyRow
	if d, _ := s.n.store.Deferral(owner); d.Former != nil && former.DecodeRow(d.Former) == nil && later.DecodeRow(row) == nil {
		if later.Tombstone.Before(object.MaxOf(former.Version(), former.LatestElement())) {
			n.w.fail("I86 deferred", -1, "node %d defers %s over %s", n.index, describeRow(false, row), describeRow(false, d.Former))
		}
	}
	return owner
}

// needsEntry reports whether the index must have the expiry of a stored row. A row under a deferred row needs no entry.
func (s *stock) needsEntry(key, row []byte, at int64) bool {
	if _, deferred := object.CutDeferredKey(key); deferred {
		var r object.KeyRow
		return r.DecodeRow(row) != nil || inventory.ExpiresSoon(at, r.Value.Stamp.HLC)
	}
	d, _ := s.n.store.Deferral(object.KeyStart(key)) // the store is open
	return d.Row == nil
}
