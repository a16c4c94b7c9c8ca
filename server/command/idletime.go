package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

const errIdleWithin resp.Error = "ERR OBJECT IDLETIME is not served in a transaction or a script, because they count as a use of the key."

// IdleTimes returns for how many ms a key has not been used at this node; false if that is not known. rowKey is the engine key of its row.
type IdleTimes func(rowKey []byte, now object.HLC) (ms int64, known bool)

// idleTime is OBJECT IDLETIME: https://redis.io/commands/object-idletime
type idleTime struct {
	frequency
	within bool // of a transaction or a script
}

func (l Limits) parseIdleTime(args [][]byte, db uint8) (Op, resp.Value) {
	o := new(idleTime)
	o.keyOp = newKeyOp(object.TypeNone, args[2], db, func(in *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		switch {
		case !k.Exists():
			return resp.Nil()
		case o.within:
			return errIdleWithin.Value()
		case l.IdleTimes != nil:
			if ms, known := l.IdleTimes(object.AppendRowKey(nil, *in.Secret, 0, o.keys[0], nil), in.Stamp.HLC); known {
				return resp.Int(ms / 1000)
			}
		}
		return errNoAccessTimes.Value()
	})
	return o, resp.Value{}
}

// noteWithin tells an operation that it runs in a transaction or a script. reads are those of op.
func noteWithin(op Op, reads *object.ReadSet) {
	if !reads.Frequency {
		return
	}
	if o, ok := Inner(op).(*idleTime); ok {
		o.within = true
	}
}
