package corecmd

import (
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

	kept  *object.ElementRef // is read instead, unless it is nil
	tries int                // to read the elements that stay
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
	if rewrites(in, n-(to-from), n) {
		o.rewrite(k, placesRun(from, to, n), m)
		return resp.OK()
	}
	if o.kept != nil { // the list has changed since the last try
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
		found, ok := reach{side: object.Side(side), n: int64(some)}.of(k, &o.refs[2*side], m)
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

// rewrite replaces the list with the first Most elements of a run, unless it has to read more.
func (o *trim) rewrite(k *object.KeyState, run *object.Run, m *object.Mutation) {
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
		return
	}
	kept := make([]command.Element, 0, run.Most)
	for sub, value := range elements {
		if len(kept) == run.Most {
			break
		}
		kept = append(kept, command.Element{Name: sub, Value: value})
	}
	keepOnly(m, 0, k, len(kept), func(i int) (sub, value []byte) { return kept[i].Name, kept[i].Value })
}
