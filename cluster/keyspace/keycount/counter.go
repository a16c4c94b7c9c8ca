package keycount

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/upgrade"
)

// StepRows is how many rows are counted under a partition's mutex at a time.
const StepRows = 512

// Store is the part of cluster.Store that this package uses.
type Store interface {
	object.Rows
	Apply(ws []object.Write) (object.Commit, error)
	ApplyFreeing(ws []object.Write) (object.Commit, error)
	SnapshotSlot(slot object.Slot) object.Snapshot
	Background() (yield func())
}

// Partition is one partition of the node.
type Partition interface {
	upgrade.Keys
	Core() (core *dynamo.Partition, open bool)
	// QuarantinedLocked reports whether the partition's rows are unreadable until other nodes have replaced them.
	QuarantinedLocked() bool
	// AnnounceLocked reports the keys of a stored settlement to the node's background work.
	AnnounceLocked([]rows.Count)
}

// Options are the parameters of a Counter.
type Options struct {
	View      *view.View
	Store     Store
	Left      object.Rows // cluster.Store.Left
	Logger    *slog.Logger
	Partition func(number int) Partition
	Deferrer  Deferrer
	// MayDefer reports whether the node can do with counts that lack recent writes.
	MayDefer func() bool

	// The receivers of each batch's results:
	Counts  *keyspace.Counts
	Finder  *expiry.Finder
	Resized func(bytes int64)
}

// Counter has the inventories of all partitions of a node.
type Counter struct {
	o           Options
	inventories []*inventory.Partition // each is guarded by its partition's mutex
	counters    []atomic.Uint64        // the Counters of each inventory, for readers without that mutex

	idle     sync.Pool     // of *Batch
	work     chan struct{} // capacity 1: an inventory needs the rebuilder
	deferred chan struct{} // capacity 1: a partition has got deferred rows
	allowed  atomic.Int64  // see nextAllowance
	scanning atomic.Int32  // partitions whose inventories are being built

	mu       sync.Mutex // taken with a partition's mutex held
	counting int        // partitions whose totals lack keys
}

// Open reads all inventories. latest is at or above all stored stamps. empty reports whether the
// store has no row in a key space.
func Open(o Options, latest object.HLC, empty func(space byte) bool) *Counter {
	options := make([]inventory.Options, o.View.Ring().Partitions())
	k := &Counter{o: o, work: make(chan struct{}, 1), deferred: make(chan struct{}, 1)}
	k.counters = make([]atomic.Uint64, len(options))
	k.idle.New = func() any { return new(Batch) }
	each := inventory.Options{Host: host{k}, Latest: latest, StepRows: StepRows, ListedBytes: listedBytes / len(options)}
	if empty(object.SpaceCounts) {
		each.Empty = empty(object.SpaceData)
	}
	for i := range options {
		each.First, each.End = o.View.FirstSlot(i), o.View.FirstSlot(i+1)
		options[i] = each
	}
	for i, opened := range openInventories(options) {
		if opened.Err != nil {
			o.Logger.Warn("stored counts are unreadable, and will be rebuilt", "partition", i, "error", opened.Err)
		}
		k.inventories = append(k.inventories, opened.Partition)
		k.publish(opened.Totals)
		k.counters[i].Store(uint64(opened.Partition.Counters()))
		k.publishDeferred(opened.Partition, 0)
		if opened.Partition.Counting() {
			k.addCounting(1)
		}
		k.followScan(false, opened.Partition)
		if opened.Partition.Expires() {
			o.Finder.Lower(i, 0)
		}
	}
	k.addCounting(0) // marks the counts as complete if no partition is counting
	o.Deferrer.Follow(o.Counts.Deferred.InSlot)
	return k
}

// Inventory returns the inventory of a partition. The pointer is fixed, so the caller may keep it next to the partition's mutex.
func (k *Counter) Inventory(partition int) *inventory.Partition { return k.inventories[partition] }

// Batch has the side rows of one change.
type Batch struct {
	inventory.Batch
	all []object.Write
}

// maxIdleWrites is the most writes for which an idle Batch keeps memory.
const maxIdleWrites = 1024

// AppendedTo returns a change's writes, followed by the side rows. The result is valid until Release.
func (b *Batch) AppendedTo(writes []object.Write) []object.Write {
	b.all = slices.Grow(b.all[:0], len(writes)+len(b.Writes))
	b.all = append(append(b.all, writes...), b.Writes...)
	return b.all
}

// PrepareLocked returns the side rows of a change. Store them in one batch with the change, call CommitLocked if that succeeds, and then Release.
func (k *Counter) PrepareLocked(inv *inventory.Partition, c *inventory.Change) *Batch {
	b := k.idle.Get().(*Batch)
	inv.Prepare(&b.Batch, c)
	return b
}

