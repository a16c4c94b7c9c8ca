package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// EventClass is a set of classes of keyspace events, one bit each.
type EventClass uint16

// The classes, as the letters of notify-keyspace-events name them.
const (
	EventGeneric EventClass = 1 << iota // g
	EventString                         // $
	EventList                           // l
	EventSet                            // s
	EventHash                           // h
	EventZSet                           // z
	EventStream                         // t
	EventExpired                        // x
	EventNew                            // n
	EventMiss                           // m
	EventEvicted                        // e
)

// Event is a change of a key that a client may want to hear of.
type Event struct {
	Class EventClass
	Name  string
	Key   object.KeyRef
}

// Eventful is implemented by operations that tell which events they caused. The answer counts once the operation is stored, and until it is
// evaluated again.
type Eventful interface{ Events() []Event }

func eventsOf(op Op) []Event {
	if e, ok := op.(Eventful); ok {
		return e.Events()
	}
	return nil
}

// noting notes the events of one write.
type noting struct {
	Op
	name   string
	class  EventClass
	wanted EventClass
	sides  [2]string // of a move between lists: the events of the one that it takes from, and of the other
	events []Event
}

// noteEvents makes the operations of a command note their events, while wanted returns any class.
func (c *Command) noteEvents(wanted func() EventClass) Parser {
	parse := c.Parse
	class, write := classOf(c.Facts), c.Facts.Is(resp.Write)
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		classes := wanted()
		if classes == 0 {
			return parse(args, db)
		}
		op, reply := parse(args, db)
		switch {
		case op == nil || programOf(op) != nil: // which tells what it runs
			return op, reply
		case write:
			o := &noting{Op: op, class: class, wanted: classes}
			o.name, o.sides = eventByArgs(c.Name, args)
			return o, reply
		case classes&EventMiss != 0:
			return &missing{Op: op}, reply
		}
		return op, reply
	}
}

// missing notes the keys that a read did not find.
type missing struct {
	Op
	events []Event
}

// Events implements Eventful.
func (o *missing) Events() []Event { return o.events }

// Eval implements Op.
func (o *missing) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.events = o.events[:0]
	for i, key := range o.Reads().Keys {
		if !v.Keys[i].Exists() {
			o.events = append(o.events, Event{Class: EventMiss, Name: "keymiss", Key: key})
		}
	}
	return o.Op.Eval(in, v, m)
}

// classOf returns the class of a command's events. Of those with several types, which is SORT, the result is a list.
func classOf(c *resp.Command) EventClass {
	for _, t := range []struct {
		category resp.Categories
		class    EventClass
	}{
		{resp.CatString, EventString}, {resp.CatList, EventList}, {resp.CatHash, EventHash}, {resp.CatSet, EventSet},
		{resp.CatSortedSet, EventZSet}, {resp.CatStream, EventStream},
	} {
		if c.Categories&t.category != 0 {
			return t.class
		}
	}
	return EventGeneric
}

// Events implements Eventful.
func (o *noting) Events() []Event { return o.events }

// Eval implements Op. It works out the state of the keys after the changes, since Redis tells of keys that appear and vanish.
func (o *noting) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.events = o.events[:0]
	first := len(m.Changes)
	reply := o.Op.Eval(in, v, m)
	if m.WantsMore() || len(m.Changes) == first {
		return reply
	}
	keys := o.Reads().Keys
	touched := make([]touch, len(keys))
	if len(v.Keys) == len(keys) { // a write without looking may have no view
		for i := range touched {
			touched[i].before, touched[i].known = v.Keys[i].Exists(), true
			if touched[i].expired = v.Keys[i].HidesExpired(); touched[i].expired {
				endExpiry(m, first, i)
			}
		}
	}
	for i := range touched {
		t := &touched[i]
		var after object.KeyState
		if t.known {
			after = v.Keys[i]
			after.Elements = slices.Clone(after.Elements)
			object.PrepareChanges(m.Changes[first:], func(key int) *object.KeyState {
				if key != i {
					return nil
				}
				return &after
			})
		}
		for j := first; j < len(m.Changes); j++ {
			c := m.Changes[j]
			if c.Key != i {
				continue
			}
			t.note(&c)
			if c.SetElement && !t.added {
				old, had := after.Element(c.Sub)
				t.added, t.altered = !had, t.altered || !had || !bytes.Equal(old, c.Bytes)
			}
			if t.known {
				after.Apply(&c, in.Stamp)
			}
		}
		t.after = t.changed && !t.deleted
		if t.known {
			t.after = after.Exists()
		}
	}
	o.tell(keys, touched)
	return reply
}

// endExpiry adds the removal of an expiry that has passed, before other changes of the key. What it hides stays hidden, and nobody tells
// again that the key has expired. Writes of the expiry do that by themselves.
func endExpiry(m *object.Mutation, first, key int) {
	if slices.ContainsFunc(m.Changes[first:], func(c object.Change) bool {
		return c.Key == key && len(c.Sub) == 0 && (c.SetExpiry || c.Clear == object.ClearAll)
	}) ||
		!slices.ContainsFunc(m.Changes[first:], func(c object.Change) bool { return c.Key == key }) {
		return
	}
	m.Changes = slices.Insert(m.Changes, first, object.Change{Key: key, SetExpiry: true})
}

