package command

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// incrBy is INCR, DECR, INCRBY and DECRBY: https://redis.io/commands/incrby. Increments add to the counter's totals, so
// those on two sides of a partition all count.
type incrBy struct {
	oneKey
	by int64
}

func newIncrBy(args [][]byte, db uint8, by int64) (Op, resp.Value) {
	return &incrBy{oneKey: onKey(args[1], db), by: by}, resp.Value{}
}

func parseIncr(args [][]byte, db uint8) (Op, resp.Value) { return newIncrBy(args, db, 1) }
func parseDecr(args [][]byte, db uint8) (Op, resp.Value) { return newIncrBy(args, db, -1) }

func parseIncrBy(args [][]byte, db uint8) (Op, resp.Value) {
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	return newIncrBy(args, db, by)
}

func parseDecrBy(args [][]byte, db uint8) (Op, resp.Value) {
	by, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return nil, resp.ErrNotInteger.Value()
	case by == math.MinInt64:
		return nil, resp.ErrDecrOverflow.Value()
	}
	return newIncrBy(args, db, -by)
}

// Eval implements Op.
func (o *incrBy) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	t, found, err := textOf(&v.Keys[0])
	switch {
	case err != "":
		return err.Value()
	case v.Keys[0].KeepsSiblings:
		return errIncrement.Value()
	case found && !t.IsInt:
		return resp.ErrNotInteger.Value()
	}
	n := t.Int // 0 for a missing key
	if overflows(n, o.by) {
		return resp.ErrIncrOverflow.Value()
	}
	m.Add(0, o.by)
	return resp.Int(n + o.by)
}

// overflows reports whether n+by is beyond int64.
func overflows(n, by int64) bool {
	return by > 0 && n > math.MaxInt64-by || by < 0 && n < math.MinInt64-by
}

// parseIncrByFloat parses INCRBYFLOAT: https://redis.io/commands/incrbyfloat. It reads the value and writes it: the expiry stays. As in
// Redis, WRONGTYPE comes before the error for a wrong increment.
func parseIncrByFloat(args [][]byte, db uint8) (Op, resp.Value) {
	by, ok := resp.ParseLongDouble(args[2])
	return newKeyOp(object.TypeString, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		if !ok {
			return resp.ErrNotFloat.Value()
		}
		t, found := k.Text()
		sum, err := addFloat(t.Slice(), found, by, resp.ErrNotFloat)
		if err != "" {
			return err.Value()
		}
		m.Write(0, sum)
		return resp.Bulk(sum)
	}), resp.Value{}
}

// addFloat returns the text of old plus by. A value that was not found counts as 0. notFloat is the error for a value that is no number.
func addFloat(old []byte, found bool, by resp.LongDouble, notFloat resp.Error) ([]byte, resp.Error) {
	var n resp.LongDouble
	if found {
		var ok bool
		if n, ok = resp.ParseLongDouble(old); !ok {
			return nil, notFloat
		}
	}
	sum, ok := n.Add(by)
	if !ok {
		return nil, resp.ErrIncrNaN
	}
	return sum.AppendText(nil), ""
}
