package command

import (
	"github.com/rondokv/rondo/engine/object"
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

// parseDelEx parses DELEX of Redis 8.4: https://redis.io/commands/delex. Compare and delete; without a condition it is DEL of one
// key. A missing key is never deleted, whatever the condition.
func parseDelEx(args [][]byte, db uint8) (Op, resp.Value) {
	switch {
	case len(args) == 2:
		return onlyKeys(evalDelete)(args, db)
	case len(args) != 4:
		return nil, resp.WrongArity("delex").Value()
	}
	when := conditionWord(args[2])
	if when == always {
		return nil, resp.ErrSyntax.Value()
	}
	return newKeyOp(object.TypeString, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		if t, found := k.Text(); !found || !when.holds(t, found, args[3]) {
			return resp.Int(0)
		}
		m.Delete(0)
		return resp.Int(1)
	}), resp.Value{}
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
