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

// expiringFields parses the HEXPIRE family: https://redis.io/commands/hexpire
func expiringFields(command string, form deadlineForm) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		when, bad := parseFieldTime(form, args[2])
		options := fieldOptions{bad: bad}
		if bad == "" {
			options = expireSyntax.parse(args[3:])
			options.when = when
		}
		return options.on(command, args[1], db, evalHExpire)
	}
}

// evalHExpire sets the expiry of fields. A field named twice meets what the first time has left.
func evalHExpire(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	at, past := o.until, o.until <= o.now
	elems, done := make([]resp.Value, o.named()), make([]bool, len(o.elements))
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
		case !o.only.allow(current, at):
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

// ofFields parses a command that answers with a number for each field that it names.
func ofFields(number func(now int64, k *object.KeyState, sub []byte, m *object.Mutation) int64) Parser {
	return withFields(func(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
		elems := make([]resp.Value, o.named())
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
				elems[i] = resp.Int(number(o.now, k, sub, m))
			}
		}
		return resp.Array(elems...)
	})
}

// fieldTimeLeft is HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME: https://redis.io/commands/httl. Seconds are rounded up.
func fieldTimeLeft(form deadlineForm) func(int64, *object.KeyState, []byte, *object.Mutation) int64 {
	return func(now int64, k *object.KeyState, sub []byte, _ *object.Mutation) int64 {
		t := k.ElementExpiry(sub)
		if t == 0 {
			return fieldForever
		}
		if form.relative() {
			t = max(t-now, 0)
		}
		if form.seconds() {
			t = (t + 999) / 1000
		}
		return t
	}
}

// persistField: https://redis.io/commands/hpersist
func persistField(_ int64, k *object.KeyState, sub []byte, m *object.Mutation) int64 {
	if k.ElementExpiry(sub) == 0 {
		return fieldForever
	}
	m.ExpireElement(0, sub, 0)
	return fieldPersists
}
