package corecmd

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// An element of a list is named by its position (object.ListElement), which sorts as the list does.

// push is LPUSH, RPUSH, LPUSHX and RPUSHX: https://redis.io/commands/lpush. The positions come from its own stamp, so it looks at no
// element, and what others push at the same time stays.
type push struct {
	command.OneKey
	side   object.Side
	there  bool // only if the list is there
	values [][]byte
}

func pushing(side object.Side, there bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return &push{OneKey: command.OnKey(args[1], db), side: side, there: there, values: args[2:]}, resp.Value{}
	}
}

// Reads implements Op.
func (o *push) Reads() object.ReadSet { return object.ReadSet{Keys: o.Keys[:], Elements: listLength} }

// Eval implements Op.
func (o *push) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	switch err := command.Mismatch(k, object.TypeList); {
	case err != "":
		return err.Value()
	case o.there && !k.Exists():
		return resp.Int(0)
	}
	command.DropOthers(m, 0, k)
	for i, value := range o.values {
		m.SetElement(0, object.ListElement(o.side, in.Stamp, i), value)
	}
	return resp.Int(int64(k.Count(object.SubListElement) + len(o.values)))
}

// reach is the part of a list that an operation sees: its first elements from one end on.
type reach struct {
	side object.Side
	n    int64 // how many; all is more than any list has
	skip int64 // but for so many at that end
	// removes says that the elements are removed. They are read as a run however many they are, because the other elements may not fit in memory.
	removes bool
}

const all = math.MaxInt64

// toIndex returns the reach of an operation that looks at the element with that index, and its place there.
func toIndex(index int64) (r reach, place int64) {
	r.side, place = object.Head, index
	if index < 0 {
		r.side, place = object.Tail, -(index + 1)
	}
	if place > nearEnd {
		return reach{side: r.side, n: 1, skip: place}, 0
	}
	r.n = place + 1
	return r, place
}

// nearEnd is up to which place an operation loads all elements from the end that its index names. A further place is left to the node, which
// knows the length and so the nearer end. Replicas must then compare the digest of all elements, which costs more than a few elements do.
const nearEnd = 128

// maxRun is up to how many elements an operation asks for single ones, and not for all.
const maxRun = 100_000

// longestRun returns up to how many elements are read as a run.
func (r reach) longestRun() int64 {
	if r.removes {
		return 1 << 28 // leaves room for the arithmetic on the length of a run
	}
	return maxRun
}

// run returns the elements of a list within reach.
func (r reach) run() object.Run {
	return object.Run{From: listFrom, To: listTo, Most: int(min(max(r.n, 1), r.longestRun())), Last: r.side == object.Tail, Skip: int(r.skip)}
}

var (
	listFrom   = []byte{object.SubListElement}
	listTo     = []byte{object.SubListElement + 1}
	listLength = []object.ElementRef{{Count: true}}
)

// ref is what to read of a key.
func (r reach) ref(key int) object.ElementRef {
	if r.n > r.longestRun() {
		return command.LiveRef(key)
	}
	run := r.run()
	return object.ElementRef{Key: key, Run: &run}
}

// of returns the elements within reach, beginning at the end from which they are counted. The name of each is its sub. It returns false if
// the view has too few, because others were removed meanwhile: then ref asks for more, and m says so.
func (r reach) of(k *object.KeyState, ref *object.ElementRef, m *object.Mutation) ([]command.Element, bool) {
	if r.skip > 0 {
		return r.ofPlaces(k, ref, m)
	}
	if r.n > r.longestRun() && ref.Run != nil {
		ref.Run = nil
		m.ReadMore()
		return nil, false
	}
	run := r.run()
	if !reaches(k, &run, ref, m) {
		return nil, false
	}
	some := make([]command.Element, 0, min(r.n, int64(len(k.Elements))))
	for sub, value := range k.InRun(&run) {
		if int64(len(some)) == r.n {
			break
		}
		some = append(some, command.Element{Name: sub, Value: value})
	}
	return some, true
}

// reaches reports whether the view has a run. If not, ref asks for more, and m says so.
func reaches(k *object.KeyState, run *object.Run, ref *object.ElementRef, m *object.Mutation) bool {
	if ref.Run == nil || k.Reaches(run) {
		return true
	}
	more := *ref.Run
	more.Most = max(2*more.Most, run.Most)
	if more.Most > max(maxRun, 2*run.Most) {
		ref.Run = nil
	} else {
		ref.Run = &more
	}
	m.ReadMore()
	return false
}

// ofPlaces is reach.of for a reach that skips elements at its end. If other replicas have shifted the places too far, it reads the skipped
// elements too.
func (r reach) ofPlaces(k *object.KeyState, ref *object.ElementRef, m *object.Mutation) (some []command.Element, ok bool) {
	fromEnd := reach{side: r.side, n: min(r.skip, maxRun) + r.n}
	if ref.Run != nil && ref.Run.Skip == 0 {
		some, ok = fromEnd.of(k, ref, m)
		return some[min(r.skip, int64(len(some))):], ok
	}
	placed, ok := k.Placed(new(r.run()))
	if !ok {
		*ref = fromEnd.ref(ref.Key)
		m.ReadMore()
		return nil, false
	}
	for sub, value := range placed {
		some = append(some, command.Element{Name: sub, Value: value})
	}
	return some, true
}

