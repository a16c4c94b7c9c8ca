package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// evalDelete is DEL and UNLINK: https://redis.io/commands/del. What does not exist is left alone.
func evalDelete(_ *keysOp, v *object.View, m *object.Mutation) resp.Value {
	gone := int64(0)
	for i := range v.Keys {
		if v.Keys[i].Exists() {
			m.Delete(i)
			gone++
		}
	}
	return resp.Int(gone)
}

// evalExists is EXISTS and TOUCH: https://redis.io/commands/exists. A key named twice counts twice. There are no access
// times for TOUCH to change.
func evalExists(o *keysOp, v *object.View, _ *object.Mutation) resp.Value {
	there := int64(0)
	for i := range o.named() {
		if v.Keys[o.at(i)].Exists() {
			there++
		}
	}
	return resp.Int(there)
}

func evalType(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	return resp.Simple(k.Type().String())
}
