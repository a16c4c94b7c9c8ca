package command

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// hIncrBy: https://redis.io/commands/hincrby. Increments add to the field's totals, so those on two sides of a partition all count. Where
// there is no other side, the field is read and written.
type hIncrBy struct {
	namedElements
	by int64
}

func parseHIncrBy(args [][]byte, db uint8) (Op, resp.Value) {
	by, ok := resp.ParseInt(args[3])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	o := &hIncrBy{by: by}
	o.fill(object.TypeHash, args[1], db, args[2:3], 1)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *hIncrBy) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, sub := &v.Keys[0], o.elements[0].Sub
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	n := int64(0)
	if old, found := k.Element(sub); found {
		var ok bool
		if n, ok = object.ParseCanonical(old); !ok {
			return resp.ErrHashNotInt.Value()
		}
	}
	if (o.by > 0 && n > math.MaxInt64-o.by) || (o.by < 0 && n < math.MinInt64-o.by) {
		return resp.ErrIncrOverflow.Value()
	}
	dropOthers(m, 0, k)
	if in.Alone {
		m.SetElementKeepTTL(0, sub, resp.AppendInt(nil, n+o.by))
	} else {
		m.AddToElement(0, sub, o.by)
	}
	return resp.Int(n + o.by)
}

// hIncrByFloat: https://redis.io/commands/hincrbyfloat. The number's format is that of INCRBYFLOAT.
type hIncrByFloat struct {
	namedElements
	by resp.LongDouble // finite
}

func parseHIncrByFloat(args [][]byte, db uint8) (Op, resp.Value) {
	by, ok := resp.ParseLongDouble(args[3])
	if !ok {
		return nil, resp.ErrNotFloat.Value()
	}
	if _, finite := by.Add(resp.LongDouble{}); !finite {
		return nil, resp.ErrNotNumOrInf.Value()
	}
	o := &hIncrByFloat{by: by}
	o.fill(object.TypeHash, args[1], db, args[2:3], 1)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *hIncrByFloat) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, sub := &v.Keys[0], o.elements[0].Sub
	if err := mismatch(k, object.TypeHash); err != "" {
		return err.Value()
	}
	var n resp.LongDouble
	if old, found := k.Element(sub); found {
		var ok bool
		if n, ok = resp.ParseLongDouble(old); !ok {
			return resp.ErrHashNotFloat.Value()
		}
	}
	sum, ok := n.Add(o.by)
	if !ok {
		return resp.ErrIncrNaN.Value()
	}
	text := sum.AppendText(nil)
	dropOthers(m, 0, k)
	m.SetElementKeepTTL(0, sub, text)
	return resp.Bulk(text)
}