// CommitLocked publishes a stored batch. inv is the partition's Inventory.
func (k *Counter) CommitLocked(partition int, inv *inventory.Partition, b *inventory.Batch) {
	was, scanned, deferred := inv.Counting(), inv.Scanning(), inv.Deferred()
	counters := inv.Counters()
	inv.Commit(b)
	if inv.Counters() != counters {
		k.counters[partition].Store(uint64(inv.Counters()))
	}
	k.followScan(scanned, inv)
	now := inv.Counting()
	if now && !was { // first, so that no reader takes the low counts for complete
		k.addCounting(1)
	}
	k.publish(b.Updates)
	k.publishDeferred(inv, deferred)
	if was && !now {
		k.addCounting(-1)
	}
	if len(b.Updates) > 0 {
		k.o.Resized(k.o.Counts.Bytes())
	}
	k.o.Finder.Count(partition, b.Added, b.Deleted)
	if b.Due != inventory.Never {
		k.o.Finder.Lower(partition, b.Due)
	}
	if inv.Scanning() {
		select {
		case k.work <- struct{}{}:
		default:
		}
	}
}

// storeLocked stores a change that no reader of keys can notice, and may use the reserve of a full disk.
func (k *Counter) storeLocked(partition int, c inventory.Change) error {
	inv := k.inventories[partition]
	b := k.PrepareLocked(inv, &c)
	defer k.Release(b)
	_, err := k.o.Store.ApplyFreeing(b.AppendedTo(c.Writes))
	if err == nil {
		k.CommitLocked(partition, inv, &b.Batch)
	}
	return err
}

// lock locks a partition, and returns the function that unlocks it.
func (k *Counter) lock(partition int) (unlock func()) {
	mu := k.o.Partition(partition).Mutex()
	mu.Lock()
	return mu.Unlock
}

// Release keeps the memory of a batch for later batches.
func (k *Counter) Release(b *Batch) {
	if len(b.all) <= maxIdleWrites && len(b.Writes) <= maxIdleWrites {
		clear(b.all)
		b.all = b.all[:0]
		k.idle.Put(b)
	}
}

func (k *Counter) publish(updates []inventory.Update) {
	for _, u := range updates {
		k.o.Counts.Replace(u.Slot, u.DB, keyspace.Tally{Keys: u.Keys, Expires: u.Expires, Bytes: u.Bytes}, u.Digest)
	}
}

// followScan follows a change of an inventory. was is its former result of Scanning.
func (k *Counter) followScan(was bool, inv *inventory.Partition) {
	switch now := inv.Scanning(); {
	case now && !was:
		k.scanning.Add(1)
	case was && !now:
		k.scanning.Add(-1)
	}
}

func (k *Counter) addCounting(n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counting += n
	if k.counting > 0 {
		k.o.Counts.BeginRecount()
	} else {
		k.o.Counts.Counted()
	}
}

// host is the inventory.Host of all partitions. It is a single pointer, so the interface holds it without a further object.
type host struct{ *Counter }

func (h host) Get(dst, key []byte) ([]byte, error) { return h.o.Left.Get(dst, key) }

func (h host) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return h.o.Deferrer.ScanStored(lo, hi, fn)
}

func (h host) Deferral(buf, key []byte) (object.Deferral, error) {
	return h.o.Deferrer.Deferral(buf, key)
}

func (h host) Totals(at inventory.Place) inventory.Totals {
	t := h.o.Counts.In(at.Slot, at.DB)
	return inventory.Totals{Keys: t.Keys, Expires: t.Expires, Bytes: t.Bytes, Digest: h.o.Counts.Digest(at.Slot, at.DB)}
}

func (h host) Tombstone(at inventory.Place) object.Stamp {
	partition := h.o.View.PartitionOf(at.Slot)
	if core, open := h.o.Partition(partition).Core(); open {
		return core.DatabaseTombstone(at.DB)
	}
	// The partition may be served again, with the totals that are counted now.
	tombstone, _ := inventory.StoredTombstone(h, h.o.View.FirstSlot(partition), at.DB) // an unreadable row counts as none
	return tombstone
}

// inventoryOpeners is how many inventories are opened at a time.
const inventoryOpeners = 16

// openedInventory is the result of inventory.Open.
type openedInventory struct {
	Partition *inventory.Partition
	Totals    []inventory.Update
	Err       error
}

// openInventories opens many inventories concurrently, because each inventory.Open may wait for a read from the storage tier.
func openInventories(options []inventory.Options) []openedInventory {
	all := make([]openedInventory, len(options))
	var opening sync.WaitGroup
	for first := range inventoryOpeners {
		opening.Go(func() {
			for i := first * len(all) / inventoryOpeners; i < (first+1)*len(all)/inventoryOpeners; i++ {
				all[i].Partition, all[i].Totals, all[i].Err = inventory.Open(options[i])
			}
		})
	}
	opening.Wait()
	return all
}
