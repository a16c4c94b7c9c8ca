package keycount

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

// slotCheck compares the rows of a slot with its inventory.
type slotCheck struct {
	*Counter
	partition  int
	tombstones object.DBStamps
	stored     []inventory.Totals // up to the last database that has had keys
	load       inventory.Load
	samples    []inventory.Entry // of the expiring rows, each equally likely
	expiring   int
	skipped    bool // the slot was not read
}

// checkedEntries is how many entries of a slot a check looks up. Each is a random read.
const checkedEntries = 64

// Check runs CheckSlot for each slot of a partition, and returns how many were wrong. It implements maintain.AuditOptions.CheckCounts.
// If it could read all slots, it removes the prefixes without counters from the partition's filter. Its calls must not overlap.
func (k *Counter) Check(ctx context.Context, partition int, pace func(bytes int)) (wrong int, err error) {
	yield := k.o.Store.Background()
	paced := func(bytes int) {
		yield()
		pace(bytes)
	}
	unlock := k.lock(partition)
	k.inventories[partition].BeginCheck()
	unlock()
	var counters inventory.Prefixes
	complete := true
	for slot := k.o.View.FirstSlot(partition); slot < k.o.View.FirstSlot(partition+1); slot++ {
		c := slotCheck{Counter: k, partition: partition}
		differs, failed := c.run(ctx, slot, paced)
		if differs {
			wrong++
		}
		if err := errors.Join(failed, ctx.Err()); err != nil {
			return wrong, err
		}
		counters |= c.load.Counters()
		complete = complete && !c.skipped
	}
	defer k.lock(partition)()
	if !complete || counters == k.inventories[partition].Counters() {
		return wrong, nil
	}
	return wrong, k.storeLocked(partition, inventory.Change{Checked: &counters})
}

// CheckSlot counts a snapshot of a slot without the partition's mutex, and looks up a sample of its expiry entries. If the inventory is wrong, it
// begins a rebuild of the slot. pace is called with the bytes that were read since its last call, and may wait.
func (k *Counter) CheckSlot(ctx context.Context, slot object.Slot, pace func(bytes int)) (wrong bool, err error) {
	c := slotCheck{Counter: k, partition: k.o.View.PartitionOf(slot)}
	return c.run(ctx, slot, pace)
}

func (c *slotCheck) run(ctx context.Context, slot object.Slot, pace func(bytes int)) (wrong bool, err error) {
	snapshot := c.begin(slot)
	if snapshot == nil {
		c.skipped = true
		return false, nil
	}
	if err := errors.Join(c.read(ctx, snapshot, slot, pace), snapshot.Close()); err != nil {
		return false, fmt.Errorf("check the counts of slot %d: %w", slot, err)
	}
	var counted, stored [object.DBCount]inventory.Totals
	copy(stored[:], c.stored)
	for _, u := range c.load.Totals {
		counted[u.DB] = u.Totals
	}
	again := inventory.Range{First: slot, End: slot + 1, Index: slices.ContainsFunc(c.samples, c.lacks)}
	if counted != stored {
		again.DBs = object.AllDBs()
	} else if !again.Index {
		return false, nil
	}
	defer c.lock(c.partition)()
	return true, c.storeLocked(c.partition, inventory.Change{Recount: again})
}

// begin returns nil if the inventory is known to be incomplete.
func (c *slotCheck) begin(slot object.Slot) object.Snapshot {
	defer c.lock(c.partition)()
	p := c.o.Partition(c.partition)
	core, open := p.Core()
	if !open || p.QuarantinedLocked() || c.inventories[c.partition].MayHaveDeferred() || len(core.Lost()) > 0 {
		return nil
	}
	for db := range uint8(object.DBCount) {
		c.tombstones.Set(db, core.DatabaseTombstone(db))
	}
	for db := range uint8(c.o.Counts.Databases()) {
		c.stored = append(c.stored, host{c.Counter}.Totals(inventory.Place{Slot: slot, DB: db}))
	}
	return c.o.Store.SnapshotSlot(slot)
}

func (c *slotCheck) read(ctx context.Context, snapshot object.Snapshot, slot object.Slot, pace func(bytes int)) error {
	const paceBytes = 256 << 10
	var bad error
	read := 0
	err := object.ScanWithoutStrings(snapshot, object.AppendSlotKey(nil, uint16(slot)), object.AppendDatabaseKey(nil, slot, object.DBCount), func(key, row []byte) bool {
		read += len(key) + len(row)
		if read >= paceBytes {
			pace(read)
			read = 0
		}
		bad = c.add(key, row)
		return bad == nil && ctx.Err() == nil
	})
	pace(read)
	return errors.Join(err, bad, ctx.Err())
}

func (c *slotCheck) add(key, row []byte) error {
	rk, err := object.ParseRowKey(key)
	if err != nil {
		return err
	}
	if at := inventory.ExpiryOf(row); at != 0 {
		c.expiring++
		if len(c.samples) < checkedEntries {
			c.samples = append(c.samples, inventory.Entry{At: at, Row: slices.Clone(key)})
		} else if i := rand.IntN(c.expiring); i < checkedEntries {
			c.samples[i] = inventory.Entry{At: at, Row: slices.Clone(key)}
		}
	}
	return c.load.Count(key, row, c.tombstones.Of(rk.Ref.DB))
}

// lacks reports whether the index lacks an entry that the row still needs. Unreadable rows are left to the scrub.
func (c *slotCheck) lacks(e inventory.Entry) bool {
	defer c.lock(c.partition)()
	row, err := c.o.Store.Get(nil, e.AppendKey(nil, c.o.View.FirstSlot(c.partition)))
	if row != nil || err != nil {
		return false
	}
	stale, err := e.Stale(c.o.Left)
	return !stale && err == nil
}
