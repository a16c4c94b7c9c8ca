package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// parseHIncrBy parses HINCRBY: https://redis.io/commands/hincrby. Increments add to the field's totals, so those on two sides of a partition
// all count. Where there is no other side, the field is read and written.
func parseHIncrBy(args [][]byte, db uint8) (Op, resp.Value) {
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
		dropOthers(m, 0, k)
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
func parseHIncrByFloat(args [][]byte, db uint8) (Op, resp.Value) {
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
		dropOthers(m, 0, k)
		m.SetElementKeepTTL(0, sub, sum)
		return resp.Bulk(sum)
	}
	return onElements(object.TypeHash, args[1], db, args[2:3], eval), resp.Value{}
}
