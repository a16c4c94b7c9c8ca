package corecmd

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// A command on a collection reads as little of it as it needs: the elements that its arguments name, their number, or all.

// storeResult makes key a collection of n elements, or nothing when there are none, and answers with their number.
func storeResult(m *object.Mutation, key int, k *object.KeyState, n int, element func(i int) (sub, value []byte)) resp.Value {
	switch {
	case !m.Fits(n * command.ChangeCost):
	case n > 0:
		first := len(m.Changes)
		m.Changes = slices.Grow(m.Changes, n+1)
		m.ClearOld(key, 0)
		for i := range n {
			sub, value := element(i)
			m.SetElement(key, sub, value)
		}
		m.Fold(first)
	case k.Exists():
		m.Delete(key)
	}
	return resp.Int(int64(n))
}

// namedElements is an operation on elements of one key that its arguments name. The key has index 0.
type namedElements struct {
	command.OneKey
	command.Tally
	shows object.Type // eval is not called for a key of another type
	eval  evalElements
	// elements are sorted, since the rows of a key are, and no two are equal.
	elements []object.ElementRef
	place    []int32  // place[i] is the index in elements of the i-th argument that names one; nil for a single one
	values   [][]byte // of fields, in step with elements
	one      [1]object.ElementRef
}

type evalElements func(o *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value

// onElements returns an operation on the elements that have these names.
func onElements(t object.Type, key []byte, db uint8, names [][]byte, eval evalElements) *namedElements {
	o := &namedElements{eval: eval}
	o.fill(t, key, db, names, 1)
	return o
}

// naming parses a command whose arguments are a key and names of elements.
func naming(t object.Type, eval evalElements) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return onElements(t, args[1], db, args[2:], eval), resp.Value{}
	}
}

// fill takes every step-th argument for the name of an element. It is called once, when o is where it will stay.
func (o *namedElements) fill(t object.Type, key []byte, db uint8, args [][]byte, step int) {
	o.OneKey, o.shows = command.OnKey(key, db), t
	kind, n := command.ElementKind(t), (len(args)+step-1)/step
	o.elements = o.one[:min(n, 1)]
	if n > 1 {
		o.elements, o.place = make([]object.ElementRef, n), make([]int32, n)
	}
	size := n
	for i := range n {
		size += len(args[i*step])
	}
	subs := make([]byte, 0, size)
	for i := range n {
		from := len(subs)
		subs = append(append(subs, kind), args[i*step]...)
		o.elements[i].Sub = subs[from:len(subs):len(subs)]
	}
	if n > 1 {
		o.sort()
	}
}

// sort sorts the elements, leaves out equal ones and finds the places. Until then an element's Key is the argument that names it.
func (o *namedElements) sort() {
	for i := range o.elements {
		o.elements[i].Key = i
	}
	slices.SortFunc(o.elements, func(a, b object.ElementRef) int { return bytes.Compare(a.Sub, b.Sub) })
	n := 0
	for _, e := range o.elements {
		if n == 0 || !bytes.Equal(e.Sub, o.elements[n-1].Sub) {
			o.elements[n].Sub = e.Sub
			n++
		}
		o.place[e.Key] = int32(n - 1)
	}
	o.elements = o.elements[:n]
	for i := range o.elements {
		o.elements[i].Key = 0
	}
}

// at returns the index in elements of the i-th argument that names one.
func (o *namedElements) at(i int) int {
	if o.place == nil {
		return i
	}
	return int(o.place[i])
}

// named returns how many arguments name an element.
func (o *namedElements) named() int { return max(len(o.place), len(o.elements)) }

// Reads implements Op.
func (o *namedElements) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements}
}

// Eval implements Op.
func (o *namedElements) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, o.shows); err != "" {
		return err.Value()
	}
	return o.eval(o, in, k, m)
}

// elementReply answers with what is known of one element.
type elementReply func(value []byte, found bool) resp.Value

// readingOne parses a command that answers with one element: HGET, SISMEMBER.
func readingOne(t object.Type, reply elementReply) command.Parser {
	return naming(t, func(o *namedElements, _ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		return reply(k.Element(o.elements[0].Sub))
	})
}

// readingEach parses a command that answers with an array of elements: HMGET, SMISMEMBER.
func readingEach(t object.Type, reply elementReply) command.Parser {
	return naming(t, func(o *namedElements, _ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		elems := make([]resp.Value, o.named())
		for i := range elems {
			elems[i] = reply(k.Element(o.elements[o.at(i)].Sub))
		}
		return resp.Array(elems...)
	})
}

