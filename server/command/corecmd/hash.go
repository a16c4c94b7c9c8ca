package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// onPairs returns an operation on fields that are followed by their values. A field named twice gets its last value.
func onPairs(key []byte, db uint8, pairs [][]byte, eval evalElements) *namedElements {
	o := &namedElements{eval: eval}
	o.fill(object.TypeHash, key, db, pairs, 2)
	if len(pairs) == 2 {
		o.values = pairs[1:]
		return o
	}
	o.values = make([][]byte, len(o.elements))
	for i := range o.named() {
		o.values[o.at(i)] = pairs[2*i+1]
	}
	return o
}

// hashSetting parses HSET, HMSET and HSETNX.
func hashSetting(name string, eval evalElements) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		if len(args)%2 != 0 {
			return nil, resp.WrongArity(name).Value()
		}
		return onPairs(args[1], db, args[2:], eval), resp.Value{}
	}
}

// evalHMSet: https://redis.io/commands/hmset
func evalHMSet(o *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	writeElements(o, in, k, m)
	return resp.OK()
}

// evalHSetNX: https://redis.io/commands/hsetnx
func evalHSetNX(o *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	if _, found := k.Element(o.elements[0].Sub); found {
		return resp.Int(0)
	}
	return writeElements(o, in, k, m)
}

// fieldReplies returns the names of all fields, their values, or both in turn.
func fieldReplies(k *object.KeyState, names, values bool) []resp.Value {
	size := len(k.Elements)
	if names && values {
		size *= 2
	}
	elems := make([]resp.Value, 0, size)
	for name, value := range k.Live(object.SubHashField) {
		if names {
			elems = append(elems, resp.Bulk(name))
		}
		if values {
			elems = append(elems, resp.Bulk(value))
		}
	}
	return elems
}

// parseHIncrBy parses HINCRBY: https://redis.io/commands/hincrby. Increments add to the field's totals, so those on two sides of a partition
// all count. Where there is no other side, the field is read and written.
func parseHIncrBy(args [][]byte, db uint8) (command.Op, resp.Value) {
	by, ok := resp.ParseInt(args[3])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	eval := func(o *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		sub, n := o.elements[0].Sub, int64(0)
		if old, found := k.Element(sub); found {
			var ok bool
			if n, ok = object.ParseCanonical(old); !ok {
				return resp.ErrHashNotInt.Value()
			}
		}
		if overflows(n, by) {
			return resp.ErrIncrOverflow.Value()
		}
		command.DropOthers(m, 0, k)
		if in.Alone {
			m.SetElementKeepTTL(0, sub, resp.AppendInt(nil, n+by))
		} else {
			m.AddToElement(0, sub, by)
		}
		return resp.Int(n + by)
	}
	return onElements(object.TypeHash, args[1], db, args[2:3], eval), resp.Value{}
}

// parseHIncrByFloat parses HINCRBYFLOAT: https://redis.io/commands/hincrbyfloat. The number's format is that of INCRBYFLOAT.
func parseHIncrByFloat(args [][]byte, db uint8) (command.Op, resp.Value) {
	by, ok := resp.ParseLongDouble(args[3])
	if !ok {
		return nil, resp.ErrNotFloat.Value()
	}
	if _, finite := by.Add(resp.LongDouble{}); !finite {
		return nil, resp.ErrNotNumOrInf.Value()
	}
	eval := func(o *namedElements, _ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		sub := o.elements[0].Sub
		old, found := k.Element(sub)
		sum, err := addFloat(old, found, by, resp.ErrHashNotFloat)
		if err != "" {
			return err.Value()
		}
		command.DropOthers(m, 0, k)
		m.SetElementKeepTTL(0, sub, sum)
		return resp.Bulk(sum)
	}
	return onElements(object.TypeHash, args[1], db, args[2:3], eval), resp.Value{}
}
