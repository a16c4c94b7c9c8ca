package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// counts holds the number of keys and their size, by slot and database. It changes with the rows, is saved at a clean stop, and is made again
// in the background after an unclean one. An expired key counts until its row is removed, so no clock is needed.
//
// While a partition is being counted, its countedTo divides its keys. Keys below it are in the counts, and every write updates
// them. The scan will meet the keys above it.
type counts struct {
	keys    [object.DBCount]atomic.Int64
	expires [object.DBCount]atomic.Int64
	bytes   atomic.Int64 // of all databases
	slots   [object.DBCount][object.SlotCount]slotCounts
	missing atomic.Int32 // partitions not yet counted
	partial atomic.Int32 // partitions with keys whose size is not complete yet: see measure.go
}

// slotCounts are the counts of one database in one slot. They change under the partition's mutex.
type slotCounts struct {
	keys, expires atomic.Int32
	bytes         atomic.Int64
}

// tally is a number of keys, how many of them have an expiry, and their size.
type tally struct{ keys, expires, bytes int64 }

// tallyOf returns what a key adds to the counts. key is the engine key of its row.
func tallyOf(p rows.Presence, key []byte) tally {
	return tally{int64(one(p.Stored)), int64(one(p.Expires)), p.Size.Total(len(key))}
}

func (t tally) plus(u tally) tally {
	return tally{t.keys + u.keys, t.expires + u.expires, t.bytes + u.bytes}
}

func (t tally) minus(u tally) tally {
	return tally{t.keys - u.keys, t.expires - u.expires, t.bytes - u.bytes}
}

func (c *counts) in(slot object.Slot, db uint8) tally {
	s := &c.slots[db][slot]
	return tally{int64(s.keys.Load()), int64(s.expires.Load()), s.bytes.Load()}
}

func (c *counts) add(slot object.Slot, db uint8, t tally) {
	s := &c.slots[db][slot]
	if t.keys != 0 {
		c.keys[db].Add(t.keys)
		s.keys.Add(int32(t.keys))
	}
	if t.expires != 0 {
		c.expires[db].Add(t.expires)
		s.expires.Add(int32(t.expires))
	}
	if t.bytes != 0 {
		c.bytes.Add(t.bytes)
		s.bytes.Add(t.bytes)
	}
}

func (c *counts) set(slot object.Slot, db uint8, t tally) { c.add(slot, db, t.minus(c.in(slot, db))) }

// forget sets the counts of a database to zero.
func (c *counts) forget(db int) {
	for slot := range object.Slot(object.SlotCount) {
		c.set(slot, uint8(db), tally{})
	}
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
		if c.After.Stored && p.node.queues.some.Load() > 0 {
			p.node.queues.written(c.Key)
		}
		if uses := p.node.evictor.uses.Load(); uses != nil && !uses.Frequent() && c.Before.Stored != c.After.Stored {
			if c.After.Stored { // Get found no row yet
				uses.Touch(useHash(c.Key), ticksOf(p.present))
			} else {
				uses.Forget(useHash(c.Key))
			}
		}
		if c.Before != c.After && p.countsLocked(c.Key) && !p.lostLocked(c.Key) {
			p.node.counts.add(c.Slot, c.DB, tallyOf(c.After, c.Key).minus(tallyOf(c.Before, c.Key)))
			p.node.evictor.notice(p.node.counts.bytes.Load())
		}
	}
}

// countsLocked reports whether the counts include the key, so that its changes must be counted.
func (p *partition) countsLocked(key []byte) bool {
	return p.counted || bytes.Compare(key, p.countedTo) < 0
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
		if !n.persist(ctx, p, count) {
			return
		}
		if lacks {
			partial = append(partial, p)
			n.counts.partial.Add(1)
		}
		n.counts.missing.Add(-1)
	}
	n.log.Info("keys counted", "keys", n.counts.keys[0].Load())
	poke(n.evictor.changed)
	for _, p := range partial {
		if !n.persist(ctx, p, func() (bool, error) { return false, p.measureAll(ctx, yield) }) {
			return
		}
		n.counts.partial.Add(-1)
	}
}

