package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/causal"
	"github.com/rondokv/rondo/server/command"
)

// The commands for keys with the rule conflict: siblings. A context is opened in Eval, since only the node that runs a write knows its
// own rule, and only Eval is given the secret.

const (
	errNoSiblings resp.Error = "ERR this key does not keep siblings; give its prefix the rule 'conflict: siblings' in the setting keyspaces, on all nodes"
	errIncrement  resp.Error = "ERR increments are not allowed on a key that keeps siblings; use GETCTX and SET with CTX, or keep the counter under a prefix without 'conflict: siblings'"
	errSiblings   resp.Error = "SIBLINGS the key has several values, and a payload holds only one; read them with GETCTX, merge them, and write the result with SET and CTX"
	errTooMany    resp.Error = "TOOMANYSIBLINGS the key already has 64 or more values; read them with GETCTX, merge them, and write the result with SET and CTX"
)

// parseGetCtx parses GETCTX. It needs no rule, so that siblings can be read after their rule was removed.
func parseGetCtx(args [][]byte, db uint8) (command.Op, resp.Value) {
	key := object.KeyRef{DB: db, Name: args[1]}
	return command.NewKeyOp(object.TypeString, key.Name, db, func(in *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		live := k.NewestFirst()
		values := make([]resp.Value, len(live))
		for i := range live {
			values[i] = resp.Bulk(live[i].Bytes)
		}
		return resp.Array(resp.Bulk(causal.Seal(*in.Secret, key, k.Context())), resp.Array(values...))
	}), resp.Value{}
}

// openContext returns what the writer of a key has seen, or why it may not write.
func openContext(in *object.Input, k *object.KeyState, key object.KeyRef, text []byte) ([]object.Dot, resp.Error) {
	if bad := command.Mismatch(k, object.TypeString); bad != "" { // no context covers elements
		return nil, bad
	}
	if !k.KeepsSiblings {
		return nil, errNoSiblings
	}
	return causal.Open(*in.Secret, key, text)
}

// contextKey is the read set of a write with a context. The context says what the write replaces, so even a node without the key's rows
// can run it.
type contextKey struct{ command.OneKey }

// Reads implements Op.
func (o *contextKey) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Blind: true, Local: true}
}

// setCtx is SET with CTX. It replaces the values that the context covers. The expiry belongs to the whole key, as with any SET.
type setCtx struct {
	contextKey
	value    []byte
	context  []byte
	deadline command.Deadline
	keepTTL  bool
}

// Eval implements Op.
func (o *setCtx) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	at, ok := o.deadline.At(in.Now())
	if !ok {
		return resp.InvalidExpire("set").Value()
	}
	seen, bad := openContext(in, k, o.Keys[0], o.context)
	switch {
	case bad != "":
		return bad.Value()
	case at != 0 && at < in.Now():
		m.Delete(0)
		return resp.OK()
	case k.TooManySiblings(seen, true):
		return errTooMany.Value()
	}
	m.PutSibling(0, seen, true, o.value)
	if !o.keepTTL {
		m.Expire(0, at)
	}
	return resp.OK()
}

// delCtx is DELCTX. It stores the context even if it removes nothing here: the values may be on replicas that this node cannot reach.
type delCtx struct {
	contextKey
	context []byte
	removed int // by the latest Eval
}

func parseDelCtx(args [][]byte, db uint8) (command.Op, resp.Value) {
	return &delCtx{contextKey: contextKey{command.OnKey(args[1], db)}, context: args[2]}, resp.Value{}
}

// Eval implements Op.
func (o *delCtx) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	seen, bad := openContext(in, k, o.Keys[0], o.context)
	if bad != "" {
		return bad.Value()
	}
	o.removed = 0
	for _, value := range k.LiveSiblings() {
		i, found := slices.BinarySearchFunc(seen, value.Dot.Actor, func(d object.Dot, actor object.Stamp) int { return d.Actor.Compare(actor) })
		if found && value.Dot.Seq <= seen[i].Seq {
			o.removed++
		}
	}
	if len(seen) > 0 {
		m.DropSiblings(0, seen, true)
	}
	return resp.Int(int64(o.removed))
}

// notifyDelCtx is the notifier of DELCTX: delctx if it removed a value, and then del if that was the last value.
func notifyDelCtx(o *command.Noting, ts []command.Touch) {
	if op, ok := o.Op.(*delCtx); ok && op.removed == 0 {
		o.Appear(&ts[0])
		return
	}
	o.Changed("delctx", ts)
}

// copySiblings makes key to hold all values of from, in the same order: of values with one stamp, the first that was written is the newest.
func copySiblings(m *object.Mutation, to int, from *object.KeyState) {
	live := from.NewestFirst()
	m.Set(to, live[0].Bytes, 0)
	for _, older := range live[1:] {
		m.PutSibling(to, nil, true, older.Bytes)
	}
	// The expiry comes last, as in copyValue.
	if at := from.ExpireAt(); at != 0 {
		m.Expire(to, at)
	}
}
