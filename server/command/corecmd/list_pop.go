package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// moveElement is LMOVE, RPOPLPUSH, BLMOVE and BRPOPLPUSH: https://redis.io/commands/lmove. It is a pop and a push in one.
type moveElement struct {
	twoKeys
	from, to object.Side
	elements [1]object.ElementRef
}

func newMoveElement(from, to []byte, db uint8, pop, push object.Side) *moveElement {
	return &moveElement{
		twoKeys: fromTo(object.KeyRef{DB: db, Name: from}, object.KeyRef{DB: db, Name: to}),
		from:    pop, to: push, elements: [1]object.ElementRef{reach{side: pop, n: 1}.ref(0)},
	}
}

func parseRPopLPush(args [][]byte, db uint8) (command.Op, resp.Value) {
	return newMoveElement(args[1], args[2], db, object.Tail, object.Head), resp.Value{}
}

func parseMoveElement(args [][]byte, db uint8) (command.Op, resp.Value) {
	pop, ok := sideWord(args[3])
	push, both := sideWord(args[4])
	if !ok || !both {
		return nil, resp.ErrSyntax.Value()
	}
	return newMoveElement(args[1], args[2], db, pop, push), resp.Value{}
}

func sideWord(arg []byte) (object.Side, bool) {
	if command.IsWord(arg, "left") {
		return object.Head, true
	}
	return object.Tail, command.IsWord(arg, "right")
}

// Reads implements Op.
func (o *moveElement) Reads() object.ReadSet {
	r := o.twoKeys.Reads()
	r.Elements = o.elements[:]
	return r
}

// Eval implements Op. As in Redis the target's type does not matter when there is no source.
func (o *moveElement) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if !v.Keys[0].Exists() {
		return resp.Nil()
	}
	for i := range v.Keys {
		if err := command.Mismatch(&v.Keys[i], object.TypeList); err != "" {
			return err.Value()
		}
	}
	found, ok := reach{side: o.from, n: 1}.of(&v.Keys[0], &o.elements[0], m)
	if len(found) == 0 || !ok {
		return resp.Nil()
	}
	pushed := object.ListElement(o.to, in.Stamp, 0)
	if len(v.Keys) == 1 {
		// The push comes first. Otherwise a list of one element would be empty in between, and lose its expiry.
		command.DropOthers(m, 0, &v.Keys[0])
		m.SetElement(0, pushed, found[0].Value)
		m.DropElement(0, found[0].Name)
	} else {
		take(m, 0, &v.Keys[0], found)
		command.DropOthers(m, 1, &v.Keys[1])
		m.SetElement(1, pushed, found[0].Value)
	}
	return resp.Bulk(found[0].Value)
}

// popFirst pops from the first of several lists that is there: https://redis.io/commands/lmpop, https://redis.io/commands/blpop
type popFirst struct {
	command.KeyList
	reach    reach
	elements []object.ElementRef
	pair     bool // BLPOP and BRPOP: the reply is the key and the only value
}

func newPopFirst(keys [][]byte, db uint8, r reach, pair bool) *popFirst {
	o := &popFirst{reach: r, pair: pair}
	o.Fill(keys, 1, db)
	o.elements = make([]object.ElementRef, len(o.Keys))
	for i := range o.elements {
		o.elements[i] = r.ref(i)
	}
	return o
}

// parseBlockingPop parses BLPOP and BRPOP without their timeout.
func parseBlockingPop(side object.Side) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return newPopFirst(args[1:], db, reach{side: side, n: 1}, true), resp.Value{}
	}
}

// parseListMultiPop parses LMPOP.
func parseListMultiPop(args [][]byte, db uint8) (command.Op, resp.Value) {
	keys, tail, count, bad := parseMultiPop(args, "left", "right")
	if bad != "" {
		return nil, bad.Value()
	}
	r := reach{side: object.Head, n: count, removes: true}
	if tail {
		r.side = object.Tail
	}
	o := newPopFirst(keys, db, r, false)
	return drainingList(o, r, o.reply), resp.Value{}
}

// parseMultiPop reads the arguments of LMPOP and ZMPOP: numkeys key ... lower|upper [COUNT count]. fromUpper says which end was named.
func parseMultiPop(args [][]byte, lower, upper string) (keys [][]byte, fromUpper bool, count int64, bad resp.Error) {
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return nil, false, 0, resp.ErrNumKeys
	case n > int64(len(args)-3):
		return nil, false, 0, resp.ErrSyntax
	}
	keys, options := args[2:2+n], args[2+n:]
	if fromUpper = command.IsWord(options[0], upper); !fromUpper && !command.IsWord(options[0], lower) {
		return nil, false, 0, resp.ErrSyntax
	}
	if len(options) == 1 {
		return keys, fromUpper, 1, ""
	}
	if len(options) == 2 || !command.IsWord(options[1], "count") {
		return nil, false, 0, resp.ErrSyntax
	}
	if count, ok = resp.ParseInt(options[2]); !ok || count < 1 {
		return nil, false, 0, resp.ErrCountPositive
	}
	if len(options) > 3 {
		return nil, false, 0, resp.ErrSyntax
	}
	return keys, fromUpper, count, ""
}

// Reads implements Op.
func (o *popFirst) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Elements: o.elements}
}

// Eval implements Op.
func (o *popFirst) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	for i := range v.Keys {
		k := &v.Keys[i]
		if err := command.Mismatch(k, object.TypeList); err != "" {
			return err.Value()
		}
		found, ok := o.reach.of(k, &o.elements[i], m)
		if !ok {
			return resp.Value{}
		}
		if len(found) == 0 {
			continue
		}
		take(m, i, k, found)
		return o.reply(i, found)
	}
	return resp.NilArray()
}

func (o *popFirst) reply(key int, popped []command.Element) resp.Value {
	if o.pair {
		return resp.Array(resp.Bulk(o.Keys[key].Name), resp.Bulk(popped[0].Value))
	}
	return resp.Array(resp.Bulk(o.Keys[key].Name), resp.Array(valueReplies(popped)...))
}

// The events of a list, by side.
var (
	popEvents  = [...]string{object.Head: "lpop", object.Tail: "rpop"}
	pushEvents = [...]string{object.Head: "lpush", object.Tail: "rpush"}
)

func notifyPopFirst(o *command.Noting, ts []command.Touch) {
	notifyRemoval(popEvents[ordinaryPop(o.Op).(*popFirst).reach.side])(o, ts)
}

// notifyMovedElement is the notifier of a move between two lists, or within one. The push comes before the pop.
func notifyMovedElement(o *command.Noting, ts []command.Touch) {
	move, from, to := o.Op.(*moveElement), &ts[0], &ts[len(ts)-1]
	o.Appear(to)
	o.Add(command.EventList, pushEvents[move.to], to)
	o.Add(command.EventList, popEvents[move.from], from)
	if !from.After {
		o.Add(command.EventGeneric, "del", from)
	}
}