// touch is what an operation did to one key.
type touch struct {
	known         bool // before, after and expired are
	before, after bool // the key exists
	expired       bool // it had expired, and nobody has told yet
	changed       bool
	deleted       bool
	added         bool // an element was written that was not there
	altered       bool // the same, or one got another value
	expires       bool // it got an expiry
	persists      bool // it lost one
}

func (t *touch) note(c *object.Change) {
	t.changed = true
	if len(c.Sub) > 0 {
		return
	}
	t.deleted = c.Clear == object.ClearAll
	if c.SetExpiry {
		t.expires, t.persists = c.ExpireAt != 0, c.ExpireAt == 0
	}
}

func (o *noting) add(class EventClass, name string, key object.KeyRef) {
	if o.wanted&class != 0 {
		o.events = append(o.events, Event{Class: class, Name: name, Key: key})
	}
}

// appear tells that a key has expired, or is new, before what the command did to it.
func (o *noting) appear(t *touch, key object.KeyRef) {
	if t.expired && t.changed {
		o.add(EventExpired, "expired", key)
	}
	if t.known && !t.before && t.after {
		o.add(EventNew, "new", key)
	}
}

// tell adds the events in the order in which Redis has them.
func (o *noting) tell(keys []object.KeyRef, ts []touch) {
	switch o.name {
	case "rename", "renamenx", "copy", "move", "smove":
		if len(keys) == 2 {
			o.tellTwo(keys, ts)
		}
		return
	case "lmove":
		o.tellMoved(keys, ts)
		return
	}
	for i := range ts {
		t, key := &ts[i], keys[i]
		if !t.changed || o.name == "sadd" && !t.added || (o.name == "zadd" || o.name == "zincr" || o.name == "zincrby") && !t.altered {
			continue
		}
		o.appear(t, key)
		name := eventName(o.name)
		switch {
		case o.name == "persist" || o.name == "getex" && !t.deleted && !t.expires:
			o.add(EventGeneric, "persist", key)
		case o.name == "getex" && t.expires, name == "expire" && !t.deleted:
			o.add(EventGeneric, "expire", key)
		case t.deleted, name == "del":
			o.add(EventGeneric, "del", key)
		case !t.after && storesResult(o.name):
			o.add(EventGeneric, "del", key)
		default:
			o.add(o.class, name, key)
			if t.expires && (o.name == "set" || o.name == "setex" || o.name == "psetex") {
				o.add(EventGeneric, "expire", key)
			}
			if !t.after {
				o.add(EventGeneric, "del", key)
			}
		}
	}
}

// tellTwo is tell for commands that take something from one key to another.
func (o *noting) tellTwo(keys []object.KeyRef, ts []touch) {
	from, to := &ts[0], &ts[1]
	if o.name == "smove" {
		if from.changed {
			o.appear(from, keys[0])
			o.add(EventSet, "srem", keys[0])
			if !from.after {
				o.add(EventGeneric, "del", keys[0])
			}
		}
		if to.added {
			o.appear(to, keys[1])
			o.add(EventSet, "sadd", keys[1])
		}
		return
	}
	if !to.changed {
		return
	}
	to.before = to.before && o.name == "move" // the others remove what was there before they add
	o.appear(to, keys[1])
	switch o.name {
	case "copy":
		o.add(EventGeneric, "copy_to", keys[1])
	case "move":
		o.add(EventGeneric, "move_from", keys[0])
		o.add(EventGeneric, "move_to", keys[1])
	default:
		o.add(EventGeneric, "rename_from", keys[0])
		o.add(EventGeneric, "rename_to", keys[1])
	}
}

// storesResult reports whether a command replaces a key by a result, which may be nothing.
func storesResult(command string) bool {
	switch command {
	case "sinterstore", "sunionstore", "sdiffstore", "zinterstore", "zunionstore", "zdiffstore", "zrangestore":
		return true
	}
	return false
}

// eventName returns the name of a command's event, where that is not the command's own.
func eventName(command string) string {
	switch command {
	case "setnx", "setex", "psetex", "getset", "mset", "msetnx":
		return "set"
	case "incr", "decr", "decrby":
		return "incrby"
	case "del", "unlink", "getdel", "delex":
		return "del"
	case "expire", "pexpire", "expireat", "pexpireat":
		return "expire"
	case "hmset", "hsetnx", "hsetex":
		return "hset"
	case "hpexpire", "hexpireat", "hpexpireat", "hgetex":
		return "hexpire"
	case "hgetdel":
		return "hdel"
	case "zincrby":
		return "zincr"
	case "lpushx":
		return "lpush"
	case "rpushx":
		return "rpush"
	case "sort":
		return "sortstore"
	}
	return command
}

// Events implements Eventful: those of all operations, in their order.
func (t *Multi) Events() []Event {
	var all []Event
	for _, op := range t.ops {
		all = append(all, eventsOf(op)...)
	}
	return all
}
