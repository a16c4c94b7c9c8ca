package command

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Keyspace is the set of all keys as a script sees it: the stored keys, with the writes of its operation so far.
type Keyspace struct {
	s      *Steps
	source keySource

	weights map[uint8]*slotWeights // of the databases in which the script has drawn a key
}

// keySource is the part of a Keyspace that differs between a standalone node and a cluster.
type keySource interface {
	// scan calls fn for the keys of one page, and returns the next cursor. It may pass expired keys that are still counted, with TypeNone.
	scan(q keyQuery, fn func(name []byte, t object.Type)) (next uint64, err error)
	// cursor returns the place of a key among the cursors, whether it is stored or not.
	cursor(key object.KeyRef) uint64
	// size returns the number of keys, without the operation's writes.
	size(db uint8) (int64, error)
	// slotSizes divides size among the slots. The caller must not change the result.
	slotSizes(db uint8) *slotSizes
}

// keyQuery asks for a page of about count keys.
type keyQuery struct {
	db      uint8
	pattern []byte // nil matches all keys
	cursor  uint64
	count   int
}

func (q *keyQuery) matches(name []byte) bool {
	return q.pattern == nil || string(q.pattern) == "*" || resp.Match(q.pattern, name, false)
}

// ScanChunk is how many keys are read between two checks of the script's time.
const ScanChunk = 1000

// Size returns what DBSIZE replies.
func (k *Keyspace) Size(db uint8) (int64, error) {
	n, err := k.source.size(db)
	return max(n+k.s.Pending()[db].Keys, 0), err // in a cluster, a deleted key may be newer than the count
}

// Scan calls fn for about count keys of db from cursor on, and returns the next cursor, 0 at the end. name is valid during fn only. fn
// returns how many bytes it keeps; the script is ended when their sum is over its limit.
func (k *Keyspace) Scan(db uint8, cursor uint64, count int, fn func(name []byte, t object.Type) (kept int)) (next uint64, err error) {
	return k.Match(db, nil, cursor, count, fn)
}

// Match is Scan for the keys that match a pattern. A nil pattern matches all keys.
func (k *Keyspace) Match(db uint8, pattern []byte, cursor uint64, count int, fn func(name []byte, t object.Type) (kept int)) (next uint64, err error) {
	for size := 0; count > 0; count -= ScanChunk {
		cursor, err = k.page(keyQuery{db, pattern, cursor, min(count, ScanChunk)}, func(name []byte, t object.Type) {
			if t != object.TypeNone {
				size += fn(name, t)
			}
		})
		k.s.checkSize(size)
		if err != nil || cursor == 0 {
			break
		}
	}
	return cursor, err
}

// InSlot is Scan for up to most keys of database 0 in one slot. It returns their number. Its pages grow, because the last one reaches into
// later slots.
func (k *Keyspace) InSlot(slot object.Slot, most int, fn func(name []byte) (kept int)) (n int, err error) {
	const firstSlotPage = 16
	within := func(cursor uint64) bool { return cursor>>object.HashBits == uint64(slot) }
	cursor, size := uint64(slot)<<object.HashBits, 0
	for count, more := min(most, firstSlotPage), true; more && n < most; count = min(4*count, ScanChunk) {
		cursor, err = k.page(keyQuery{cursor: cursor, count: count}, func(name []byte, t object.Type) {
			if n < most && t != object.TypeNone && within(k.source.cursor(object.KeyRef{Name: name})) {
				n++
				size += fn(name)
			}
		})
		k.s.checkSize(size)
		more = err == nil && cursor != 0 && within(cursor)
	}
	return n, err
}

func (k *Keyspace) page(q keyQuery, fn func(name []byte, t object.Type)) (next uint64, err error) {
	k.s.checkStopped()
	return k.source.scan(q, fn)
}

// Flush deletes the keys of some databases one by one, as a write of the script. As in Redis, it causes no keyspace notifications.
func (k *Keyspace) Flush(dbs object.DBSet) error {
	var all []object.KeyRef
	for db := range dbs.All() {
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			var err error
			cursor, err = k.page(keyQuery{db: db, cursor: cursor, count: ScanChunk}, func(name []byte, _ object.Type) {
				all = append(all, object.KeyRef{DB: db, Name: bytes.Clone(name)})
			})
			if err != nil {
				return err
			}
			k.s.checkSize(len(all) * KeyCost / loadFactor)
		}
	}
	k.s.Admit()
	k.s.Call(dropKeys{keys: all})
	return nil
}

// dropKeys deletes keys, expired ones too.
type dropKeys struct {
	Defaults
	keys []object.KeyRef
}

