package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// hGetDel: https://redis.io/commands/hgetdel
type hGetDel struct {
	namedElements
	names int
}

func parseHGetDel(args [][]byte, db uint8) (Op, resp.Value) {
	names, bad := parseFields(args[2:])
	if bad != "" {
		return &badFields{oneKey: onKey(args[1], db), options: fieldOptions{bad: bad}}, resp.Value{}
	}
	o := &hGetDel{names: len(names)}
	o.fill(object.TypeHash, args[1], db, names, 1)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *hGetDel) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	return o.take(k, o.names, func(sub []byte) bool {
		m.DropElement(0, sub)
		return true
	})
}

// take answers with the values of the named fields, in the order of the arguments, and calls do for each that is there. When that returns
// true the field is gone for those behind it.
func (o *namedElements) take(k *object.KeyState, names int, do func(sub []byte) (gone bool)) resp.Value {
	elems, gone := make([]resp.Value, names), make([]bool, len(o.elements))
	for i := range elems {
		e := o.at(i)
		sub := o.elements[e].Sub
		value, found := k.Element(sub)
		if !found || gone[e] {
			elems[i] = resp.Nil()
			continue
		}
		elems[i] = resp.Bulk(value)
		gone[e] = do(sub)
	}
	return resp.Array(elems...)
}

// hGetEx: https://redis.io/commands/hgetex
type hGetEx struct {
	namedElements
	options fieldOptions
}

func parseHGetEx(args [][]byte, db uint8) (Op, resp.Value) {
	options := getExSyntax.parse(args[2:])
	if options.bad != "" {
		return &badFields{oneKey: onKey(args[1], db), command: "hgetex", options: options}, resp.Value{}
	}
	o := &hGetEx{options: options}
	o.fill(object.TypeHash, args[1], db, options.names, 1)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *hGetEx) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	at, ok := o.options.when.at(in.Now())
	if o.options.timed && !ok {
		return resp.InvalidExpire("hgetex").Value()
	}
	return o.take(k, len(o.options.names), func(sub []byte) (gone bool) {
		switch {
		case o.options.timed && at <= in.Now():
			m.DropElement(0, sub)
			return true
		case o.options.timed:
			m.ExpireElement(0, sub, at)
		case o.options.persist && k.ElementExpiry(sub) != 0:
			m.ExpireElement(0, sub, 0)
		}
		return false
	})
}

// hSetEx: https://redis.io/commands/hsetex. A field named twice gets its last value.
type hSetEx struct {
	namedElements
	options fieldOptions
	values  [][]byte // in step with elements
}

func parseHSetEx(args [][]byte, db uint8) (Op, resp.Value) {
	options := setExSyntax.parse(args[2:])
	if options.bad != "" {
		return &badFields{oneKey: onKey(args[1], db), command: "hsetex", options: options}, resp.Value{}
	}
	o := &hSetEx{options: options}
	o.fill(object.TypeHash, args[1], db, options.names, 2)
	o.values = make([][]byte, len(o.elements))
	for i := range len(options.names) / 2 {
		o.values[o.at(i)] = options.names[2*i+1]
	}
	return o, resp.Value{}
}

// Eval implements Op.
func (o *hSetEx) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	at, ok := o.options.when.at(in.Now())
	if o.options.timed && !ok {
		return resp.InvalidExpire("hsetex").Value()
	}
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	for i := range o.elements {
		_, found := k.Element(o.elements[i].Sub)
		if o.options.only == onlyWithout && found || o.options.only == onlyWith && !found {
			return resp.Int(0)
		}
	}
	dropOthers(m, 0, k)
	for i := range o.elements {
		sub := o.elements[i].Sub
		_, found := k.Element(sub)
		switch {
		case o.options.persist:
			m.SetElementKeepTTL(0, sub, o.values[i])
		case !o.options.timed || at > in.Now():
			m.SetElementUntil(0, sub, o.values[i], at)
		case found:
			m.DropElement(0, sub)
		}
	}
	return resp.Int(1)
}
