package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// parseAppend parses APPEND: https://redis.io/commands/append. The expiry stays. Like Redis it does not hold a new key to the limit: its
// value has passed as an argument.
func (l Limits) parseAppend(args [][]byte, db uint8) (Op, resp.Value) {
	tail := args[2]
	return newKeyOp(object.TypeString, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		t, found := k.Text()
		n := t.Len() + len(tail)
		switch {
		case !found:
			m.Write(0, tail)
		case int64(n) > l.MaxString:
			return resp.ErrStringTooLong.Value()
		case m.Fits(n):
			m.Append(0, t, tail)
		}
		return resp.Int(int64(n))
	}), resp.Value{}
}

// parseSetRange parses SETRANGE: https://redis.io/commands/setrange. The expiry stays.
func (l Limits) parseSetRange(args [][]byte, db uint8) (Op, resp.Value) {
	offset, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	if offset < 0 {
		return nil, resp.ErrOffsetRange.Value()
	}
	patch := args[3]
	return newKeyOp(object.TypeString, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		t, _ := k.Text()
		if len(patch) == 0 {
			return resp.Int(int64(t.Len()))
		}
		if offset > l.MaxString-int64(len(patch)) {
			return resp.ErrStringTooLong.Value()
		}
		n := max(t.Len(), int(offset)+len(patch))
		if !m.Fits(n) {
			return resp.Value{}
		}
		b := make([]byte, n)
		t.AppendTo(b[:0])
		copy(b[offset:], patch)
		m.Write(0, b)
		return resp.Int(int64(n))
	}), resp.Value{}
}
