package command

import (
	"iter"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Long is the reply to an operation on a collection with too many elements to be in the view, as a description. Whoever ran the operation
// reads the elements from its store as it was then: those of the key and kind above Clear, which are Count. No partition is locked meanwhile.
type Long struct {
	Key   object.KeyRef
	Kind  byte // type byte of the elements
	Clear object.Stamp
	At    object.HLC // when they are so many: some may expire by themselves
	Count int
	Bytes int // of their subs and values

	// Sorted returns what the reply shows, one value after the other, where their order is not that of the names. nil: it is.
	Sorted func(all Elements) (iter.Seq[resp.Value], error)
	Show
}

// Show says how a reply shows all elements.
type Show struct {
	As            resp.Kind // a map, pairs, an array or a set
	Names, Values bool
}

// Elements are those of a Long that live. What fn is given is valid during its call only.
type Elements interface {
	// Each calls fn with all, sorted by name, until it returns false.
	Each(fn func(name []byte, e *object.ElementRow) bool) error
}

// longKey is an operation on one key that sees all its elements, but can do without where they are many.
type longKey struct {
	wholeKey
	evalLong evalLong
	long     *Long
}

// evalLong evaluates an operation on a key that is Long, or completes the description of its reply and returns none.
type evalLong func(in *object.Input, k *object.KeyState, long *Long) resp.Value

func onLongKey(t object.Type, name []byte, db uint8, eval evalKey, many evalLong) *longKey {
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
	if err := o.look(k); err != "" {
		return err.Value()
	}
	s, at := k.Counted(elementKind(k.Type()))
	long := &Long{Key: o.keys[0], Kind: s.Kind, Clear: s.Floor, At: at, Count: int(s.Count), Bytes: int(max(s.Bytes, 0))}
	reply := o.evalLong(in, k, long)
	if long.Sorted != nil {
		m.Fits(long.Bytes + long.Count*changeCost)
	}
	if reply.Kind == resp.KindNone {
		o.long = long
	}
	return reply
}

// LongReply implements Op.
func (o *longKey) LongReply() *Long { return o.long }

// showing parses HGETALL, HKEYS, HVALS and SMEMBERS.
func showing(t object.Type, show Show) Parser {
	eval := evalMembers
	if t == object.TypeHash {
		eval = func(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
			return resp.Value{Kind: show.As, Elems: fieldReplies(k, show.Names, show.Values)}
		}
	}
	many := func(_ *object.Input, _ *object.KeyState, long *Long) resp.Value {
		long.Show = show
		return resp.None()
	}
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		return onLongKey(t, args[1], db, eval, many), resp.Value{}
	}
}
