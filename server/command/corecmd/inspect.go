package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// errNoAccessTimes is the reply to OBJECT IDLETIME, in the manner of what Redis says when its policy keeps none.
const errNoAccessTimes resp.Error = "ERR Access times are not kept, idle time not tracked."

// embstrMax is the greatest length in bytes of what Redis 7.0 keeps as embstr.
const embstrMax = 44

func parseEncoding(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onLongKey(object.TypeNone, args[2], db, evalEncoding, evalLongEncoding), resp.Value{}
}

// evalEncoding: https://redis.io/commands/object-encoding, by the value alone.
func evalEncoding(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	switch t := k.Type(); {
	case t == object.TypeNone:
		return resp.Nil()
	case object.Paged(k), k.UnloadedLen() > embstrMax:
		return resp.BulkString("raw")
	case t != object.TypeString:
		return resp.BulkString(typeOf(t).Encoding(k, command.LiveElements(k, t)))
	}
	t, _ := k.Text()
	switch {
	case t.IsInt:
		return resp.BulkString("int")
	case len(t.Bytes) <= embstrMax:
		return resp.BulkString("embstr")
	}
	return resp.BulkString("raw")
}

// evalLongEncoding is for a collection that has more than packedMax elements.
func evalLongEncoding(_ *object.Input, k *object.KeyState, _ *command.Long) resp.Value {
	if object.Paged(k) {
		return resp.BulkString("raw")
	}
	return resp.BulkString(typeOf(k.Type()).Encoding(k, nil))
}

// ifThere answers with reply for a key that exists, and with nil for a missing key.
func ifThere(reply resp.Value) command.EvalKey {
	return func(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		if !k.Exists() {
			return resp.Nil()
		}
		return reply
	}
}

// frequency is OBJECT FREQ: https://redis.io/commands/object-freq
type frequency struct{ *command.KeyOp }

func parseFrequency(args [][]byte, db uint8) (command.Op, resp.Value) {
	return frequency{command.NewKeyOp(object.TypeNone, args[2], db, func(in *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		if !k.Exists() {
			return resp.Nil()
		}
		if in.Frequency != nil {
			if counter, counted := in.Frequency(object.KeyRef{DB: db, Name: args[2]}); counted {
				return resp.Int(int64(counter))
			}
		}
		return resp.ErrNoLFUPolicy.Value()
	})}, resp.Value{}
}

// Reads implements Op.
func (o frequency) Reads() object.ReadSet { return object.ReadSet{Keys: o.Keys[:], Frequency: true} }

// parseMemoryUsage parses MEMORY USAGE: https://redis.io/commands/memory-usage. The reply is the size that maxmemory counts. That is in the key
// row, so SAMPLES changes nothing.
func parseMemoryUsage(args [][]byte, db uint8) (command.Op, resp.Value) {
	for i := 3; i < len(args); i++ {
		if !command.IsWord(args[i], "samples") || i+1 == len(args) {
			return nil, resp.ErrSyntax.Value()
		}
		i++
		n, ok := resp.ParseInt(args[i])
		switch {
		case !ok:
			return nil, resp.ErrNotInteger.Value()
		case n < 0:
			return nil, resp.ErrSyntax.Value()
		}
	}
	keyLen := len(object.AppendRowKey(nil, object.Secret{}, 0, object.KeyRef{DB: db, Name: args[2]}, nil))
	return command.NewKeyOp(object.TypeNone, args[2], db, func(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		if !k.Exists() {
			return resp.Nil()
		}
		return resp.Int(k.Row.Size(k.Database).Total(keyLen))
	}), resp.Value{}
}

// limitedEncoding is OBJECT ENCODING under the present limits.
type limitedEncoding struct {
	*longKey
	limits command.Limits
}

func (l settings) parseEncoding(args [][]byte, db uint8) (command.Op, resp.Value) {
	op, reply := parseEncoding(args, db)
	return &limitedEncoding{op.(*longKey), l.Limits}, reply
}

// Eval implements Op.
func (o *limitedEncoding) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	switch limit, limited := o.limits.PackLimit(k.Type()); {
	case !limited:
	case k.Long && !o.elements[0].InView && limit.MayPack(k):
		o.elements[0] = command.LiveRef(0)
		m.ReadMore()
		return resp.Value{}
	case !k.Long && !limit.Packs(command.LiveElements(k, k.Type())):
		o.LookUp(k)
		return evalLongEncoding(in, k, nil)
	}
	return o.longKey.Eval(in, v, m)
}
