package cluster

import (
	"bytes"
	"context"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/cluster/internal/leftover"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// The node's keyspace.Counts change with the rows. They are saved at a clean stop, and made again in the background after an unclean one.
// While a partition is being counted, its countedTo divides its keys. Keys below it are in the counts, and every write updates them. The scan
// will meet the keys above it. Counts that an older version has saved lack only the digests, so the scan then adds nothing else.

// tallyOf returns what a key adds to the counts. key is the engine key of its row.
func tallyOf(p rows.Presence, key []byte) keyspace.Tally {
	return keyspace.Tally{Keys: int64(one(p.Stored)), Expires: int64(one(p.Expires)), Bytes: p.Size.Total(len(key))}
}

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}

// countLocked updates the counts for the changes of a batch, and wakes who waits for one of its keys.
func (p *partition) countLocked(changes []rows.Count) {
	for i := range changes {
		c := &changes[i]
		if !c.News.Quiet && p.node.queues.Any() {
			p.node.queues.Written(c.Key, c.After.Stored)
		}
		if c.News.Leftovers != object.TypeNone {
			p.node.expirer.leftovers.Add(leftover.Key{Row: string(c.Key), Type: c.News.Leftovers})
		}
		if c.Siblings {
			if key, err := object.ParseRowKey(c.Key); err == nil { // it is a key that this node has just made
				p.node.conflicts.Siblings(key.Ref.Name)
			}
		}
		if e := p.node.evictor; c.Before.Stored != c.After.Stored && e.Tracking() {
			e.Changed(c.Key, c.After.Stored, p.present)
		}
		if c.Before == c.After || p.lostLocked(c.Key) {
			continue
		}
		scanned := p.countsLocked(c.Key)
		if scanned || p.node.counts.Complete() {
			p.node.counts.Add(c.Slot, c.DB, tallyOf(c.After, c.Key).Minus(tallyOf(c.Before, c.Key)))
			p.node.evictor.Resized(p.node.counts.Bytes())
		}
		if scanned && c.Before.Stored != c.After.Stored {
			p.node.counts.AddName(c.Key, c.After.Stored)
		}
	}
}

// countsLocked reports whether the scan has passed the key, so that its changes must be counted.
func (p *partition) countsLocked(key []byte) bool {
	return p.counted || p.countedTo != nil && bytes.Compare(key, *p.countedTo) < 0
}

// countChunk is how many rows are counted under a partition's mutex at a time.
const countChunk = 512

// countAgain is how long counting rests after rows that cannot be read.
const countAgain = time.Second

// countAll counts the keys of every partition, and then completes the sizes that older store formats lack.
func (n *Node) countAll(ctx context.Context) {
	yield := n.store.Background()
	var partial []*partition
	for i := range n.partitions {
		p, lacks := &n.partitions[i], false
		count := func() (more bool, err error) {
			yield()
			return p.countSome(&lacks)
		}
		if !persist(ctx, n.log, p.number, count) {
			return
		}
		if lacks {
			partial = append(partial, p)
		}
	}
	n.counts.Counted(len(partial) == 0)
	n.log.Info("keys counted", "keys", n.counts.Keys(0))
	n.evictor.Wake()
	for _, p := range partial {
		if !persist(ctx, n.log, p.number, func() (bool, error) { return false, p.measureAll(ctx, yield) }) {
			return
		}
	}
	n.counts.Counted(true)
}

// persist calls step until there is no more to do; false when ctx has ended. It tries again after errors, since damaged rows may be replaced.
func persist(ctx context.Context, log *slog.Logger, partition int, step func() (more bool, err error)) bool {
	for said := false; ctx.Err() == nil; {
		more, err := step()
		switch {
		case err == nil && !more:
			return true
		case err == nil || ctx.Err() != nil:
			continue
		case !said:
			log.Error("keys not counted yet", "partition", partition, "error", err)
			said = true
		}
		select {
		case <-ctx.Done():
		case <-time.After(countAgain):
		}
	}
	return false
}

