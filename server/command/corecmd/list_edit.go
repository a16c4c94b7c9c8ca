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
