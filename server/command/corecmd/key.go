package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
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
	for i := range o.Named() {
		if v.Keys[o.At(i)].Exists() {
			there++
		}
	}
	return resp.Int(there)
}

func evalType(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	return resp.Simple(k.Type().String())
}

// keysOp is an operation whose arguments are all keys.
type keysOp struct {
	command.KeyList
	command.Tally
	eval    evalKeys
	strings bool // see object.ReadSet.Strings
	heads   bool // see object.ReadSet.Heads
}

type evalKeys func(o *keysOp, v *object.View, m *object.Mutation) resp.Value

func onlyKeys(eval evalKeys) command.Parser { return parseKeys(eval, false) }

// onlyHeads is onlyKeys for a command that needs no values.
func onlyHeads(eval evalKeys) command.Parser { return parseKeys(eval, true) }

func parseKeys(eval evalKeys, heads bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		o := &keysOp{eval: eval, heads: heads}
		o.Fill(args[1:], 1, db)
		return o, resp.Value{}
	}
}

// Reads implements Op.
func (o *keysOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Strings: o.strings, Heads: o.heads}
}

// Eval implements Op.
func (o *keysOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	return o.eval(o, v, m)
}

// onlyKey parses a command or a subcommand whose only argument is a key. With TypeNone, eval should need no value.
func onlyKey(t object.Type, eval command.EvalKey) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		o := command.NewKeyOp(t, args[len(args)-1], db, eval)
		o.Heads = t == object.TypeNone
		return o, resp.Value{}
	}
}
