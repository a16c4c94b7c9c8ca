package corecmd

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// trim is LTRIM: https://redis.io/commands/ltrim. It removes single elements, so what others push at the same time stays. It looks at those that
// go, which are few where a list is kept at one length. If many go and fewer stay, it replaces the list with the elements that stay.
type trim struct {
	command.OneKey
	keep span
	refs [3]object.ElementRef // what is read: the head, the length, and the tail
	kept *countedRange        // is read instead, unless it is nil
}

func parseTrim(args [][]byte, db uint8) (command.Op, resp.Value) {
	s, ok := parseSpan(args[2:])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	o := &trim{OneKey: command.OnKey(args[1], db), keep: s}
	o.refs = [...]object.ElementRef{reach{side: object.Head, n: 1}.ref(0), {Count: true}, reach{side: object.Tail, n: 1}.ref(0)}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *trim) Reads() object.ReadSet {
	if o.kept != nil {
		return o.kept.Reads()
	}
	r := object.ReadSet{Keys: o.Keys[:], Elements: o.refs[:]}
	if o.keep.from == 0 {
		r.Elements = r.Elements[1:]
	}
	if o.keep.to == -1 {
		r.Elements = r.Elements[:len(r.Elements)-1]
	}
	return r
}

// Eval implements Op.
func (o *trim) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := command.Mismatch(k, object.TypeList); err != "" {
		return err.Value()
	}
	n := k.Count(object.SubListElement)
	from, to := o.keep.of(n)
	if rewrites := n-(to-from) >= max(manyRemoved, to-from) && mayRewrite(in); rewrites || o.kept != nil {
		return o.rewrite(rewrites, k, m)
	}
	switch {
	case from < to:
	case o.keep.from != 0: // all go, by the end that is read
		from, to = n, n
	default:
		from, to = 0, 0
	}
	var gone []command.Element
	for side, some := range [2]int{from, n - to} {
		if some == 0 {
			continue
		}
		found, ok := reach{side: object.Side(side), n: int64(some)}.of(k, &o.refs[2*side], m)
		if !ok {
			return resp.Value{}
		}
		gone = append(gone, found...)
	}
	take(m, 0, k, gone)
	return resp.OK()
}

// rewrite replaces the list with the elements that stay. If that is not wanted any more, it returns to the elements that go.
func (o *trim) rewrite(wanted bool, k *object.KeyState, m *object.Mutation) resp.Value {
	switch {
	case !wanted:
		o.kept = nil
		m.ReadMore()
	case o.kept == nil:
		o.kept = newCountedRange(o.OneKey, o.keep)
		m.ReadMore()
	default:
		if kept, ok := o.kept.elementsOf(k, m); ok {
			storeResult(m, 0, k, len(kept), func(i int) (sub, value []byte) { return kept[i].Name, kept[i].Value })
			keepExpiry(m, k, len(kept))
		}
	}
	return resp.OK()
}

// parseRemove parses LREM: https://redis.io/commands/lrem
func parseRemove(args [][]byte, db uint8) (command.Op, resp.Value) {
	count, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	r, most := reach{n: all}, uint64(count)
	if count < 0 {
		r.side, most = object.Tail, -most
	}
	value := args[3]
	return newOnPrefix(args[1], db, r, most == 0, func(_ *object.Input, k *object.KeyState, p prefix, m *object.Mutation) (resp.Value, bool) {
		var gone []command.Element
		for _, e := range p.found {
			if bytes.Equal(e.Value, value) {
				if gone = append(gone, e); uint64(len(gone)) == most {
					break
				}
			}
		}
		if !p.complete && uint64(len(gone)) < most {
			return resp.Value{}, false
		}
		take(m, 0, k, gone)
		return resp.Int(int64(len(gone))), true
	}), resp.Value{}
}