// Reads implements Op.
func (o dropKeys) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys} }

// Eval implements Op.
func (o dropKeys) Eval(_ *object.Input, _ *object.View, m *object.Mutation) resp.Value {
	for i := range o.keys {
		m.Delete(i)
	}
	return resp.OK()
}

// Events implements Op, for the change feed only.
func (o dropKeys) Events() []Event {
	events := make([]Event, len(o.keys))
	for i, key := range o.keys {
		events[i] = Event{Class: EventClass(outbox.ClassUnpublished), Name: "del", Key: key}
	}
	return events
}

// KeyCounts are the number of keys of a database, and of those that have an expiry.
type KeyCounts struct{ Keys, Expires int64 }

// pending says which keys an evaluation has written. It is brought up to date only when a script asks about the keyspace.
type pending struct {
	changes int               // so many changes were taken into account
	keys    []int             // in the order of their first write
	counted map[int]KeyCounts // what each of keys counts now
	delta   [object.DBCount]KeyCounts
}

func (p *pending) has(key int) bool {
	_, ok := p.counted[key]
	return ok
}

func countsOf(k *object.KeyState) (n KeyCounts) {
	if k.Row.Stored(k.Database) {
		if n.Keys = 1; k.ExpiresEver() {
			n.Expires = 1
		}
	}
	return n
}

// Pending returns by how much the operation's writes so far change the counts of each database.
func (s *Steps) Pending() *[object.DBCount]KeyCounts {
	if s.pending == nil {
		s.pending = &pending{counted: make(map[int]KeyCounts)}
	}
	p := s.pending
	for ; p.changes < len(s.m.Changes); p.changes++ {
		i := s.m.Changes[p.changes].Key
		before, known := p.counted[i]
		if !known {
			before, p.keys = countsOf(&s.v.Keys[i]), append(p.keys, i)
		}
		after, delta := countsOf(s.keys[i].State()), &p.delta[s.p.union.Keys[i].DB]
		delta.Keys += after.Keys - before.Keys
		delta.Expires += after.Expires - before.Expires
		p.counted[i] = after
	}
	return &p.delta
}

// lockedKeys is the keySource of a standalone node. The operation has locked all partitions, so no other client changes a key meanwhile.
type lockedKeys struct {
	s       *Steps
	stored  object.Keyspace
	written keysBySlot // scan takes these keys from their drafts, and not from the store
}

// Keyspace returns all keys of a standalone node; nil in a cluster. It ends an evaluation that has not locked all partitions, and the script
// runs again.
func (s *Steps) Keyspace() *Keyspace {
	switch {
	case s.p.reach != ReachMore && s.p.reach != ReachAny:
		return nil
	case s.in.Keyspace == nil:
		s.p.needsAll = true
		panic(more{})
	case s.keyspace == nil:
		s.keyspace = &Keyspace{s: s, source: &lockedKeys{s: s, stored: s.in.Keyspace}}
	}
	return s.keyspace
}

// NeedsAll reports whether the program must run with all partitions locked.
func (p *Program) NeedsAll() bool { return p.needsAll }

func (l *lockedKeys) cursor(key object.KeyRef) uint64 { return l.stored.Cursor(key) }

func (l *lockedKeys) size(db uint8) (int64, error) { return l.stored.Size(db) }

func (l *lockedKeys) slotSizes(db uint8) *slotSizes { return collectSlotSizes(l.stored.SlotSizes(db)) }

func (l *lockedKeys) scan(q keyQuery, fn func(name []byte, t object.Type)) (next uint64, err error) {
	s, known := l.s, &l.s.p.union
	s.Pending()
	for _, i := range s.pending.keys[l.written.len:] {
		l.written.add(i, known.Keys[i].DB, l.cursor(known.Keys[i]))
	}
	now := s.in.Stamp.Tick(s.tick).HLC
	next, err = l.stored.Scan(q.db, q.cursor, q.count, now, func(name []byte, t object.Type) {
		s.p.listed++
		if i, touched := known.find(object.KeyRef{DB: q.db, Name: name}); (!touched || !s.pending.has(int(i))) && q.matches(name) {
			fn(name, t)
		}
	})
	if err != nil {
		return next, err
	}
	for i := range l.written.between(q.db, q.cursor, next) {
		s.keys[i].Look(now)
		if state := &s.keys[i].View()[0]; state.Row.Stored(state.Database) && q.matches(known.Keys[i].Name) {
			fn(known.Keys[i].Name, state.Type())
		}
	}
	return next, nil
}
