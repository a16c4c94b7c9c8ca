package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// evalHGetDel: https://redis.io/commands/hgetdel
func evalHGetDel(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	return o.take(k, func(sub []byte) bool {
		m.DropElement(0, sub)
		return true
	})
}

// take answers with the values of the named fields, in the order of the arguments, and calls do for each that is there. When that returns
// true the field is gone for those behind it.
func (o *namedElements) take(k *object.KeyState, do func(sub []byte) (gone bool)) resp.Value {
	elems, gone := make([]resp.Value, o.named()), make([]bool, len(o.elements))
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

func parseHGetEx(args [][]byte, db uint8) (Op, resp.Value) {
	return getExSyntax.parse(args[2:]).on("hgetex", args[1], db, evalHGetEx)
}

// evalHGetEx: https://redis.io/commands/hgetex
func evalHGetEx(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	return o.take(k, func(sub []byte) (gone bool) {
		switch {
		case o.timed() && o.until <= o.now:
			m.DropElement(0, sub)
			return true
		case o.timed():
			m.ExpireElement(0, sub, o.until)
		case o.persist && k.ElementExpiry(sub) != 0:
			m.ExpireElement(0, sub, 0)
		}
		return false
	})
}

func parseHSetEx(args [][]byte, db uint8) (Op, resp.Value) {
	return setExSyntax.parse(args[2:]).on("hsetex", args[1], db, evalHSetEx)
}

// evalHSetEx: https://redis.io/commands/hsetex
func evalHSetEx(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	if o.key != always && k.Exists() != (o.key == ifExists) {
		return resp.Int(0)
	}
	for i := range o.elements {
		_, found := k.Element(o.elements[i].Sub)
		if o.only == onlyWithout && found || o.only == onlyWith && !found {
			return resp.Int(0)
		}
	}
	dropOthers(m, 0, k)
	for i := range o.elements {
		sub := o.elements[i].Sub
		_, found := k.Element(sub)
		switch {
		case o.persist:
			m.SetElementKeepTTL(0, sub, o.values[i])
		case !o.timed() || o.until > o.now:
			m.SetElementUntil(0, sub, o.values[i], o.until)
		case found:
			m.DropElement(0, sub)
		}
	}
	return resp.Int(1)
}
