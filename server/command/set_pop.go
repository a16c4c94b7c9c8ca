package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// setPop is SPOP: https://redis.io/commands/spop
type setPop struct {
	sampling
	count int64
	one   bool // without a count: the reply is no set
}

func parsePop(args [][]byte, db uint8) (Op, resp.Value) {
	o := &setPop{count: 1, one: len(args) == 2}
	if len(args) > 3 {
		return nil, resp.ErrSyntax.Value()
	}
	if !o.one {
		var ok bool
		if o.count, ok = resp.ParseInt(args[2]); !ok || o.count < 0 {
			return nil, resp.ErrNotPositive.Value()
		}
	}
	o.picking(object.TypeSet, args[1], db, o.count)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *setPop) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := mismatch(k, object.TypeSet); err != "" {
		return err.Value()
	}
	popped, ok := o.pick(k, o.count, in.Rand, m)
	if !ok {
		return resp.Value{}
	}
	if len(popped) > 0 {
		dropOthers(m, 0, k)
	}
	// By name, also when all go: a member that was added elsewhere and is not seen here stays.
	for _, e := range popped {
		m.DropElement(0, object.Member(e.name))
	}
	if o.one {
		return firstOrNil(popped)
	}
	return memberSet(popped)
}
