package corecmd

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// addMembers is SADD: https://redis.io/commands/sadd. If any member is new, it writes all members, so a late deletion of the key cannot
// split the command.
func addMembers(o *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	isNew := func(e object.ElementRef) bool {
		_, found := k.Element(e.Sub)
		return !found
	}
	if in.SkipsRedundant() && !slices.ContainsFunc(o.elements, isNew) {
		return resp.Int(0)
	}
	return writeElements(o, in, k, m)
}

// moveMember: https://redis.io/commands/smove
type moveMember struct {
	twoKeys
	member [2]object.ElementRef // in the source and in the target
}

func parseMoveMember(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &moveMember{twoKeys: fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: db, Name: args[2]})}
	sub := object.Member(args[3])
	o.member = [2]object.ElementRef{{Key: 0, Sub: sub}, {Key: 1, Sub: sub}}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *moveMember) Reads() object.ReadSet {
	r := o.twoKeys.Reads()
	r.Elements = o.member[:len(r.Keys)]
	return r
}

// Eval implements Op. As in Redis the target's type does not matter when there is no source.
func (o *moveMember) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if !v.Keys[0].Exists() {
		return resp.Int(0)
	}
	for i := range v.Keys {
		if err := command.Mismatch(&v.Keys[i], object.TypeSet); err != "" {
			return err.Value()
		}
	}
	sub := o.member[0].Sub
	if _, found := v.Keys[0].Element(sub); !found {
		return resp.Int(0)
	}
	if o.same {
		return resp.Int(1)
	}
	command.DropOthers(m, 0, &v.Keys[0])
	m.DropElement(0, sub)
	if _, found := v.Keys[1].Element(sub); !found || !in.SkipsRedundant() {
		command.DropOthers(m, 1, &v.Keys[1])
		m.SetElement(1, sub, nil)
	}
	return resp.Int(1)
}

// notifyAdded is the notifier of SADD, which may write members that are there.
func notifyAdded(o *command.Noting, ts []command.Touch) {
	if ts[0].Altered {
		o.Changed("sadd", ts)
	}
}

func notifyMovedMember(o *command.Noting, ts []command.Touch) {
	o.Changed("srem", ts[:1])
	notifyAdded(o, ts[1:])
}

// evalMembers: https://redis.io/commands/smembers
func evalMembers(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	return memberSet(command.LiveElements(k, object.TypeSet))
}

// memberSet is the reply with members of a set.
func memberSet(members []command.Element) resp.Value {
	orderMembers(members)
	return resp.Set(nameReplies(members)...)
}

// orderMembers puts a few integers in the order of their values, as Redis keeps them.
func orderMembers(members []command.Element) {
	if len(members) <= command.PackedMax && allIntegers(members) {
		slices.SortFunc(members, func(a, b command.Element) int {
			x, _ := object.ParseCanonical(a.Name)
			y, _ := object.ParseCanonical(b.Name)
			return cmp.Compare(x, y)
		})
	}
}

func allIntegers(members []command.Element) bool {
	return !slices.ContainsFunc(members, func(e command.Element) bool {
		_, ok := object.ParseCanonical(e.Name)
		return !ok
	})
}

func byName(a, b command.Element) int { return bytes.Compare(a.Name, b.Name) }

// setPop is SPOP: https://redis.io/commands/spop
type setPop struct {
	sampling
	count int64
	one   bool // without a count: the reply is no set
}

func parsePop(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &setPop{count: 1, one: len(args) == 2}
	if len(args) > 3 {
		return nil, resp.ErrSyntax.Value()
	}
	if !o.one {
		var ok bool
		if o.count, ok = resp.ParseInt(args[2]); !ok || o.count < 0 {
			return nil, resp.ErrNotPositive.Value()
		}
	}
	o.picking(object.TypeSet, args[1], db, o.count)
	if o.count < manyRemoved {
		return o, resp.Value{}
	}
	arrange := func(all []command.Element, random uint64) { choose(random, all, o.count) }
	reply := func(_ int, popped []command.Element) resp.Value { return resp.Set(nameReplies(popped)...) }
	return &drain{Op: o, shows: object.TypeSet, count: o.count, arrange: arrange, reply: reply}, resp.Value{}
}

// Eval implements Op.
func (o *setPop) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := command.Mismatch(k, object.TypeSet); err != "" {
		return err.Value()
	}
	popped, ok := o.pick(k, o.count, in.Rand, m)
	if !ok {
		return resp.Value{}
	}
	if len(popped) > 0 {
		command.DropOthers(m, 0, k)
	}
	// By name, also when all go: a member that was added elsewhere and is not seen here stays.
	for _, e := range popped {
		m.DropElement(0, object.Member(e.Name))
	}
	if o.one {
		return firstOrNil(popped)
	}
	return resp.Set(nameReplies(popped)...)
}