// onList is an operation on a part of one list.
type onList struct {
	command.OneKey
	command.Tally
	elements [1]object.ElementRef
	reach    reach
	eval     evalList
}

// evalList evaluates an operation over the elements within its reach. It is not called for a key of another type.
type evalList func(in *object.Input, k *object.KeyState, found []command.Element, m *object.Mutation) resp.Value

func newOnList(name []byte, db uint8, r reach, eval evalList) *onList {
	return &onList{OneKey: command.OnKey(name, db), elements: [1]object.ElementRef{r.ref(0)}, reach: r, eval: eval}
}

// Reads implements Op.
func (o *onList) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements[:]}
}

// Eval implements Op.
func (o *onList) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeList); err != "" {
		return err.Value()
	}
	found, ok := o.reach.of(k, &o.elements[0], m)
	if !ok {
		return resp.Value{}
	}
	return o.eval(in, k, found, m)
}

// take removes elements.
func take(m *object.Mutation, key int, k *object.KeyState, gone []command.Element) {
	if len(gone) > 0 {
		command.DropOthers(m, key, k)
	}
	for _, e := range gone {
		m.DropElement(key, e.Name)
	}
}

// popping parses LPOP and RPOP: https://redis.io/commands/lpop
func popping(name string, side object.Side) command.Parser {
	first := *newOnList(nil, 0, reach{side: side, n: 1}, evalPopFirst) // all share its run, which nobody changes
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		switch {
		case len(args) > 3:
			return nil, resp.WrongArity(name).Value()
		case len(args) == 2:
			o := first
			o.OneKey = command.OnKey(args[1], db)
			return &o, resp.Value{}
		}
		count, ok := resp.ParseInt(args[2])
		if !ok || count < 0 {
			return nil, resp.ErrNotPositive.Value()
		}
		r := reach{side: side, n: count, removes: true}
		return drainingList(newOnList(args[1], db, r, evalPopSome), r, popSomeReply), resp.Value{}
	}
}

// drainingList returns the operation of a pop of the elements within reach.
func drainingList(pop command.Op, r reach, reply func(key int, popped []command.Element) resp.Value) command.Op {
	if r.n < manyRemoved {
		return pop
	}
	arrange := func(all []command.Element, _ uint64) {
		if r.side == object.Tail {
			slices.Reverse(all)
		}
	}
	return &drain{Op: pop, shows: object.TypeList, count: r.n, arrange: arrange, reply: reply}
}

func evalPopFirst(_ *object.Input, k *object.KeyState, found []command.Element, m *object.Mutation) resp.Value {
	take(m, 0, k, found)
	if len(found) == 0 {
		return resp.Nil()
	}
	return resp.Bulk(found[0].Value)
}

func evalPopSome(_ *object.Input, k *object.KeyState, found []command.Element, m *object.Mutation) resp.Value {
	if !k.Exists() {
		return resp.NilArray()
	}
	take(m, 0, k, found)
	return popSomeReply(0, found)
}

func popSomeReply(_ int, popped []command.Element) resp.Value {
	return resp.Array(valueReplies(popped)...)
}

func valueReplies(all []command.Element) []resp.Value {
	elems := make([]resp.Value, len(all))
	for i := range all {
		elems[i] = resp.Bulk(all[i].Value)
	}
	return elems
}

// parseIndex parses LINDEX: https://redis.io/commands/lindex. As in Redis a wrong index matters only where there is a list.
func parseIndex(args [][]byte, db uint8) (command.Op, resp.Value) {
	index, ok := resp.ParseInt(args[2])
	r, place := toIndex(index)
	return newOnList(args[1], db, r, func(_ *object.Input, k *object.KeyState, found []command.Element, _ *object.Mutation) resp.Value {
		switch {
		case !k.Exists():
			return resp.Nil()
		case !ok:
			return resp.ErrNotInteger.Value()
		case place >= int64(len(found)):
			return resp.Nil()
		}
		return resp.Bulk(found[place].Value)
	}), resp.Value{}
}

// parseListSet parses LSET: https://redis.io/commands/lset. An element that is removed elsewhere meanwhile comes back with its new value.
func parseListSet(args [][]byte, db uint8) (command.Op, resp.Value) {
	index, ok := resp.ParseInt(args[2])
	r, place := toIndex(index)
	value := args[3]
	return newOnList(args[1], db, r, func(_ *object.Input, k *object.KeyState, found []command.Element, m *object.Mutation) resp.Value {
		switch {
		case !k.Exists():
			return resp.ErrNoSuchKey.Value()
		case !ok:
			return resp.ErrNotInteger.Value()
		case place >= int64(len(found)):
			return resp.ErrIndexRange.Value()
		}
		command.DropOthers(m, 0, k)
		m.SetElement(0, found[place].Name, value)
		return resp.OK()
	}), resp.Value{}
}
