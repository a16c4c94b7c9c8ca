package keyspace

import (
	"errors"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// ErrCounting says that the exact number of keys is not known yet after an upgrade, a restore or damage. Its text is the reply to the client,
// because a node that gets this error from a peer passes the text on.
var ErrCounting = errors.New("UNAVAILABLE Rondo is counting its keys")

// Counts holds the number and the size of the keys that a node stores, by slot and database. An expired key counts until its row is removed, so no
// clock is needed. Any goroutine may read the counts. Changes of one slot must not overlap. The zero Counts is that of an empty store.
type Counts struct {
	// Deferred are the writes that the counts lack.
	Deferred Deferred

	keys      [object.DBCount]atomic.Int64
	expires   [object.DBCount]atomic.Int64
	bytes     [object.DBCount]atomic.Int64
	tables    [object.DBCount]atomic.Pointer[slotTable] // nil until the database has had a key
	databases atomic.Int32                              // see Databases
	uncounted atomic.Bool
	history   history
}

// slotTable has the counts of one database. It takes 384 KB, and most clusters use only one of their databases.
type slotTable struct {
	slots [object.SlotCount]slotCounts
	used  slotSet // the slots whose number of keys is not 0
}

// noKeys stands in for the table of a database that has had no key. Nothing writes to it, so its pages take no memory.
//
//lint:global only read
var noKeys slotTable

// table returns the counts of a database for reading.
func (c *Counts) table(db uint8) *slotTable {
	if t := c.tables[db].Load(); t != nil {
		return t
	}
	return &noKeys
}

// Databases returns the number from which on no database has had a key. Loops over the counts end there.
func (c *Counts) Databases() int { return int(c.databases.Load()) }

// toChange returns the counts of a database for writing.
func (c *Counts) toChange(db uint8) *slotTable {
	t := &c.tables[db]
	if t.Load() == nil {
		for n := c.databases.Load(); n <= int32(db); n = c.databases.Load() {
			c.databases.CompareAndSwap(n, int32(db)+1)
		}
		t.CompareAndSwap(nil, new(slotTable))
	}
	return t.Load()
}

type slotCounts struct {
	keys, expires atomic.Int32
	bytes         atomic.Int64
	digest        atomic.Uint64 // the sum of the key hashes
}

// Tally is a number of keys, how many of them have an expiry, and their size.
type Tally struct{ Keys, Expires, Bytes int64 }

// Plus returns the sum of t and u.
func (t Tally) Plus(u Tally) Tally {
	return Tally{t.Keys + u.Keys, t.Expires + u.Expires, t.Bytes + u.Bytes}
}

// Minus returns t less u.
func (t Tally) Minus(u Tally) Tally {
	return Tally{t.Keys - u.Keys, t.Expires - u.Expires, t.Bytes - u.Bytes}
}

// In returns the counts of a database in a slot.
func (c *Counts) In(slot object.Slot, db uint8) Tally {
	s := &c.table(db).slots[slot]
	return Tally{int64(s.keys.Load()), int64(s.expires.Load()), s.bytes.Load()}
}

// Prefetch says that the counts of a database in a slot may change soon.
func (c *Counts) Prefetch(slot object.Slot, db uint8) {
	if int(db) < len(c.tables) {
		prefetch.Of(&c.table(db).slots[slot])
	}
}

// Add adds to the counts of a database in a slot.
func (c *Counts) Add(slot object.Slot, db uint8, t Tally) {
	if t == (Tally{}) {
		return
	}
	table := c.toChange(db)
	s := &table.slots[slot]
	if t.Keys != 0 {
		c.keys[db].Add(t.Keys)
		if keys := s.keys.Add(int32(t.Keys)); keys == 0 || keys == int32(t.Keys) {
			table.used.mark(slot, slot+1, keys != 0)
		}
	}
	if t.Expires != 0 {
		c.expires[db].Add(t.Expires)
		s.expires.Add(int32(t.Expires))
	}
	if t.Bytes != 0 {
		c.bytes[db].Add(t.Bytes)
		s.bytes.Add(t.Bytes)
	}
}

// Set replaces the counts of a database in a slot.
func (c *Counts) Set(slot object.Slot, db uint8, t Tally) { c.Add(slot, db, t.Minus(c.In(slot, db))) }

// Digest returns the sum of the key hashes of a database in a slot.
func (c *Counts) Digest(slot object.Slot, db uint8) uint64 {
	return c.table(db).slots[slot].digest.Load()
}

// Replace sets the counts and the digest of a database in a slot. A census that follows the slot sees each change of the digest.
func (c *Counts) Replace(slot object.Slot, db uint8, t Tally, digest uint64) {
	c.Set(slot, db, t)
	if c.Digest(slot, db) == digest {
		return
	}
	c.SetDigest(slot, db, digest)
	if c.history.on.Load() {
		c.history.record(change{state{max(0, t.Keys), digest}, slot, db})
	}
}

// SetDigest replaces the sum of the key hashes of a database in a slot.
func (c *Counts) SetDigest(slot object.Slot, db uint8, digest uint64) {
	if c.Digest(slot, db) != digest {
		c.toChange(db).slots[slot].digest.Store(digest)
	}
}

func (c *Counts) stateOf(db uint8, s slotRange) state {
	t := c.table(db)
	return sumOf(t.slots[t.used.first(s):s.end])
}

// nextUsed returns the first of some slots that has keys or deferred writes; their end if there is none. A write is counted before it
// ceases to be deferred, so the deferred writes are read first.
func (c *Counts) nextUsed(db uint8, in slotRange) uint64 {
	for in.first < in.end {
		word := slotRange{in.first, min(in.end, in.first-in.first%slotsPerWord+slotsPerWord)}
		deferred := c.Deferred.slots.first(word)
		if slot := c.table(db).used.first(slotRange{word.first, deferred}); slot < word.end {
			return slot
		}
		in.first = word.end
	}
	return in.end
}

func sumOf(slots []slotCounts) (sum state) {
	for i := range slots {
		if keys := slots[i].keys.Load(); keys > 0 {
			sum.keys += int64(keys)
			sum.digest += slots[i].digest.Load()
		}
	}
	return sum
}

// Keys returns the number of keys of a database.
func (c *Counts) Keys(db uint8) int64 { return c.keys[db].Load() }

// Bytes returns the size of all keys, before compression.
func (c *Counts) Bytes() int64 { return c.BytesOutside(object.DBSet{}) }

// BytesOutside is Bytes without some databases.
func (c *Counts) BytesOutside(dbs object.DBSet) (sum int64) {
	for db := range uint8(c.Databases()) {
		if !dbs.Has(db) {
			sum += c.bytes[db].Load()
		}
	}
	return sum
}

// Complete reports whether all keys are counted. Until then the counts are too low.
func (c *Counts) Complete() bool { return !c.uncounted.Load() }

// BeginRecount records that the stored keys are not in the counts yet.
func (c *Counts) BeginRecount() { c.uncounted.Store(true) }

// Counted records that all keys are counted.
func (c *Counts) Counted() { c.uncounted.Store(false) }
