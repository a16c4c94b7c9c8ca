package cluster

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sort"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// candidate is a key that may be evicted.
type candidate struct {
	key     []byte // engine key of its row
	rk      object.RowKey
	bytes   int64 // its size
	expires int64 // ms since the Unix epoch; 0: never
	expired bool  // the key has, or all its fields have
	rank    int64 // the greater, the sooner it is evicted
}

// useHash returns the hash by which the uses of a key are noted, from the engine key of its row: its database and its key hash.
func useHash(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) & (1<<48 - 1) }

// isKeyRow reports whether an engine key is that of a key's own row.
func isKeyRow(key []byte) bool {
	const database = 4 // bytes of the key of a database's row
	return key[0] == object.SpaceData && len(key) > database && object.KeyRowLen(key) == 0
}

// candidatesIn returns up to limit keys of [lo, hi), which is in partition i.
func (n *Node) candidatesIn(i int, lo, hi []byte, limit int) (found []candidate, err error) {
	var clears [object.DBCount]object.Stamp
	p, now := &n.partitions[i], n.clock.Read()
	p.mu.Lock()
	for db := range clears {
		clears[db] = p.tombstoneLocked(uint8(db))
	}
	p.mu.Unlock()
	err = keyspace.ScanKeyRows(n.store, lo, hi, func(rk object.RowKey, key, row []byte) (bool, error) {
		k := object.KeyState{Database: clears[rk.Ref.DB]}
		if err := k.Row.DecodeRow(row); err != nil || !k.Row.Stored(k.Database) {
			return true, err
		}
		k.Look(now)
		c := candidate{key: slices.Clone(key), bytes: k.Row.Size(k.Database).Total(len(key)), expires: k.ExpireAt(), expired: k.HidesExpired()}
		c.rk, _ = object.ParseRowKey(c.key) // it was parsed before
		var err error
		if k.Stale() {
			c.expired, err = n.fieldsExpired(c.key, &k)
		}
		found = append(found, c)
		return len(found) < limit, err
	})
	return found, err
}

// fieldsExpired reports whether all elements of a key have expired. It looks at a few, and says no if there are more.
func (n *Node) fieldsExpired(key []byte, k *object.KeyState) (expired bool, err error) {
	seen, expired := 0, true
	lo, hi := object.ElementRange(key)
	err = n.store.Scan(lo, hi, func(_, row []byte) bool {
		var e object.ElementRow
		seen++
		expired = seen <= keyspace.SkipAfter && e.DecodeRow(row) == nil && !k.Shows(&e)
		return expired
	})
	return expired, err
}

// spread says in which slots the keys are, so that a key can be drawn with the same chance for each.
type spread struct {
	slots []object.Slot // ascending
	upto  []int64       // keys in slots[:i+1]
	bytes int64         // size of these keys
	share float64       // their part of the size of all keys
}

func (s *spread) keys() int64 {
	if len(s.upto) == 0 {
		return 0
	}
	return s.upto[len(s.upto)-1]
}

// fill finds out where the keys are whose primary the node is.
func (s *spread) fill(n *Node) {
	s.slots, s.upto, s.bytes = s.slots[:0], s.upto[:0], 0
	var dbs []uint8
	for db := range uint8(object.DBCount) {
		if n.counts.Keys(db) > 0 {
			dbs = append(dbs, db)
		}
	}
	keys, all, alone := int64(0), int64(0), n.alone.Load()
	for slot := range object.Slot(object.SlotCount) {
		var in keyspace.Tally
		for _, db := range dbs {
			in = in.Plus(n.counts.In(slot, db))
		}
		if all += in.Bytes; in.Keys <= 0 || !alone && !n.isPrimary(slot) {
			continue
		}
		keys, s.bytes = keys+in.Keys, s.bytes+in.Bytes
		s.slots, s.upto = append(s.slots, slot), append(s.upto, keys)
	}
	s.share = float64(s.bytes) / float64(max(1, all))
}

// partitionRange returns the engine keys between which the rows of partition i are.
func (n *Node) partitionRange(i int) (lo, hi []byte) {
	first := uint16(n.firstSlot(i))
	return object.AppendSlotKey(nil, first), object.AppendSlotKey(nil, first+1<<n.slotShift)
}

// draw returns limit keys that follow each other, from a random one on; fewer if there are no more.
func (n *Node) draw(s *spread, limit int) (found []candidate, err error) {
	k := rand.Int64N(s.keys())
	at := sort.Search(len(s.upto), func(i int) bool { return s.upto[i] > k })
	begin := object.AppendScanKey(nil, s.slots[at], 0, rand.Uint64N(1<<object.HashBits))
	first := int(s.slots[at] >> n.slotShift)
	lo, hi := n.partitionRange(first)
	if found, err = n.candidatesIn(first, begin, hi, limit); err != nil {
		return found, err
	}
	for i := first; len(found) < limit; {
		for at < len(s.slots) && int(s.slots[at]>>n.slotShift) == i { // partitions have one primary each
			at++
		}
		at %= len(s.slots)
		if i = int(s.slots[at] >> n.slotShift); i == first { // once round
			rest, err := n.candidatesIn(first, lo, begin, limit-len(found))
			return append(found, rest...), err
		}
		from, to := n.partitionRange(i)
		more, err := n.candidatesIn(i, from, to, limit-len(found))
		if found = append(found, more...); err != nil {
			return found, err
		}
	}
	return found, nil
}