// elementValue is the reply of HGET.
func elementValue(value []byte, found bool) resp.Value {
	if !found {
		return resp.Nil()
	}
	return resp.Bulk(value)
}

// elementLen is the reply of HSTRLEN; a missing field has length 0.
func elementLen(value []byte, _ bool) resp.Value { return resp.Int(int64(len(value))) }

// elementExists is the reply of HEXISTS and SISMEMBER.
func elementExists(_ []byte, found bool) resp.Value {
	if found {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// writeElements is HSET and SADD: https://redis.io/commands/hset, https://redis.io/commands/sadd. It also writes the members that are there
// already: a removal elsewhere that this node has not seen, and that came before, then does not undo what the reply has promised.
func writeElements(o *namedElements, _ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	command.DropOthers(m, 0, k)
	created := int64(0)
	for i := range o.elements {
		sub := o.elements[i].Sub
		if _, found := k.Element(sub); !found {
			created++
		}
		var value []byte
		if o.values != nil {
			value = o.values[i]
		}
		m.SetElement(0, sub, value)
	}
	return resp.Int(created)
}

// removeElements is HDEL, SREM and ZREM: https://redis.io/commands/hdel. What is not there is left alone, as by DEL. A key goes with its
// last element.
func removeElements(o *namedElements, _ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	command.DropOthers(m, 0, k)
	gone := int64(0)
	for i := range o.elements {
		if _, found := k.Element(o.elements[i].Sub); found {
			m.DropElement(0, o.elements[i].Sub)
			gone++
		}
	}
	return resp.Int(gone)
}

// wholeKey is an operation on one key that sees all its elements, or knows their number.
type wholeKey struct {
	command.KeyOp
	elements [1]object.ElementRef
}

func onWholeKey(t object.Type, name []byte, db uint8, eval command.EvalKey) *wholeKey {
	return &wholeKey{KeyOp: *command.NewKeyOp(t, name, db, eval)}
}

// Reads implements Op.
func (o *wholeKey) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements[:]}
}

// counting parses HLEN and SCARD.
func counting(t object.Type) command.Parser {
	kind := command.ElementKind(t)
	count := func(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		return resp.Int(int64(k.Count(kind)))
	}
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		o := onWholeKey(t, args[1], db, count)
		o.elements[0].Count = true
		return o, resp.Value{}
	}
}

// longKey is an operation on one key that sees all its elements, but can do without where they are many.
type longKey struct {
	wholeKey
	evalLong evalLong
	long     *command.Long
}

// evalLong evaluates an operation on a key that is Long, or completes the description of its reply and returns none.
type evalLong func(in *object.Input, k *object.KeyState, long *command.Long) resp.Value

func onLongKey(t object.Type, name []byte, db uint8, eval command.EvalKey, many evalLong) *longKey {
	o := &longKey{wholeKey: *onWholeKey(t, name, db, eval), evalLong: many}
	o.elements[0].Long = true
	return o
}

// Eval implements Op.
func (o *longKey) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.long = nil
	k := &v.Keys[0]
	if !k.Long {
		return o.wholeKey.Eval(in, v, m)
	}
	if err := o.Look(k); err != "" {
		return err.Value()
	}
	s, at := k.Counted(command.ElementKind(k.Type()))
	long := &command.Long{Key: o.Keys[0], Kind: s.Kind, Clear: s.Floor, At: at, Count: int(s.Count), Bytes: int(max(s.Bytes, 0))}
	reply := o.evalLong(in, k, long)
	if long.Sorted != nil {
		m.Fits(long.Bytes + long.Count*command.ChangeCost)
	}
	if reply.Kind == resp.KindNone {
		o.long = long
	}
	return reply
}

// LongReply implements Op.
func (o *longKey) LongReply() *command.Long { return o.long }

// showing parses HGETALL, HKEYS, HVALS and SMEMBERS.
func showing(t object.Type, show command.Show) command.Parser {
	eval := evalMembers
	if t == object.TypeHash {
		eval = func(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
			return resp.Value{Kind: show.As, Elems: fieldReplies(k, show.Names, show.Values)}
		}
	}
	many := func(_ *object.Input, _ *object.KeyState, long *command.Long) resp.Value {
		long.Show = show
		return resp.None()
	}
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return onLongKey(t, args[1], db, eval, many), resp.Value{}
	}
}
