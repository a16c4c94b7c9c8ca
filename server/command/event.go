package command

import (
	"bytes"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/rows/draft"
	"github.com/rondokv/rondo/datatype/object"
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
	EventModule                         // d
)

// eventLetters has the letter of each class, in the order of their bits.
const eventLetters = "g$lshztxnmed"

// EventClassesOf returns the classes that the letters of notify-keyspace-events name. It ignores other letters.
func EventClassesOf(letters string) (classes EventClass) {
	for _, c := range letters {
		if c == 'A' {
			classes |= (1<<len(eventLetters) - 1) &^ (EventNew | EventMiss)
		} else if i := strings.IndexRune(eventLetters, c); i >= 0 {
			classes |= 1 << i
		}
	}
	return classes
}

// Event is a change of a key that a client may want to hear of.
type Event struct {
	Class EventClass
	Name  string
	Key   object.KeyRef

	value outbox.Value // of an expired key, for the change feed only
}

// AddEvents gives the change feed the events of a write's latest evaluation.
func AddEvents(to *outbox.Events, op Op) {
	if op == nil {
		return
	}
	for _, e := range op.Events() {
		to.AddWithValue(outbox.Class(e.Class), e.Name, e.Key, e.value)
	}
}

// AddEvents gives the change feed the events of all members.
func (b *Batch) AddEvents(to *outbox.Events) {
	for _, m := range b.members {
		if !m.State.Unchanged {
			AddEvents(to, m.Op)
		}
	}
}

// notesFormerState reports whether the events of a write depend on its keys, even if the write is blind.
func notesFormerState(op Op) bool {
	n, ok := admit(op).(*Noting)
	return ok && n.Wanted&ofFormerState != 0
}

// ofFormerState are the classes of events that a blind write derives from the former state of its keys.
const ofFormerState = EventExpired | EventNew

// Noting notes the events of one write.
type Noting struct {
	Op
	Notify Notifier
	Class  EventClass
	Wanted EventClass
	counts bool // see mayEndUnseen
	events []Event
}

// Notifier adds the events of a write to o, in the order in which Redis has them. ts says what the write did to each of its keys.
type Notifier func(o *Noting, ts []Touch)

// noteEvents makes the operations of a command note their events, while wanted returns any class.
func (c *Command) noteEvents(wanted func() EventClass) Parser {
	parse := c.Parse
	class, write := classOf(c.Facts), c.Facts.Is(resp.Write)
	notify := c.Notify
	if notify == nil {
		notify = NotifyAs(c.Name)
	}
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
			return &Noting{Op: op, Notify: notify, Class: class, Wanted: classes}, reply
		case classes&EventMiss != 0:
			return &Missing{Op: op}, reply
		}
		return op, reply
	}
}

// Missing notes the keys that a read did not find.
type Missing struct {
	Op
	events []Event
}

// Events implements Op.
func (o *Missing) Events() []Event { return o.events }

// Eval implements Op.
func (o *Missing) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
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
	if c.Is(resp.Module) {
		return EventModule
	}
	for _, t := range []struct {
		category resp.Categories
		class    EventClass
	}{
		{resp.CatString, EventString}, {resp.CatList, EventList}, {resp.CatHash, EventHash}, {resp.CatSet, EventSet},
		{resp.CatSortedSet, EventZSet}, {resp.CatStream, EventStream},
		{resp.CatHyperLogLog, EventString}, {resp.CatGeo, EventZSet},
	} {
		if c.Categories&t.category != 0 {
			return t.class
		}
	}
	return EventGeneric
}

// Events implements Op.
func (o *Noting) Events() []Event { return o.events }

// Eval implements Op. It works out the state of the keys after the changes, since Redis tells of keys that appear and vanish.
func (o *Noting) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.events = o.events[:0]
	first := len(m.Changes)
	reply := o.Op.Eval(in, v, m)
	if m.WantsMore() || len(m.Changes) == first {
		return reply
	}
	keys := o.Reads().Keys
	touched := make([]Touch, len(keys))
	known := len(v.Keys) == len(keys) // a write without looking may have no view
	for j := first; j < len(m.Changes); j++ {
		touched[m.Changes[j].Key].note(&m.Changes[j])
	}
	var ends []object.Change
	for i := range touched {
		t := &touched[i]
		if t.key = keys[i]; known {
			t.known, t.Before, t.Expired = true, v.Keys[i].Exists(), v.Keys[i].HidesExpired()
		}
		t.After = (t.Before || t.Changed) && !t.Deleted
		if t.Expired && t.Changed {
			if o.Wanted&EventExpired != 0 {
				o.events = append(o.events, Event{Class: EventExpired, Name: "expired", Key: t.key, value: outbox.LastValue(in, t.key, &v.Keys[i])})
			}
			if !t.Expires && !t.Persists && !t.Deleted { // the sweep would report the expiry again; what it hides stays hidden
				ends = append(ends, object.Change{Key: i, SetExpiry: true})
			}
		}
	}
	m.Changes = slices.Insert(m.Changes, first, ends...)
	if known {
		rehearse(touched, v, m.Changes[first:], in.Stamp)
	}
	if in.Alone && !o.counts && touched[0].mayEndUnseen() {
		o.counts = true
		m.ReadMore()
		return resp.Value{}
	}
	o.Notify(o, touched)
	return reply
}

