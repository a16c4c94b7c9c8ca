package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Multi is the operation of EXEC: operations of one slot run as one. Operation i has the stamp i ticks above the
// transaction's and sees what those before it did. An operation that fails is an error among the replies; the others
// stand, as in Redis.
type Multi struct {
	ops     []Op
	blind   bool
	refused bool // by maxmemory
	union   union
	place   []int32 // of the keys of the ops, one op after the other, in union.keys
	counts  []int32 // how many of place are each op's
	watched []Watched
	guards  []int32 // of the watched keys, in union.keys

	elements []object.ElementRef // of all operations
	more     bool                // an operation has to see more than elements say
	tries    int                 // how often that was so
}

// maxDoublings is how often the runs of a transaction get twice as long because others took their elements first.
const maxDoublings = 6

// NewMulti returns the transaction of ops, each made by a Parser or Constant, none of them a Multi. When a watched key's
// version is another by then nothing is done and the reply is the nil array. All keys, the watched ones too, are of one
// slot.
func NewMulti(ops []Op, watched []Watched) *Multi {
	t := &Multi{ops: ops, blind: len(watched) == 0, watched: watched}
	t.counts, t.place = make([]int32, len(ops)), make([]int32, 0, len(ops))
	for i, op := range ops {
		r := op.Reads()
		t.blind = t.blind && r.Blind
		t.counts[i] = int32(len(r.Keys))
		for _, k := range r.Keys {
			t.place = append(t.place, t.union.add(k))
		}
	}
	for i := range watched {
		t.guards = append(t.guards, t.union.add(watched[i].Key))
	}
	t.collect()
	return t
}

// Joins reports whether an operation costs no more within a transaction than alone.
func Joins(op Op) bool {
	switch Inner(op).(type) {
	case *Multi, *Program, *Pop:
		return false
	}
	r := op.Reads()
	return len(r.Keys) == 1 && !r.Open && r.Flush == 0 && !slices.ContainsFunc(r.Elements, func(e object.ElementRef) bool {
		return e.Whole() || e.Run != nil && !joinsRuns(e.Run)
	})
}

// collect joins what the operations look at.
func (t *Multi) collect() {
	t.elements = nil
	place := t.place
	for i, op := range t.ops {
		for _, e := range op.Reads().Elements {
			e.Key = int(place[e.Key])
			e.Long = false // the reply is one value
			if e.Run == nil || !t.addRun(e) {
				e.Run = nil
				t.elements = append(t.elements, e)
			}
		}
		place = place[t.counts[i]:]
	}
	t.countMixed()
}

// addRun joins the runs that begin at one end of a list: an operation may take what the next one would have seen. Of other types all elements
// are read.
func (t *Multi) addRun(e object.ElementRef) bool {
	if !joinsRuns(e.Run) {
		return false
	}
	for i := range t.elements {
		if o := &t.elements[i]; o.Key == e.Key && o.Run != nil && o.Run.Last == e.Run.Last {
			o.Run.Most += e.Run.Most
			return true
		}
	}
	e.Run = new(*e.Run)
	t.elements = append(t.elements, e)
	return true
}

// joinsRuns reports whether a run begins at one end of a list.
func joinsRuns(r *object.Run) bool { return bytes.Equal(r.From, listFrom) && r.Most > 0 }

// countMixed adds the number of elements to what is read of some keys. Replicas that are asked for single elements of a key agree on
// these alone. That is not enough for a watched key, nor for one that another operation looks at as a whole, as EXISTS does.
func (t *Multi) countMixed() {
	if len(t.elements) == 0 && len(t.guards) == 0 {
		return
	}
	const named, asWhole = 1, 2
	use := make([]uint8, len(t.union.keys))
	for _, e := range t.elements {
		if len(e.Sub) > 0 || e.Run != nil {
			use[e.Key] |= named
		}
	}
	within := make([]int, len(use)) // the latest operation, from 1 on, that names elements of the key or all
	place := t.place
	for i, op := range t.ops {
		r := op.Reads()
		for _, e := range r.Elements {
			within[place[e.Key]] = i + 1
		}
		for _, p := range place[:t.counts[i]] {
			if !r.Blind && within[p] != i+1 {
				use[p] |= asWhole
			}
		}
		place = place[t.counts[i]:]
	}
	for _, g := range t.guards {
		use[g] = named | asWhole
	}
	for p, u := range use {
		if u == named|asWhole {
			t.elements = append(t.elements, object.ElementRef{Key: p, Count: true})
		}
	}
}

// Reads implements Op: the union of what its operations and its watches touch. It is blind when all its operations are.
func (t *Multi) Reads() object.ReadSet {
	if t.more {
		t.more, t.tries = false, t.tries+1
		t.collect()
		for _, e := range t.elements {
			if e.Run != nil { // only the first operation that saw too little asks for more, but the others will see too little as well
				e.Run.Most += min(e.Run.Most, maxRun) * (1<<min(t.tries, maxDoublings) - 1)
			}
		}
	}
	return object.ReadSet{Keys: t.union.keys, Elements: t.elements, Blind: t.blind, Ticks: len(t.ops)}
}

