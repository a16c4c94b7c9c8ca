package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Replies for one field of the HEXPIRE and HTTL families.
const (
	fieldNone     = -2 // there is no such field
	fieldForever  = -1 // it does not expire
	fieldRefused  = 0  // a condition was not met
	fieldExpires  = 1
	fieldPast     = 2 // the time is not in the future: the field is deleted
	fieldPersists = 1
)

// hExpire is the HEXPIRE family: https://redis.io/commands/hexpire
type hExpire struct {
	namedElements
	command string
	options fieldOptions
}

func expiringFields(command string, form deadlineForm) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		when, bad := parseFieldTime(form, args[2])
		options := fieldOptions{bad: bad}
		if bad == "" {
			options = expireSyntax.parse(args[3:])
			options.when, options.timed = when, true
		}
		if options.bad != "" {
			return &badFields{oneKey: onKey(args[1], db), command: command, options: options}, resp.Value{}
		}
		o := &hExpire{command: command, options: options}
		o.fill(object.TypeHash, args[1], db, options.names, 1)
		return o, resp.Value{}
	}
}

// Eval implements Op. A field named twice meets what the first time has left.
func (o *hExpire) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	at, ok := o.options.when.at(in.Now())
	if !ok {
		return resp.InvalidExpire(o.command).Value()
	}
	past := at <= in.Now()
	elems, done := make([]resp.Value, len(o.options.names)), make([]bool, len(o.elements))
	for i := range elems {
		e := o.at(i)
		sub := o.elements[e].Sub
		_, found := k.Element(sub)
		current := k.ElementExpiry(sub)
		if done[e] {
			found, current = !past, at
		}
		switch {
		case !found:
			elems[i] = resp.Int(fieldNone)
		case !o.options.only.allow(current, at):
			elems[i] = resp.Int(fieldRefused)
		case past:
			elems[i] = resp.Int(fieldPast)
			m.DropElement(0, sub)
			done[e] = true
		default:
			elems[i] = resp.Int(fieldExpires)
			m.ExpireElement(0, sub, at)
			done[e] = true
		}
	}
	return resp.Array(elems...)
}

// lookAtFields is a command that answers with a number for each field that it names.
type lookAtFields struct {
	namedElements
	names int
	eval  func(in *object.Input, k *object.KeyState, sub []byte, m *object.Mutation) int64
}

func ofFields(eval func(in *object.Input, k *object.KeyState, sub []byte, m *object.Mutation) int64) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		names, bad := parseFields(args[2:])
		if bad != "" {
			return &badFields{oneKey: onKey(args[1], db), options: fieldOptions{bad: bad}}, resp.Value{}
		}
		o := &lookAtFields{names: len(names), eval: eval}
		o.fill(object.TypeHash, args[1], db, names, 1)
		return o, resp.Value{}
	}
}

// Eval implements Op.
func (o *lookAtFields) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.lookUp(k)
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	elems := make([]resp.Value, o.names)
	changes := len(m.Changes)
	for i := range elems {
		sub := o.elements[o.at(i)].Sub
		_, found := k.Element(sub)
		switch {
		case !found:
			elems[i] = resp.Int(fieldNone)
		case slices.ContainsFunc(m.Changes[changes:], func(c object.Change) bool { return bytes.Equal(c.Sub, sub) }):
			elems[i] = resp.Int(fieldForever) // HPERSIST has named it before
		default:
			elems[i] = resp.Int(o.eval(in, k, sub, m))
		}
	}
	return resp.Array(elems...)
}

// fieldTimeLeft is HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME: https://redis.io/commands/httl. Seconds are rounded up.
func fieldTimeLeft(form deadlineForm) func(*object.Input, *object.KeyState, []byte, *object.Mutation) int64 {
	return func(in *object.Input, k *object.KeyState, sub []byte, _ *object.Mutation) int64 {
		t := k.ElementExpiry(sub)
		if t == 0 {
			return fieldForever
		}
		if form.relative() {
			t = max(t-in.Now(), 0)
		}
		if form.seconds() {
			t = (t + 999) / 1000
		}
		return t
	}
}

// persistField: https://redis.io/commands/hpersist
func persistField(_ *object.Input, k *object.KeyState, sub []byte, m *object.Mutation) int64 {
	if k.ElementExpiry(sub) == 0 {
		return fieldForever
	}
	m.ExpireElement(0, sub, 0)
	return fieldPersists
}
