package corecmd

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// A search of a list reads a prefix first, which replicas compare cheaply. If that does not decide it, the store walks the list, and loads only
// the matches (object.Match). Where that is not possible, the prefix grows. Each further read then costs a round trip, so it grows fast.
const firstPrefix, prefixGrowth = 256, 32

// onMatches is an operation on the elements of a list that have a value: LREM, LINSERT and LPOS.
type onMatches struct {
	command.OneKey
	command.Tally
	wanted object.Run
	ranked bool // eval needs the ranks of the matches
	counts bool // eval needs the length of the list
	eval   func(in *object.Input, k *object.KeyState, found []object.Place, m *object.Mutation) resp.Value

	read   object.ElementRef
	prefix reach
	beside *object.Run // is read too, unless it is nil
}

// newOnMatches returns an operation on the first most matches within a limit; 0 for all.
func newOnMatches(name []byte, db uint8, limit reach, value []byte, most uint64) *onMatches {
	o := &onMatches{OneKey: command.OnKey(name, db), prefix: reach{side: limit.side, n: min(limit.n, firstPrefix)}}
	o.wanted = object.Run{From: listFrom, To: listTo, Last: limit.side == object.Tail, Match: &object.Match{Value: value}}
	if limit.n <= math.MaxInt32 {
		o.wanted.Most = int(limit.n)
	}
	if most <= math.MaxInt32 {
		o.wanted.Match.Most = int(most)
	}
	o.read = o.prefix.ref(0)
	return o
}

// Reads implements Op.
func (o *onMatches) Reads() object.ReadSet {
	refs := make([]object.ElementRef, 0, 3)
	if o.beside != nil {
		refs = append(refs, object.ElementRef{Run: o.beside}) // first, since a view answers from the first run that fits
	}
	if refs = append(refs, o.read); o.counts {
		refs = append(refs, object.ElementRef{Count: true})
	}
	return object.ReadSet{Keys: o.Keys[:], Elements: refs}
}

// Eval implements Op.
func (o *onMatches) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeList); err != "" {
		return err.Value()
	}
	found, more := k.Search(&o.wanted, o.ranked)
	switch {
	case more == nil:
		return o.eval(in, k, found, m)
	case more.Match != nil && k.Lender == nil && o.prefix.n <= firstPrefix: // the loan of a key carries no search
		o.read = object.ElementRef{Run: more}
	default:
		o.readPrefix(max(o.prefix.n, firstPrefix) * prefixGrowth)
	}
	m.ReadMore()
	return resp.Value{}
}

// readPrefix makes the next evaluation read so many elements, and search no more.
func (o *onMatches) readPrefix(n int64) {
	if limit := int64(o.wanted.Most); o.prefix.n < limit {
		n = min(n, limit)
	}
	o.prefix.n, o.beside = min(n, maxRun+1), nil
	o.read = o.prefix.ref(0)
}

// removeMatches is LREM: https://redis.io/commands/lrem. Its search stops at so many matches that reading the whole list takes less memory
// than removing them one by one. If most elements match, it then replaces the list.
type removeMatches struct {
	*onMatches
	most  int  // how many matches to remove
	whole bool // it reads the whole list in place of the search
}

func parseRemove(args [][]byte, db uint8) (command.Op, resp.Value) {
	count, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	r, most := reach{n: all}, uint64(count)
	if count < 0 {
		r.side, most = object.Tail, -most
	}
	o := &removeMatches{most: int(min(cmp.Or(most, math.MaxInt32), math.MaxInt32))}
	o.onMatches = newOnMatches(args[1], db, r, args[3], uint64(min(o.most, manyRemoved)))
	o.eval = o.drop
	return o, resp.Value{}
}

// Reads implements Op.
func (o *removeMatches) Reads() object.ReadSet {
	if o.whole {
		return object.ReadSet{Keys: o.Keys[:], Elements: []object.ElementRef{encodedRef(0)}}
	}
	return o.onMatches.Reads()
}

// Eval implements Op.
func (o *removeMatches) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if !o.whole {
		return o.onMatches.Eval(in, v, m)
	}
	k := &v.Keys[0]
	if k.Type() != object.TypeList {
		return o.searchAgain(o.most, m)
	}
	list, ok := decodeElements(k, m)
	if !ok {
		return resp.Value{}
	}
	if o.wanted.Last {
		slices.Reverse(list)
	}
	kept, removed := list[:0], 0
	for _, e := range list {
		if removed < o.most && bytes.Equal(e.Value, o.wanted.Match.Value) {
			removed++
		} else {
			kept = append(kept, e)
		}
	}
	if !rewrites(in, weight{elements: removed}, weigh(kept)) {
		return o.searchAgain(o.most, m)
	}
	keepElements(m, 0, k, kept)
	return resp.Int(int64(removed))
}

// drop removes each match by itself, unless the search has stopped early.
func (o *removeMatches) drop(in *object.Input, k *object.KeyState, found []object.Place, m *object.Mutation) resp.Value {
	if len(found) == o.wanted.Match.Most && len(found) < o.most {
		return o.readFurther(in, k, m)
	}
	if len(found) > 0 {
		command.DropOthers(m, 0, k)
	}
	for _, e := range found {
		m.DropElement(0, e.Sub)
	}
	return resp.Int(int64(len(found)))
}

