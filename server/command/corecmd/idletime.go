package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// parseIdleTime parses OBJECT IDLETIME: https://redis.io/commands/object-idletime
func (l settings) parseIdleTime(args [][]byte, db uint8) (command.Op, resp.Value) {
	key := object.KeyRef{DB: db, Name: args[2]}
	return frequency{command.NewKeyOp(object.TypeNone, key.Name, db, func(in *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		if !k.Exists() {
			return resp.Nil()
		}
		if l.IdleTimes != nil {
			if ms, known := l.IdleTimes(object.AppendRowKey(nil, *in.Secret, 0, key, nil), in.Stamp.HLC); known {
				return resp.Int(ms / 1000)
			}
		}
		return errNoAccessTimes.Value()
	})}, resp.Value{}
}
