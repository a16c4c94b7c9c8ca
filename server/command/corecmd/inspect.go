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

// encoding is OBJECT ENCODING: https://redis.io/commands/object-encoding, by the value alone. It reads the elements of a collection only if
// their number is within the limit of their type.
type encoding struct {
	command.OneKey
	limits   command.Limits
	elements [1]object.ElementRef
}

func (l settings) parseEncoding(args [][]byte, db uint8) (command.Op, resp.Value) {
	return &encoding{OneKey: command.OnKey(args[2], db), limits: l.Limits, elements: [1]object.ElementRef{{Count: true}}}, resp.Value{}
}

// Reads implements Op.
func (o *encoding) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements[:]}
}

// Eval implements Op.
func (o *encoding) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	t := k.Type()
	var packed []command.Element
	switch limit, limited := o.limits.PackLimit(t); {
	case t == object.TypeNone:
		return resp.Nil()
	case t == object.TypeString:
		return resp.BulkString(stringEncoding(k))
	case !limited || memberCount(k) > limit.Entries:
	case !k.SeesAll():
		o.elements[0] = command.LiveRef(0)
		m.ReadMore()
		return resp.Value{}
	default:
		if elements := command.LiveElements(k, t); limit.Packs(elements) {
			packed = elements
		}
	}
	return resp.BulkString(typeOf(t).Encoding(k, packed))
}

func stringEncoding(k *object.KeyState) string {
	if object.Paged(k) || k.UnloadedLen() > embstrMax {
		return "raw"
	}
	t, _ := k.Text()
	switch {
	case t.IsInt:
		return "int"
	case len(t.Bytes) <= embstrMax:
		return "embstr"
	}
	return "raw"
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
