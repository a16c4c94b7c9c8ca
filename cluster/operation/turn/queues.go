package turn

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Queues are those who wait for writes of keys that one node is the primary of. The zero value has none.
type Queues struct {
	byName map[string][]*Place
	away   map[ID]*Place
	// readers has the names of the queues of readers, by the key of the row that they wait for.
	readers map[string][]string
}

// Place is one who waits, in one or more queues.
type Place struct {
	Since  object.HLC // from when on it waits: the order of the queues
	Queues []string   // see NameOf
	// Wake tells the waiter that it is its turn; false if it cannot be told. It must not block.
	Wake func() bool
	// ID is set for a waiter of another node. Left is called when such a waiter leaves the queues.
	ID   ID
	Left func()

	woken bool // a waiter of another node was told, and has not refreshed its place since
}

// Woken reports whether a waiter of another node was told, and has not refreshed its place since. It holds up its queues meanwhile, so the
// driver must make it leave if it does not come back soon.
func (p *Place) Woken() bool { return p.woken }

// ID names the question by which another node waits.
type ID struct {
	Node  object.NodeID
	Asker object.Incarnation
	N     uint64
}

// maxAway bounds the places of other nodes. A waiter without a place is not woken, and tries once a second.
const maxAway = 1 << 17

// NameOf names the queue of those who wait to pop from the key with this row, once it is of a type. Each type has its own: a list would otherwise wake who waits
// for a sorted set, and nobody else. That of lists is the row's key alone, as it was when there were no others.
func NameOf(rowKey []byte, of object.Type) string {
	if of == object.TypeList {
		return string(rowKey)
	}
	return string(append(rowKey[:len(rowKey):len(rowKey)], byte(of)))
}

// Len returns how many queues there are.
func (q *Queues) Len() int { return len(q.byName) }

// Add gives a place in its queues; false if there are too many, or it has one.
func (q *Queues) Add(p *Place) bool {
	if q.byName == nil {
		q.byName, q.away, q.readers = make(map[string][]*Place), make(map[ID]*Place), make(map[string][]string)
	}
	if p.ID.Node != 0 {
		if len(q.away) >= maxAway || q.away[p.ID] != nil {
			return false
		}
		q.removeEarlier(p)
		q.away[p.ID] = p
	}
	for _, name := range p.Queues {
		all := q.byName[name]
		if key := keyOfReaders(name); key != "" && len(all) == 0 {
			q.readers[key] = append(q.readers[key], name)
		}
		at, _ := slices.BinarySearchFunc(all, p.Since+1, func(o *Place, since object.HLC) int { return cmp.Compare(o.Since, since) })
		q.byName[name] = slices.Insert(all, at, p)
	}
	return true
}

// removeEarlier removes the place in which the same waiter was woken before. A waiter keeps one place, even if it asks under a new ID.
func (q *Queues) removeEarlier(p *Place) {
	all := q.byName[p.Queues[0]]
	i := slices.IndexFunc(all, func(o *Place) bool {
		return o.woken && o.Since == p.Since && o.ID.Node == p.ID.Node && o.ID.Asker == p.ID.Asker && slices.Equal(o.Queues, p.Queues)
	})
	if i >= 0 {
		q.remove(all[i])
	}
}

// Find returns the place of a waiter of another node; nil if it has none.
func (q *Queues) Find(id ID) *Place { return q.away[id] }

// Refresh says that a waiter still waits. One that was woken is about to look. Any other is woken if it is first, since the write that it waits for
// may have been stored elsewhere, or its last try may have failed.
func (q *Queues) Refresh(p *Place) {
	if p.woken {
		p.woken = false
		return
	}
	for _, name := range p.Queues {
		if shared(name) {
			q.tell(p)
			return
		}
		if all := q.byName[name]; len(all) > 0 && all[0] == p {
			q.wake(name)
			return
		}
	}
}

// Leave takes a place out of its queues. It wakes the next waiter in each if wakeNext is set, or if the place was woken in vain.
func (q *Queues) Leave(p *Place, wakeNext bool) {
	q.remove(p)
	if wakeNext || p.woken {
		q.wakeEach(p.Queues)
	}
}

// LeaveAway takes a waiter of another node out of its queues, if it is in any, and wakes the next in the queues that it names.
func (q *Queues) LeaveAway(id ID, next []string) {
	if p := q.away[id]; p != nil {
		q.Leave(p, false)
	}
	q.wakeEach(next)
}

func (q *Queues) wakeEach(names []string) {
	for _, name := range names {
		if !shared(name) { // nobody waits for another's turn there
			q.wake(name)
		}
	}
}

func (q *Queues) remove(p *Place) {
	for _, name := range p.Queues {
		if rest := slices.DeleteFunc(q.byName[name], func(o *Place) bool { return o == p }); len(rest) > 0 {
			q.byName[name] = rest
		} else {
			delete(q.byName, name)
			q.forgetReaders(name)
		}
	}
	if p.ID.Node != 0 {
		delete(q.away, p.ID)
		if p.Left != nil {
			p.Left()
		}
	}
}

// Written wakes the first who waits for a key, for each type that it may have now.
func (q *Queues) Written(rowKey []byte) {
	for t := range object.TypeCount {
		if t.Popped() {
			q.wake(NameOf(rowKey, t))
		}
	}
	q.WakeReaders(rowKey)
}

// First returns the first place of a queue; nil if the queue is empty.
func (q *Queues) First(name string) *Place {
	if all := q.byName[name]; len(all) > 0 {
		return all[0]
	}
	return nil
}

// WakeFirst wakes the first waiter of a queue, as a write does.
func (q *Queues) WakeFirst(name string) { q.wake(name) }

// wake tells the first waiter of a queue, and no other: the next one's turn comes when the first has left.
func (q *Queues) wake(name string) {
	for len(q.byName[name]) > 0 {
		if q.tell(q.byName[name][0]) {
			return
		}
	}
}

// tell wakes a waiter, unless it is awake. It removes a waiter that cannot be told, and returns false then.
func (q *Queues) tell(p *Place) bool {
	switch {
	case p.woken:
	case p.Wake():
		p.woken = p.ID.Node != 0
	default:
		q.remove(p)
		return false
	}
	return true
}
