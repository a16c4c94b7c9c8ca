package command

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// appendTo: https://redis.io/commands/append. The expiry stays.
type appendTo struct {
	oneKey
	tail []byte
	max  int64
}

func (l Limits) parseAppend(args [][]byte, db uint8) (Op, resp.Value) {
	return &appendTo{oneKey: onKey(args[1], db), tail: args[2], max: l.MaxString}, resp.Value{}
}

// Eval implements Op. Like Redis it does not hold a new key to the limit: its value has passed as an argument.
func (o *appendTo) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	t, found, err := textOf(&v.Keys[0])
	if err != "" {
		return err.Value()
	}
	if !found {
		m.Write(0, o.tail)
		return resp.Int(int64(len(o.tail)))
	}
	n := t.Len() + len(o.tail)
	if int64(n) > o.max {
		return resp.ErrStringTooLong.Value()
	}
	if !m.Fits(n) {
		return resp.Value{}
	}
	m.Append(0, t, o.tail)
	return resp.Int(int64(n))
}

// setRange: https://redis.io/commands/setrange. The expiry stays.
type setRange struct {
	oneKey
	offset int64 // not negative
	patch  []byte
	max    int64
}

func (l Limits) parseSetRange(args [][]byte, db uint8) (Op, resp.Value) {
	offset, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	if offset < 0 {
		return nil, resp.ErrOffsetRange.Value()
	}
	return &setRange{oneKey: onKey(args[1], db), offset: offset, patch: args[3], max: l.MaxString}, resp.Value{}
}

// Eval implements Op.
func (o *setRange) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	t, found, err := textOf(&v.Keys[0])
	if err != "" {
		return err.Value()
	}
	var old int
	if found {
		old = t.Len()
	}
	if len(o.patch) == 0 {
		return resp.Int(int64(old))
	}
	if o.offset > math.MaxInt64-int64(len(o.patch)) || o.offset+int64(len(o.patch)) > o.max {
		return resp.ErrStringTooLong.Value()
	}
	n := max(old, int(o.offset)+len(o.patch))
	if !m.Fits(n) {
		return resp.Value{}
	}
	b := make([]byte, n)
	if found {
		t.AppendTo(b[:0])
	}
	copy(b[o.offset:], o.patch)
	m.Write(0, b)
	return resp.Int(int64(len(b)))
}
