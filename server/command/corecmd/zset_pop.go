package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// fromEnd selects up to count members from the lower or from the upper end, the outermost first.
func fromEnd(count int64, upper bool) selection {
	return selection{by: byIndex, reverse: upper, last: count - 1, none: count == 0}
}

// poppingZSet parses ZPOPMIN and ZPOPMAX: https://redis.io/commands/zpopmin
func poppingZSet(upper bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		count := int64(1)
		switch {
		case len(args) > 3:
			return nil, resp.ErrSyntax.Value()
		case len(args) == 3:
			var ok bool
			if count, ok = resp.ParseInt(args[2]); !ok || count < 0 {
				return nil, resp.ErrNotPositive.Value()
			}
		}
		o := onSelection(args[1], db, fromEnd(count, upper), func(gone []zsetMember, k *object.KeyState, m *object.Mutation) resp.Value {
			dropZSet(m, 0, k, gone)
			if len(args) == 2 {
				return resp.Array(scoredNames(gone)...)
			}
			return popPairs(0, gone)
		})
		return drainingZSet(o, count, upper, popPairs), resp.Value{}
	}
}

func popPairs(_ int, popped []zsetMember) resp.Value { return resp.Pairs(scoredNames(popped)...) }

// drainingZSet returns the operation of a pop of up to count members from one end.
func drainingZSet(pop command.Op, count int64, upper bool, reply func(key int, popped []zsetMember) resp.Value) command.Op {
	if count < manyRemoved {
		return pop
	}
	d := &drain{Op: pop, shows: object.TypeSortedSet, count: count}
	d.arrange = func(all []command.Element, _ uint64) {
		slices.SortFunc(all, byStoredScore)
		if upper {
			slices.Reverse(all)
		}
	}
	d.reply = func(key int, popped []command.Element) resp.Value {
		members := make([]zsetMember, len(popped))
		for i, e := range popped {
			members[i] = zsetMember{e.Name, object.Score(e.Value)}
		}
		return reply(key, members)
	}
	return d
}

// popZSet takes members from the first of several sorted sets that is there: https://redis.io/commands/zmpop, https://redis.io/commands/bzpopmin
type popZSet struct {
	command.KeyList
	parts []part // of each key
	flat  bool   // BZPOPMIN and BZPOPMAX: the reply is the key, the only member and its score
}

func newPopZSet(keys [][]byte, db uint8, s selection, flat bool) *popZSet {
	o := &popZSet{flat: flat}
	o.Fill(keys, 1, db)
	for range o.Keys {
		o.parts = append(o.parts, newPart(s))
	}
	return o
}

// parseBlockingPopZSet parses BZPOPMIN and BZPOPMAX without their timeout.
func parseBlockingPopZSet(upper bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return newPopZSet(args[1:], db, fromEnd(1, upper), true), resp.Value{}
	}
}

func parseZMPop(args [][]byte, db uint8) (command.Op, resp.Value) {
	keys, upper, count, bad := parseMultiPop(args, "min", "max")
	if bad != "" {
		return nil, bad.Value()
	}
	o := newPopZSet(keys, db, fromEnd(count, upper), false)
	return drainingZSet(o, count, upper, o.reply), resp.Value{}
}

// Reads implements Op.
func (o *popZSet) Reads() object.ReadSet {
	r := o.KeyList.Reads()
	for i := range o.parts {
		r.Elements = append(r.Elements, o.parts[i].elements(i)...)
	}
	return r
}

// Eval implements Op.
func (o *popZSet) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	for i := range v.Keys { // in the order in which they were named first
		k := &v.Keys[i]
		if !k.Exists() {
			continue
		}
		if err := command.Mismatch(k, object.TypeSortedSet); err != "" {
			return err.Value()
		}
		gone, ok := o.parts[i].members(k)
		if !ok {
			m.ReadMore()
			return resp.Value{}
		}
		if len(gone) == 0 {
			continue
		}
		dropZSet(m, i, k, gone)
		return o.reply(i, gone)
	}
	return resp.NilArray()
}

func (o *popZSet) reply(key int, popped []zsetMember) resp.Value {
	name := resp.Bulk(o.Keys[key].Name)
	if o.flat {
		return resp.Array(name, resp.Bulk(popped[0].name), resp.Double(popped[0].score))
	}
	pairs := make([]resp.Value, len(popped))
	for i, e := range popped {
		pairs[i] = resp.Array(resp.Bulk(e.name), resp.Double(e.score))
	}
	return resp.Array(name, resp.Array(pairs...))
}

func notifyPopZSet(o *command.Noting, ts []command.Touch) {
	name := "zpopmin"
	if ordinaryPop(o.Op).(*popZSet).parts[0].reverse {
		name = "zpopmax"
	}
	notifyRemoval(name)(o, ts)
}
