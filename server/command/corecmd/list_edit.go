package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// trim is LTRIM: https://redis.io/commands/ltrim. It removes single elements, so what others push at the same time stays. It looks at those that
// go, which are few where a list is kept at one length. If that is costly, it may replace the list with the elements that stay.
type trim struct {
	command.OneKey
	keep span
	refs [3]object.ElementRef // what is read: the head, the length, and the tail

	kept   *object.ElementRef // is read instead, unless it is nil
	tries  int                // to read the elements that stay
	gone   weight             // of the elements that go, as estimated from the outermost of them
	probe  int                // how many of the elements that stay are read, while their size is in doubt
	singly bool               // the elements that stay have turned out to be too long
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
		return object.ReadSet{Keys: o.Keys[:], Elements: []object.ElementRef{*o.kept, {Count: true}}}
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
	if o.triesRewrite(in, k, from, to) {
		if o.rewrite(in, k, from, to, m) {
			return resp.OK()
		}
		o.singly = true
	}
	if o.kept != nil {
		o.kept = nil
		m.ReadMore()
		return resp.Value{}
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
		found, ok := reach{side: object.Side(side), n: int64(some), removes: true}.of(k, &o.refs[2*side], m)
		if !ok {
			return resp.Value{}
		}
		gone = append(gone, found...)
	}
	take(m, 0, k, gone)
	return resp.OK()
}

// placesRun returns the run of the elements from one index on, before another, in a list of n elements.
func placesRun(from, to, n int) *object.Run {
	if to == n {
		return &object.Run{From: listFrom, To: listTo, Most: to - from, Last: true}
	}
	return &object.Run{From: listFrom, To: listTo, Most: to - from, Skip: from}
}

// triesRewrite reports whether the elements that go seem costly enough for a look at the elements from one index on, before another.
func (o *trim) triesRewrite(in *object.Input, k *object.KeyState, from, to int) bool {
	all := weightOf(k)
	if o.singly || all.toRemove() < largeRemoval {
		return false
	}
	if o.kept == nil {
		head, tail := weighEnd(k, object.Head).scaled(from), weighEnd(k, object.Tail).scaled(all.elements-to)
		o.gone = weight{head.elements + tail.elements, min(head.bytes+tail.bytes, all.bytes)}
	}
	if from == to {
		o.gone = all
	}
	return rewrites(in, o.gone, weight{elements: to - from})
}

// weighEnd returns the weight of the element of the view that is nearest to an end of the list.
func weighEnd(k *object.KeyState, side object.Side) weight {
	for sub, value := range k.InRun(&object.Run{From: listFrom, To: listTo, Last: side == object.Tail}) {
		return weight{1, len(sub) + len(value)}
	}
	return weight{}
}

// rewrite replaces the list with the elements from one index on, before another, or asks for more of them. It returns false if they are
// too long.
func (o *trim) rewrite(in *object.Input, k *object.KeyState, from, to int, m *object.Mutation) bool {
	all, n := weightOf(k), to-from
	if rewrites(in, weight{elements: all.elements - n}, weight{n, all.bytes}) { // wherever the bytes are
		o.probe = n
	}
	for {
		most := min(max(o.probe, firstProbe), n)
		run := placesRun(from, from+most, all.elements)
		if to == all.elements { // the tail needs no ranks
			run = placesRun(to-most, to, all.elements)
		}
		kept, ok := o.readKept(k, run, m)
		if !ok {
			return true
		}
		seen := weigh(kept)
		if likely := seen.scaled(n); !rewrites(in, all.without(likely), likely) {
			return false
		}
		if most == n {
			keepOnly(m, 0, k, len(kept), func(i int) (sub, value []byte) { return kept[i].Name, kept[i].Value })
			return true
		}
		o.probe, o.tries = max(nextProbe(all, o.gone, seen), most+1), 0
	}
}

// readKept returns the first Most elements of a run. It returns false if the operation has to read more.
func (o *trim) readKept(k *object.KeyState, run *object.Run, m *object.Mutation) ([]command.Element, bool) {
	elements, ok := k.InRun(run), run.Most == 0 || k.Reaches(run)
	if run.Skip > 0 && run.Most > 0 {
		elements, ok = k.Placed(run)
	}
	if !ok {
		o.kept = &object.ElementRef{Run: run}
		if o.tries++; o.tries > maxTries {
			o.kept = new(command.LiveRef(0))
		}
		m.ReadMore()
		return nil, false
	}
	kept := make([]command.Element, 0, run.Most)
	for sub, value := range elements {
		if len(kept) == run.Most {
			break
		}
		kept = append(kept, command.Element{Name: sub, Value: value})
	}
	return kept, true
}