// persist calls step until there is no more to do; false when ctx has ended. It tries again after errors, since damaged rows may be replaced.
func (n *Node) persist(ctx context.Context, p *partition, step func() (more bool, err error)) bool {
	for said := false; ctx.Err() == nil; {
		more, err := step()
		switch {
		case err == nil && !more:
			return true
		case err == nil || ctx.Err() != nil:
			continue
		case !said:
			n.log.Error("keys not counted yet", "partition", p.number, "error", err)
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
	lo, end := p.node.partitionRange(p.number)
	if p.countedTo != nil {
		lo = bytes.Clone(p.countedTo)
	}
	seen := 0
	err = scanKeys(p.node.store, lo, end, func(rk object.RowKey, key, row []byte) (bool, error) {
		if more = seen == countChunk; more {
			return false, nil
		}
		seen++
		k := object.KeyState{Database: p.tombstoneLocked(rk.Ref.DB)}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		*partial = *partial || k.Row.Partial()
		p.node.counts.add(rk.Slot, rk.Ref.DB, tallyOf(rows.PresenceOf(&k), key))
		p.countedTo = append(append(p.countedTo[:0], key...), 0)
		return true, nil
	})
	if err == nil && !more {
		p.counted, p.countedTo = true, nil
	}
	return more, err
}

// Size returns how many keys a database holds. Expired keys are included until they are removed. After an unclean stop it returns
// ErrCounting until the keys are counted.
func (n *Node) Size(db uint8) (int64, error) {
	if n.counts.missing.Load() > 0 {
		return 0, ErrCounting
	}
	return n.counts.keys[db].Load(), nil
}

// SlotSize returns how many keys of database 0 a slot holds, as Size does.
func (n *Node) SlotSize(slot object.Slot) (int64, error) {
	if n.counts.missing.Load() > 0 {
		return 0, ErrCounting
	}
	return n.counts.in(slot, 0).keys, nil
}

// DatabaseInfo is what INFO keyspace shows of a database.
type DatabaseInfo struct {
	Keys    int64
	Expires int64 // keys that have an expiry
}

// Keyspace returns the counts of all databases. They are too low while keys are being counted.
func (n *Node) Keyspace() [object.DBCount]DatabaseInfo {
	var out [object.DBCount]DatabaseInfo
	for db := range out {
		out[db] = DatabaseInfo{Keys: n.counts.keys[db].Load(), Expires: n.counts.expires[db].Load()}
	}
	return out
}

// DataBytes returns the size of all keys that the node stores, before compression. It is too low while keys are being counted.
func (n *Node) DataBytes() int64 { return n.counts.bytes.Load() }

// countsFormat is the first byte of saved counts. Format 1 had no sizes, so the keys are counted again.
const countsFormat = 2

// SaveCounts returns the counts for Options.Counts of the next start, nil while they are not known. REQUIRES: Close has
// returned.
func (n *Node) SaveCounts() []byte {
	if n.counts.missing.Load() > 0 || n.counts.partial.Load() > 0 {
		return nil
	}
	b := []byte{countsFormat}
	for db := range uint8(object.DBCount) {
		keys := n.counts.keys[db].Load()
		if b = binary.AppendVarint(b, keys); keys == 0 {
			continue
		}
		for slot := range object.Slot(object.SlotCount) {
			t := n.counts.in(slot, db)
			if b = binary.AppendVarint(b, t.keys); t.keys != 0 {
				b = binary.AppendVarint(binary.AppendVarint(b, t.expires), t.bytes)
			}
		}
	}
	return b
}

// restoreCounts takes over saved counts; false when the keys must be counted again. An empty store needs no saved counts.
func (n *Node) restoreCounts(b []byte) bool {
	if !n.counts.restore(b) && !n.holdsNone(object.SpaceData) {
		n.counts.missing.Store(int32(len(n.partitions)))
		return false
	}
	for i := range n.partitions {
		n.partitions[i].counted = true
	}
	return true
}

// restore adds saved counts to empty ones. They stay empty if b cannot be read.
func (c *counts) restore(b []byte) bool {
	if len(b) == 0 || b[0] != countsFormat {
		return false
	}
	b, ok := b[1:], true
	next := func() int64 {
		v, w := binary.Varint(b)
		if w <= 0 {
			ok, b = false, nil
			return 0
		}
		b = b[w:]
		return v
	}
	for db := range uint8(object.DBCount) {
		keys := next()
		if keys == 0 {
			continue
		}
		for slot := range object.Slot(object.SlotCount) {
			if some := next(); some != 0 {
				c.add(slot, db, tally{keys: some, expires: next(), bytes: next()})
			}
		}
		ok = ok && keys == c.keys[db].Load()
	}
	if ok && len(b) == 0 {
		return true
	}
	for db := range object.DBCount {
		c.forget(db)
	}
	return false
}

// countClearsLocked counts the keys again that are left of the databases that a batch has cleared. It reads all key rows of these databases in
// the partition, with the mutex held.
func (p *partition) countClearsLocked(clears []dynamo.Clear) {
	for _, c := range clears {
		for slot := c.First; slot < c.First+1<<p.node.slotShift; slot++ {
			// The batch's own keys are counted already, but perhaps under another tombstone than the rest of the slot.
			if p.node.counts.in(slot, c.DB) == (tally{}) {
				continue
			}
			if err := p.recountSlotLocked(slot, c.DB); err != nil {
				p.node.log.Error("keys of a cleared database are still counted", "db", c.DB, "error", err)
			}
		}
	}
}

// recountSlotLocked replaces the counts of a database in a slot with those of its rows.
func (p *partition) recountSlotLocked(slot object.Slot, db uint8) error {
	var sum tally
	lo, hi := object.AppendScanKey(nil, slot, db, 0), object.AppendDatabaseKey(nil, slot, db+1)
	err := scanKeys(p.node.store, lo, hi, func(_ object.RowKey, key, row []byte) (bool, error) {
		if !p.countsLocked(key) {
			return false, nil
		}
		k := object.KeyState{Database: p.tombstoneLocked(db)}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		sum = sum.plus(tallyOf(rows.PresenceOf(&k), key))
		return true, nil
	})
	if err == nil {
		p.node.counts.set(slot, db, sum)
	}
	return err
}