// Eval implements Op.
func (t *Multi) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if t.refused {
		return ErrTransactionOOM.Value()
	}
	for i, g := range t.guards {
		if v.Keys[g].Version() != t.watched[i].Version {
			return resp.NilArray()
		}
	}
	run := execution{in: *in, blind: t.blind}
	if !t.blind {
		run.states = append(run.states, v.Keys...) // the view is not ours to change
		for i := range run.states {
			if k := &run.states[i]; len(run.states) == 1 && k.Row.HasElements { // each operation may add one
				k.Elements = append(make([]object.ElementState, 0, max(len(k.Elements), len(t.ops))), k.Elements...)
			} else {
				k.Elements = slices.Clone(k.Elements)
			}
		}
	}
	replies := make([]resp.Value, len(t.ops))
	place := t.place
	for i, op := range t.ops {
		n := t.counts[i]
		replies[i] = run.step(op, i, place[:n], m)
		if run.own.WantsMore() {
			t.more = true
			m.ReadMore()
			return resp.Value{}
		}
		place = place[n:]
	}
	if len(m.Changes) > 0 && !t.blind {
		copy(v.Keys, run.states)
		m.Applied = true
	}
	return resp.Array(replies...)
}

// execution is a transaction on its way through its operations.
type execution struct {
	in     object.Input
	blind  bool
	states []object.KeyState // of the union, with what was done so far
	within object.Input      // scratch: what one operation may know
	view   object.View       // scratch: what one operation sees
	own    object.Mutation   // scratch: what one operation changes
}

// step evaluates operation i, whose keys are at place, and adds its changes to m as changes of the union's keys.
func (x *execution) step(op Op, i int, place []int32, m *object.Mutation) resp.Value {
	stamp := x.in.Stamp.Tick(i)
	x.view.Keys = nil
	switch {
	case x.blind:
	case len(place) == 1: // a state is much to copy
		x.view.Keys = x.states[place[0]:][:1:1]
		x.view.Keys[0].Look(stamp.HLC)
	default:
		x.view.Keys = make([]object.KeyState, 0, len(place))
		for _, p := range place {
			x.states[p].Look(stamp.HLC)
			x.view.Keys = append(x.view.Keys, x.states[p])
		}
	}
	x.own.Reset()
	x.within = inputWithin(&x.in, stamp, draw(x.in.Rand, i))
	reply := op.Eval(&x.within, &x.view, &x.own)
	if !x.blind {
		object.PrepareChanges(x.own.Changes, func(key int) *object.KeyState { return &x.states[place[key]] })
	}
	for _, c := range x.own.Changes {
		c.Key, c.Tick = int(place[c.Key]), i
		if !x.blind {
			x.states[c.Key].Apply(&c, stamp)
		}
		m.Changes = append(m.Changes, c)
	}
	return reply
}

// inputWithin returns what an operation within another may know: what that one does, with a stamp and random bits of its own.
func inputWithin(outer *object.Input, stamp object.Stamp, random uint64) object.Input {
	in := *outer
	in.Stamp, in.Rand, in.Load = stamp, random, nil
	return in
}

// draw makes the i-th of many random numbers out of one (splitmix64: Steele, Lea, Flood, "Fast Splittable Pseudorandom
// Number Generators", 2014).
func draw(seed uint64, i int) uint64 {
	z := seed + uint64(i+1)*0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// union is a list of keys without equals, in the order of their first mention.
type union struct {
	keys []object.KeyRef
	seen map[unionKey]int32 // only once there are many
}

type unionKey struct {
	db   uint8
	name string
}

// add returns the index of k in keys, which it joins unless it is there.
func (u *union) add(k object.KeyRef) int32 {
	if i, ok := u.find(k); ok {
		return i
	}
	i := int32(len(u.keys))
	u.keys = append(u.keys, k)
	switch {
	case u.seen != nil:
		u.seen[unionKey{k.DB, string(k.Name)}] = i
	case len(u.keys) > fewKeys:
		u.seen = make(map[unionKey]int32)
		for j := range u.keys {
			u.seen[unionKey{u.keys[j].DB, string(u.keys[j].Name)}] = int32(j)
		}
	}
	return i
}

func (u *union) find(k object.KeyRef) (int32, bool) {
	if u.seen != nil {
		i, ok := u.seen[unionKey{k.DB, string(k.Name)}]
		return i, ok
	}
	for i := range u.keys {
		if u.keys[i].DB == k.DB && bytes.Equal(u.keys[i].Name, k.Name) {
			return int32(i), true
		}
	}
	return 0, false
}