// countSome counts the next rows of the partition and reports whether there are more. It sets partial if the size of a key is not complete.
func (p *partition) countSome(partial *bool) (more bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lo, end := p.node.partitions.keyRange(p.number)
	if p.countedTo == nil {
		p.countedTo = new(lo)
	}
	lo = bytes.Clone(*p.countedTo)
	seen := 0
	err = keyspace.ScanKeyRows(p.node.store, lo, end, func(rk object.RowKey, key, row []byte) (bool, error) {
		if more = seen == countChunk; more {
			return false, nil
		}
		seen++
		k := object.KeyState{Database: p.tombstoneLocked(rk.Ref.DB)}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		*partial = *partial || k.Row.Partial()
		presence := rows.PresenceOf(&k)
		if !p.node.counts.Complete() {
			p.node.counts.Add(rk.Slot, rk.Ref.DB, tallyOf(presence, key))
		}
		if presence.Stored {
			p.node.counts.AddName(key, true)
		}
		*p.countedTo = append(append((*p.countedTo)[:0], key...), 0)
		return true, nil
	})
	if err == nil && !more {
		p.counted, p.countedTo = true, nil
	}
	return more, err
}

// DataBytes returns the size of all keys that the node stores, before compression. It is too low while keys are being counted.
func (n *Node) DataBytes() int64 { return n.counts.Bytes() }

// SaveCounts returns the counts for Options.Counts of the next start, nil while they are not known. REQUIRES: Close has returned.
func (n *Node) SaveCounts() []byte { return n.counts.Save() }

// restoreCounts takes over saved counts; false when the keys must be counted again. An empty store needs no saved counts.
func (n *Node) restoreCounts(b []byte) bool {
	if !n.counts.Restore(b) && !holdsNone(n.store, object.SpaceData) {
		n.counts.BeginRecount()
	}
	if !n.counts.Digested() {
		return false
	}
	for i := range n.partitions {
		n.partitions[i].counted = true
	}
	return true
}

// countClearsLocked counts the keys again that are left of the databases that a batch has cleared. It reads all key rows of these databases in
// the partition, with the mutex held.
func (p *partition) countClearsLocked(dbs object.DBSet) {
	for db := range dbs.All() {
		for slot := p.node.partitions.firstSlot(p.number); slot < p.node.partitions.firstSlot(p.number+1); slot++ {
			// The batch's own keys are counted already, but perhaps under another tombstone than the rest of the slot.
			if p.node.counts.In(slot, db) == (keyspace.Tally{}) {
				p.node.counts.SetDigest(slot, db, 0)
				continue
			}
			if err := p.recountSlotLocked(slot, db); err != nil {
				p.node.log.Error("keys of a cleared database are still counted", "db", db, "error", err)
			}
		}
	}
}

// recountSlotLocked replaces the counts of a database in a slot with those of its rows.
func (p *partition) recountSlotLocked(slot object.Slot, db uint8) error {
	var sum keyspace.Tally
	var digest uint64
	lo, hi := object.AppendScanKey(nil, slot, db, 0), object.AppendDatabaseKey(nil, slot, db+1)
	err := keyspace.ScanKeyRows(p.node.store, lo, hi, func(rk object.RowKey, key, row []byte) (bool, error) {
		scanned := p.countsLocked(key)
		if !scanned && !p.node.counts.Complete() {
			return false, nil
		}
		k := object.KeyState{Database: p.tombstoneLocked(db)}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		presence := rows.PresenceOf(&k)
		sum = sum.Plus(tallyOf(presence, key))
		if scanned && presence.Stored {
			digest += rk.KeyHash
		}
		return true, nil
	})
	if err == nil {
		p.node.counts.Set(slot, db, sum)
		p.node.counts.SetDigest(slot, db, digest)
	} else {
		p.node.surveyor.miscounted.Store(true)
	}
	return err
}
