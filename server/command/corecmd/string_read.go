package corecmd

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// get: https://redis.io/commands/get
type get struct{ command.OneKey }

func parseGet(args [][]byte, db uint8) (command.Op, resp.Value) {
	return &get{command.OnKey(args[1], db)}, resp.Value{}
}

// Reads implements Op.
func (o *get) Reads() object.ReadSet { return object.ReadSet{Keys: o.Keys[:], Strings: true} }

// Eval implements Op.
func (*get) Eval(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	t, found, err := textOf(&v.Keys[0])
	if err != "" {
		return err.Value()
	}
	return bulkOrNil(t, found)
}

func parseStrlen(args [][]byte, db uint8) (command.Op, resp.Value) {
	length := func(s *editor) resp.Value { return resp.Int(int64(s.length)) }
	return &rangeOp{OneKey: command.OnKey(args[1], db), eval: length, bits: true, lengthOnly: true}, resp.Value{}
}

func evalGetDel(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	t, found := k.Text()
	if found {
		m.Delete(0)
	}
	return bulkOrNil(t, found)
}

// parseGetEx parses GETEX: https://redis.io/commands/getex. As in Redis, a wrong time is an error only if the key exists.
func parseGetEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	var option command.ExpiryOption
	for rest := args[2:]; len(rest) > 0; {
		used := option.Take(rest, "persist")
		if used == 0 {
			return nil, resp.ErrSyntax.Value()
		}
		rest = rest[used:]
	}
	until, bad := option.Deadline("getex")
	persist := option.Other
	return command.NewKeyOp(object.TypeString, args[1], db, func(in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		t, found := k.Text()
		switch at, ok := until.At(in.Now()); {
		case !found:
		case bad != "":
			return bad.Value()
		case !ok:
			return resp.InvalidExpire("getex").Value()
		case at != 0 && at <= in.Now():
			m.Delete(0)
		case at != 0, persist && k.ExpireAt() != 0:
			m.Expire(0, at)
		}
		return bulkOrNil(t, found)
	}), resp.Value{}
}

func parseMGet(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &keysOp{eval: evalMGet, strings: true}
	o.Fill(args[1:], 1, db)
	return o, resp.Value{}
}

// evalMGet: https://redis.io/commands/mget. A key of another type is nil here, not an error.
func evalMGet(o *keysOp, v *object.View, _ *object.Mutation) resp.Value {
	elems := make([]resp.Value, o.Named())
	o.BeginLookups()
	for i := range elems {
		k := &v.Keys[o.At(i)]
		o.AddLookup(k)
		t, found, _ := textOf(k)
		elems[i] = bulkOrNil(t, found)
	}
	return resp.Array(elems...)
}

// parseGetRange parses GETRANGE, once named SUBSTR: https://redis.io/commands/getrange
func parseGetRange(args [][]byte, db uint8) (command.Op, resp.Value) {
	start, end, ok := command.ParseTwoInts(args[2], args[3])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	return onRanges(args[1], db, func(s *editor) resp.Value {
		r := bitsBetween(start, end, 8, s.length)
		if r.first > r.last || start < 0 && start > end {
			return resp.Bulk(nil)
		}
		return resp.Bulk(s.read(r.first/8, r.last/8+1))
	})
}

// textOf returns the string that a key shows and whether it shows one; the error is WRONGTYPE for a key of another type.
func textOf(k *object.KeyState) (object.Text, bool, resp.Error) {
	if t, ok := k.Text(); ok && (!k.Row.HasElements || k.Type() == object.TypeString) {
		return t, true, ""
	}
	if k.Type() != object.TypeNone {
		return object.Text{}, false, resp.ErrWrongType
	}
	return object.Text{}, false, ""
}

// bulkOrNil is the reply with a string that may be missing.
func bulkOrNil(t object.Text, found bool) resp.Value {
	switch {
	case !found:
		return resp.Nil()
	case t.IsInt:
		return resp.BulkString(strconv.FormatInt(t.Int, 10))
	}
	return resp.Bulk(t.Bytes)
}

// equalText compares a string with bytes.
func equalText(t object.Text, b []byte) bool {
	if !t.IsInt {
		return string(t.Bytes) == string(b)
	}
	n, ok := object.ParseCanonical(b)
	return ok && n == t.Int
}
