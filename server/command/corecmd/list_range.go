package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// span is the elements from one index to another, both included; a negative one counts from the tail.
type span struct{ from, to int64 }

func parseSpan(args [][]byte) (s span, ok bool) {
	var first, last bool
	s.from, first = resp.ParseInt(args[0])
	s.to, last = resp.ParseInt(args[1])
	return s, first && last
}

// of returns where the span begins and ends in a list of n elements.
func (s span) of(n int) (from, to int) {
	place := func(i int64) int64 {
		if i < 0 {
			return max(i+int64(n), -1)
		}
		return min(i, int64(n))
	}
	from, to = int(max(place(s.from), 0)), int(min(place(s.to)+1, int64(n)))
	return min(from, to), to
}

// parseRange parses LRANGE: https://redis.io/commands/lrange
func parseRange(args [][]byte, db uint8) (command.Op, resp.Value) {
	s, ok := parseSpan(args[2:])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	r := reach{side: object.Head, n: firstPrefix}
	if s == (span{0, -1}) {
		return onLongKey(object.TypeList, args[1], db, evalWholeList, longList), resp.Value{}
	}
	switch count := s.to - s.from + 1; {
	case s.from > nearEnd && s.to >= s.from && count <= maxRun:
		r.skip, r.n = s.from, count
	case s.to < -nearEnd && s.from <= s.to && s.from > -all && count <= maxRun:
		r = reach{side: object.Tail, n: count, skip: -s.to - 1}
	case s.from >= 0 && s.from <= nearEnd && s.to >= 0 && s.to < all:
		r.n = s.to + 1
		return &headRange{*newOnList(args[1], db, r, nil), s}, resp.Value{}
	case s.from < 0 && s.from > -all && s.to < 0 && s.to >= -nearEnd:
		r = reach{side: object.Tail, n: -s.from}
	default:
		return &countedRange{OneKey: command.OnKey(args[1], db), span: s, reach: r, elements: [2]object.ElementRef{r.ref(0), {Count: true}}}, resp.Value{}
	}
	return newOnList(args[1], db, r, func(_ *object.Input, k *object.KeyState, found []command.Element, _ *object.Mutation) resp.Value {
		if r.side == object.Tail {
			slices.Reverse(found)
		}
		if r.skip > 0 {
			return resp.Array(valueReplies(found)...)
		}
		before := max(k.Count(object.SubListElement)-len(found), 0)
		from, to := s.of(before + len(found))
		return resp.Array(valueReplies(found[max(from-before, 0):max(to-before, 0)])...)
	}), resp.Value{}
}

// countedRange is LRANGE where only the length of the list tells what to read, as with one index from each end.
type countedRange struct {
	command.OneKey
	command.Tally
	span     span
	reach    reach
	elements [2]object.ElementRef // the reach, and the length
	tries    int
}

// Reads implements Op.
func (o *countedRange) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements[:]}
}

// Eval implements Op.
func (o *countedRange) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, ref := &v.Keys[0], &o.elements[0]
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeList); err != "" {
		return err.Value()
	}
	n := k.Count(object.SubListElement)
	from, to := o.span.of(n)
	r := reach{side: object.Head, n: int64(to)}
	switch {
	case from == to:
		return resp.Array()
	case from <= nearEnd || to-from > maxRun:
	case n-to <= nearEnd:
		r = reach{side: object.Tail, n: int64(n - from)}
	default:
		r.skip, r.n = int64(from), int64(to-from)
	}
	if moved := r.side != o.reach.side || r.skip+o.reach.skip > 0 && r != o.reach; moved && !k.SeesAll() {
		if o.reach, *ref, o.tries = r, r.ref(0), o.tries+1; o.tries > maxTries {
			ref.Run = nil
		}
		m.ReadMore()
		return resp.Value{}
	}
	found, ok := r.of(k, ref, m)
	if !ok {
		return resp.Value{}
	}
	if found = found[max(len(found)-(to-from), 0):]; r.side == object.Tail {
		slices.Reverse(found)
	}
	return resp.Array(valueReplies(found)...)
}

// headRange is LRANGE of a span that is counted from the head: a page of a feed.
type headRange struct {
	onList
	span span
}

// Eval implements Op.
func (o *headRange) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, run := &v.Keys[0], o.reach.run()
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeList); err != "" {
		return err.Value()
	}
	if !reaches(k, &run, &o.elements[0], m) {
		return resp.Value{}
	}
	size := 0
	for i := range k.Elements {
		size += len(k.Elements[i].Row.Value)
	}
	if size > command.MaxCopied || int64(len(k.Elements))/2 > o.span.to-o.span.from { // or most of the view is not shown
		found, _ := o.reach.of(k, &o.elements[0], m)
		from, to := o.span.of(len(found))
		return resp.Array(valueReplies(found[from:to])...)
	}
	reply, at := resp.NewBulks(len(k.Elements), size), int64(0)
	for _, value := range k.InRun(&run) {
		if at >= o.span.from {
			reply.Add(value)
		}
		if at++; at > o.span.to {
			break
		}
	}
	return reply.Value()
}

// evalWholeList is LRANGE from the first element to the last.
func evalWholeList(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	return resp.Array(valueReplies(command.LiveElements(k, object.TypeList))...)
}

// longList is the same for a list that is sent while it is read.
func longList(_ *object.Input, _ *object.KeyState, long *command.Long) resp.Value {
	long.Show = command.Show{As: resp.KindArray, Values: true}
	return resp.None()
}