// readFurther chooses what to read after a search that has stopped early.
func (o *removeMatches) readFurther(in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	n, stoppedAt := memberCount(k), o.wanted.Match.Most
	switch breakEven := command.WholeSize(k) / removalCost; {
	case !rewritesShort(in, min(o.most, n), n):
		return o.searchAgain(o.most, m)
	case stoppedAt < breakEven:
		return o.searchAgain(min(max(breakEven, 2*stoppedAt), o.most), m)
	}
	o.whole = true
	m.ReadMore()
	return resp.Value{}
}

// searchAgain makes the next evaluation search for so many matches.
func (o *removeMatches) searchAgain(most int, m *object.Mutation) resp.Value {
	key := o.Keys[0]
	o.onMatches = newOnMatches(key.Name, key.DB, reach{side: o.prefix.side, n: all}, o.wanted.Match.Value, uint64(most))
	o.eval, o.whole = o.drop, false
	m.ReadMore()
	return resp.Value{}
}

// parseInsert parses LINSERT: https://redis.io/commands/linsert
func parseInsert(args [][]byte, db uint8) (command.Op, resp.Value) {
	behind := command.IsWord(args[2], "after")
	if !behind && !command.IsWord(args[2], "before") {
		return nil, resp.ErrSyntax.Value()
	}
	o := newOnMatches(args[1], db, reach{n: all}, args[3], 1)
	o.counts = true
	o.eval = func(in *object.Input, k *object.KeyState, found []object.Place, m *object.Mutation) resp.Value {
		switch {
		case !k.Exists():
			return resp.Int(0)
		case len(found) == 0:
			return resp.Int(-1)
		}
		if done := o.insert(in.Stamp, k, gapAt(found[0].Sub, behind), args[4], m); !done {
			m.ReadMore()
		}
		return resp.Int(int64(k.Count(object.SubListElement) + 1))
	}
	return o, resp.Value{}
}

// gapAt returns the run of an element and its neighbour on one side.
func gapAt(pivot []byte, behind bool) *object.Run {
	if behind {
		return &object.Run{From: pivot, To: listTo, Most: 2}
	}
	return &object.Run{From: listFrom, To: append(slices.Clip(pivot), 0), Most: 2, Last: true}
}

// insert puts a value into a gap. It returns false if the operation has to read more.
func (o *onMatches) insert(s object.Stamp, k *object.KeyState, gap *object.Run, value []byte, m *object.Mutation) bool {
	if !k.Reaches(gap) {
		if o.beside != nil { // other clients keep changing the list there
			gap.Most = o.beside.Most * prefixGrowth
		}
		if o.beside = gap; gap.Most > maxRun {
			o.readPrefix(all)
		}
		return false
	}
	sides := make([][]byte, 0, 2)
	for sub := range k.InRun(gap) {
		if sides = append(sides, sub); len(sides) == 2 {
			break
		}
	}
	if sides = sides[:2]; gap.Last { // nil is the end of the list
		slices.Reverse(sides)
	}
	sub := object.ListElementBetween(sides[0], sides[1], s)
	if len(sub) > object.PositionMax && !k.SeesAll() {
		o.readPrefix(all)
		return false
	}
	command.DropOthers(m, 0, k)
	if len(sub) <= object.PositionMax {
		m.SetElement(0, sub, value)
		return true
	}
	list, _ := reach{n: all}.of(k, new(command.LiveRef(0)), m) // the view has all elements
	at := slices.IndexFunc(list, func(e command.Element) bool { return bytes.Equal(e.Name, sides[0]) })
	insertMoving(m, s, list, at+1, value)
	return true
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
	skip  uint64 // matches before the first that counts
	count int64  // of matches to answer with, 0 for all; -1: one, which is no array
}

const errRankZero resp.Error = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start " +
	"from the end of the list"

func parseSearch(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := search{count: -1}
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
	op := newOnMatches(args[1], db, r, args[2], o.most())
	op.ranked, op.counts = true, r.side == object.Tail
	op.eval = func(_ *object.Input, k *object.KeyState, found []object.Place, _ *object.Mutation) resp.Value {
		return o.reply(found, r.side, k.Count(object.SubListElement))
	}
	return op, resp.Value{}
}

// most returns at how many matches the search ends; 0 for never.
func (o *search) most() uint64 {
	if o.count == 0 {
		return 0
	}
	return o.skip + uint64(max(o.count, 1))
}

// reply answers with the indexes of the matches, in a list of n elements.
func (o *search) reply(found []object.Place, side object.Side, n int) resp.Value {
	var indexes []resp.Value
	for _, place := range found[min(o.skip, uint64(len(found))):] {
		if side == object.Tail {
			place.Rank = n - 1 - place.Rank
		}
		indexes = append(indexes, resp.Int(int64(place.Rank)))
	}
	switch {
	case o.count >= 0:
		return resp.Array(indexes...)
	case len(indexes) == 0:
		return resp.Nil()
	}
	return indexes[0]
}