// Reads implements Op.
func (o *Noting) Reads() object.ReadSet {
	reads := o.Op.Reads()
	reads.Overwrites = reads.Overwrites && o.Wanted&ofFormerState == 0
	if o.counts {
		reads.Elements = append(slices.Clip(reads.Elements), object.ElementRef{Count: true})
	}
	return reads
}

// mayEndUnseen reports whether only expired fields may be left of a small hash. A standalone node then drops the hash when it stores the
// write, so no sweep would report its end.
func (t *Touch) mayEndUnseen() bool {
	return t.FieldDropped && t.After && t.state != nil && t.state.Stale() && t.state.Count(object.SubHashField) <= draft.WalkAlong
}

// rehearse applies changes to copies of the keys whose outcome depends on their state. It sets after and altered.
func rehearse(touched []Touch, v *object.View, changes []object.Change, stamp object.Stamp) {
	stateOf := func(key int) *object.KeyState {
		t := &touched[key]
		if t.partial && t.state == nil {
			t.state, t.Altered = new(v.Keys[key]), false
			t.state.Elements = slices.Clone(t.state.Elements)
		}
		return t.state
	}
	object.PrepareChanges(changes, stateOf)
	for _, c := range changes {
		t, k := &touched[c.Key], stateOf(c.Key)
		if k == nil {
			continue
		}
		if (c.SetElement || c.Add && len(c.Sub) > 0) && !t.Altered {
			old, had := k.Element(c.Sub)
			t.Altered = !had || c.Add && c.Int != 0 || c.SetElement && !bytes.Equal(old, c.Bytes)
		}
		k.Apply(&c, stamp)
	}
	for i := range touched {
		if t := &touched[i]; t.state != nil {
			t.After = t.state.Exists()
		}
	}
}

// Touch is what an operation did to one key.
type Touch struct {
	key           object.KeyRef
	known         bool // before, after and expired are
	Before, After bool // the key exists
	Expired       bool // it had expired, and nobody has told yet
	Changed       bool
	Deleted       bool
	Altered       bool // an element is new, or has another value
	Expires       bool // it got an expiry
	Persists      bool // its expiry was removed
	Counted       bool // its counter was incremented

	// The last changed element got an expiry, lost its expiry, or was deleted.
	FieldExpires, FieldPersists, FieldDropped bool

	partial bool             // a change neither writes a whole string nor deletes the key
	state   *object.KeyState // see rehearse
}

func (t *Touch) note(c *object.Change) {
	whole := len(c.Sub) == 0 && (c.Clear == object.ClearAll || c.SetValue && c.Kind != object.ValueNone)
	t.Changed, t.partial = true, t.partial || !whole
	if len(c.Sub) > 0 {
		t.Altered = t.Altered || c.SetElement || c.Add
		t.FieldExpires, t.FieldPersists, t.FieldDropped = c.SetExpiry && c.ExpireAt != 0, c.SetExpiry && c.ExpireAt == 0, c.DropElement
		return
	}
	t.Deleted = c.Clear == object.ClearAll
	if c.SetExpiry {
		t.Expires, t.Persists = c.ExpireAt != 0, c.ExpireAt == 0
	}
	t.Counted = t.Counted || c.Add
}

// Add adds an event for a key, if its class is wanted.
func (o *Noting) Add(class EventClass, name string, t *Touch) {
	if o.Wanted&class != 0 {
		o.events = append(o.events, Event{Class: class, Name: name, Key: t.key})
	}
}

// Appear tells that a key is new, before what the command did to it.
func (o *Noting) Appear(t *Touch) {
	if t.known && !t.Before && t.After {
		o.Add(EventNew, "new", t)
	}
}

// Changed adds the usual events of each changed key. A write that deletes the key as a whole causes only del.
func (o *Noting) Changed(name string, ts []Touch) {
	for i := range ts {
		t := &ts[i]
		if !t.Changed {
			continue
		}
		o.Appear(t)
		if !t.Deleted {
			o.Add(o.Class, name, t)
		}
		if t.Expires && !t.Deleted {
			o.Add(EventGeneric, "expire", t)
		}
		if t.Deleted || !t.After {
			o.Add(EventGeneric, "del", t)
		}
	}
}

// NotifyAs is the notifier of a command whose event always has the same name.
func NotifyAs(name string) Notifier {
	return func(o *Noting, ts []Touch) { o.Changed(name, ts) }
}

// Events implements Op: those of all operations, in their order.
func (t *Multi) Events() []Event {
	var all []Event
	for _, op := range t.Ops {
		all = append(all, op.Events()...)
	}
	return all
}