// parseInsert parses LINSERT: https://redis.io/commands/linsert
func parseInsert(args [][]byte, db uint8) (command.Op, resp.Value) {
	behind := command.IsWord(args[2], "after")
	if !behind && !command.IsWord(args[2], "before") {
		return nil, resp.ErrSyntax.Value()
	}
	pivot, value := args[3], args[4]
	o := newOnPrefix(args[1], db, reach{n: all}, false, func(in *object.Input, k *object.KeyState, p prefix, m *object.Mutation) (resp.Value, bool) {
		if !k.Exists() {
			return resp.Int(0), true
		}
		at := slices.IndexFunc(p.found, func(e command.Element) bool { return bytes.Equal(e.Value, pivot) })
		if at < 0 {
			return resp.Int(-1), p.complete
		}
		if behind {
			at++
		}
		sub := positionAt(in.Stamp, p.found, at)
		fits := len(sub) <= object.PositionMax
		if !p.complete && (at == len(p.found) || !fits) {
			return resp.Value{}, false
		}
		command.DropOthers(m, 0, k)
		if fits {
			m.SetElement(0, sub, value)
		} else {
			insertMoving(m, in.Stamp, p.found, at, value)
		}
		return resp.Int(int64(k.Count(object.SubListElement) + 1)), true
	})
	o.counts = true
	return o, resp.Value{}
}

// positionAt returns the position for a new element at a place in a list.
func positionAt(s object.Stamp, list []command.Element, at int) []byte {
	var left, right []byte
	if at > 0 {
		left = list[at-1].Name
	}
	if at < len(list) {
		right = list[at].Name
	}
	return object.ListElementBetween(left, right, s)
}

// insertMoving puts a value at a place in a list where its position would be too long. Inserts between the latest two elements, again and
// again, lead to that. The elements from there to the nearer end get new positions.
func insertMoving(m *object.Mutation, s object.Stamp, list []command.Element, at int, value []byte) {
	side, moved := object.Tail, list[at:]
	if at < len(list)/2 {
		side, moved = object.Head, slices.Clone(list[:at])
		slices.Reverse(moved)
	}
	m.SetElement(0, object.ListElement(side, s, 0), value)
	for i, e := range moved {
		m.DropElement(0, e.Name)
		m.SetElement(0, object.ListElement(side, s, i+1), e.Value)
	}
}

// search is LPOS: https://redis.io/commands/lpos
type search struct {
	value []byte
	skip  uint64 // matches before the first that counts
	count int64  // of matches to answer with, 0 for all; -1: one, which is no array
}

const errRankZero resp.Error = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start " +
	"from the end of the list"

func parseSearch(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := search{value: args[2], count: -1}
	r := reach{n: all}
	for options := args[3:]; len(options) > 0; options = options[2:] {
		if len(options) < 2 {
			return nil, resp.ErrSyntax.Value()
		}
		n, ok := resp.ParseInt(options[1])
		switch {
		case command.IsWord(options[0], "rank"):
			switch {
			case !ok:
				return nil, resp.ErrNotInteger.Value()
			case n == 0:
				return nil, errRankZero.Value()
			}
			r.side, o.skip = object.Head, uint64(n)-1
			if n < 0 {
				r.side, o.skip = object.Tail, uint64(-n)-1
			}
			if n == math.MinInt64 { // Redis cannot negate it either
				o.skip = 0
			}
		case command.IsWord(options[0], "count"):
			if !ok || n < 0 {
				return nil, resp.Error("ERR COUNT can't be negative").Value()
			}
			o.count = n
		case command.IsWord(options[0], "maxlen"):
			if !ok || n < 0 {
				return nil, resp.Error("ERR MAXLEN can't be negative").Value()
			}
			if r.n = n; n == 0 {
				r.n = all
			}
		default:
			return nil, resp.ErrSyntax.Value()
		}
	}
	op := newOnPrefix(args[1], db, r, o.count == 0, func(_ *object.Input, k *object.KeyState, p prefix, _ *object.Mutation) (resp.Value, bool) {
		reply, enough := o.reply(p.found, r.side, k.Count(object.SubListElement))
		return reply, enough || p.complete
	})
	op.counts = r.side == object.Tail
	return op, resp.Value{}
}

// reply answers with the indexes of the matches, in a list of n elements. It reports whether it has found as many as were asked for.
func (o *search) reply(found []command.Element, side object.Side, n int) (resp.Value, bool) {
	var matches []resp.Value
	skip := o.skip
	for i := range found {
		if !bytes.Equal(found[i].Value, o.value) {
			continue
		}
		if skip > 0 {
			skip--
			continue
		}
		if side == object.Tail {
			i = n - 1 - i
		}
		if matches = append(matches, resp.Int(int64(i))); o.count < 0 {
			return matches[0], true
		}
		if int64(len(matches)) == o.count {
			return resp.Array(matches...), true
		}
	}
	if o.count < 0 {
		return resp.Nil(), false
	}
	return resp.Array(matches...), false
}
