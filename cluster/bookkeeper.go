package cluster

import (
	"log/slog"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/internal/expiry"
	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// countChunk is how many rows are counted under a partition's mutex at a time.
const countChunk = 512

// bookkeeper stores the batches of partitions together with their inventories, and keeps the node's counts in step. Every write of a data row
// goes through it.
type bookkeeper struct {
	partitions partitionTable
	store      Store
	counts     *keyspace.Counts
	due        *expiry.Finder
	log        *slog.Logger
	resized    func(bytes int64)

	idle sync.Pool     // of *booking
	work chan struct{} // capacity 1: an inventory needs the rebuilder

	mu       sync.Mutex // taken with a partition's mutex held
	counting int        // partitions whose totals lack keys
}

// booking is the memory for one batch.
type booking struct {
	inventory.Batch
	all []object.Write
}

// maxIdleBooking is the most writes for which an idle booking keeps memory.
const maxIdleBooking = 1024

// inventoryHost is the inventory.Host of a partition. It is a single pointer, so the interface holds it without a further object.
type inventoryHost struct{ p *partition }

func (h inventoryHost) Get(dst, key []byte) ([]byte, error) { return h.p.node.left.Get(dst, key) }

func (h inventoryHost) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return h.p.node.left.Scan(lo, hi, fn)
}

func (h inventoryHost) Totals(at inventory.Place) inventory.Totals {
	counts := &h.p.node.counts
	t := counts.In(at.Slot, at.DB)
	return inventory.Totals{Keys: t.Keys, Expires: t.Expires, Bytes: t.Bytes, Digest: counts.Digest(at.Slot, at.DB)}
}

func (h inventoryHost) Tombstone(db uint8) object.Stamp {
	if h.p.open.Load() {
		return h.p.core.DatabaseTombstone(db)
	}
	var row object.DatabaseRow // the partition may be served again, with the totals that are counted now
	encoded, err := h.Get(nil, object.AppendDatabaseKey(nil, h.p.node.partitions.firstSlot(h.p.number), db))
	if err != nil || encoded == nil || row.DecodeRow(encoded) != nil {
		return object.Stamp{}
	}
	return row.Tombstone
}

// open reads all inventories. saved is Options.Counts, and latest is at or above all stored stamps.
func (k *bookkeeper) open(skim skimFunc, saved []byte, latest object.HLC) {
	k.idle.New = func() any { return new(booking) }
	k.work = make(chan struct{}, 1)
	o := inventory.Options{Latest: latest, StepRows: countChunk}
	if holdsNone(skim, object.SpaceCounts) {
		o.Empty, o.Counted = holdsNone(skim, object.SpaceData), k.restore(saved)
	}
	options := make([]inventory.Options, len(k.partitions))
	for i := range k.partitions {
		p := &k.partitions[i]
		o.Host, o.First, o.End = inventoryHost{p}, k.partitions.firstSlot(i), k.partitions.firstSlot(i+1)
		options[i] = o
	}
	for i, opened := range openInventories(options) {
		if opened.Err != nil {
			k.log.Warn("stored counts are unreadable, and will be rebuilt", "partition", i, "error", opened.Err)
		}
		k.partitions[i].inventory = opened.Partition
		k.publish(opened.Totals)
		k.addCounting(one(opened.Partition.Counting()))
		if opened.Partition.Expires() {
			k.due.Lower(i, 0)
		}
	}
}

// restore takes over the counts that an older build has saved, unless they lack digests.
func (k *bookkeeper) restore(saved []byte) bool {
	if !k.counts.Restore(saved) {
		return false
	}
	if k.counts.Digested() {
		return true
	}
	for db := range uint8(object.DBCount) {
		k.counts.Clear(db)
	}
	return false
}

// storeLocked stores a change as one batch. freeing lets it use the reserve of a full disk.
func (k *bookkeeper) storeLocked(p *partition, c inventory.Change, freeing bool) (object.Commit, error) {
	b := k.prepareLocked(p, &c)
	defer k.release(b)
	writes := c.Writes
	if len(b.Writes) > 0 {
		b.all = slices.Grow(b.all[:0], len(writes)+len(b.Writes))
		b.all = append(append(b.all, writes...), b.Writes...)
		writes, freeing = b.all, freeing || onlyRemoves(c.Writes)
	}
	commit, err := p.applyLocked(writes, freeing)
	if err == nil {
		k.commitLocked(p, &b.Batch)
	}
	return commit, err
}

// onlyRemoves reports whether a full disk would accept the writes without their totals.
func onlyRemoves(ws []object.Write) bool {
	return !slices.ContainsFunc(ws, func(w object.Write) bool { return w.Row != nil })
}

// storeJointLocked stores the changes of several partitions with one call of apply, which gets the side rows.
func (k *bookkeeper) storeJointLocked(
	parts []*partition, change func(*partition) inventory.Change, apply func(side []object.Write) (object.Commit, error),
) (object.Commit, error) {
	var side []object.Write
	var changed []*partition
	var bookings []*booking
	for _, p := range parts {
		if c := change(p); len(c.Writes) > 0 || c.Clears != 0 {
			b := k.prepareLocked(p, &c)
			changed, bookings, side = append(changed, p), append(bookings, b), append(side, b.Writes...)
		}
	}
	commit, err := apply(side)
	for i, b := range bookings {
		if err == nil {
			k.commitLocked(changed[i], &b.Batch)
		}
		k.release(b)
	}
	return commit, err
}

func (k *bookkeeper) prepareLocked(p *partition, c *inventory.Change) *booking {
	if p.open.Load() && len(c.Counts) > 0 {
		c.Lost = p.core.Lost()
	}
	if c.Emptied {
		p.node.evictor.Flushed(k.partitions.firstSlot(p.number), inventory.AllDBs)
	} else if c.Clears != 0 {
		p.node.evictor.Flushed(k.partitions.firstSlot(p.number), c.Clears)
	}
	b := k.idle.Get().(*booking)
	p.inventory.Prepare(&b.Batch, c)
	return b
}

func (k *bookkeeper) release(b *booking) {
	if len(b.all) <= maxIdleBooking && len(b.Writes) <= maxIdleBooking {
		clear(b.all)
		b.all = b.all[:0]
		k.idle.Put(b)
	}
}

// commitLocked publishes a stored batch. Readers of the counts take no lock, so they must never see low counts as complete.
func (k *bookkeeper) commitLocked(p *partition, b *inventory.Batch) {
	was := p.inventory.Counting()
	p.inventory.Commit(b)
	now := p.inventory.Counting()
	if now && !was {
		k.addCounting(1)
	}
	k.publish(b.Updates)
	if was && !now {
		k.addCounting(-1)
	}
	if len(b.Updates) > 0 {
		k.resized(k.counts.Bytes())
	}
	k.due.Count(p.number, b.Added, b.Deleted)
	if b.Due != inventory.Never {
		k.due.Lower(p.number, b.Due)
	}
	if p.inventory.Scanning() {
		select {
		case k.work <- struct{}{}:
		default:
		}
	}
}

func (k *bookkeeper) publish(updates []inventory.Update) {
	for _, u := range updates {
		k.counts.Replace(u.Slot, u.DB, keyspace.Tally{Keys: u.Keys, Expires: u.Expires, Bytes: u.Bytes}, u.Digest)
	}
}

func (k *bookkeeper) addCounting(n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counting += n
	if k.counting > 0 {
		k.counts.BeginRecount()
	} else {
		k.counts.Counted(true)
	}
}
