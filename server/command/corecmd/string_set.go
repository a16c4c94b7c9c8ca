package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// plainSet is SET without options.
type plainSet struct {
	command.OneKey
	value []byte
}

// Reads implements Op.
func (o *plainSet) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Blind: true, Heads: true, Overwrites: allShort(o.value)}
}

// Eval implements Op.
func (o *plainSet) Eval(_ *object.Input, _ *object.View, m *object.Mutation) resp.Value {
	m.Set(0, o.value, 0)
	return resp.OK()
}

// expiringSet is SET with an expiry and no other option, SETEX and PSETEX.
type expiringSet struct {
	command.OneKey
	value    []byte
	deadline command.Deadline
	command  string
}

// Reads implements Op.
func (o *expiringSet) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Blind: true, Heads: true, Overwrites: allShort(o.value)}
}

// Eval implements Op.
func (o *expiringSet) Eval(in *object.Input, _ *object.View, m *object.Mutation) resp.Value {
	at, ok := o.deadline.At(in.Now())
	if !ok {
		return resp.InvalidExpire(o.command).Value()
	}
	setUntil(m, 0, o.value, at, in.Now())
	return resp.OK()
}

// allShort reports whether some strings suit object.ReadSet.Overwrites.
func allShort(values ...[]byte) bool {
	return !slices.ContainsFunc(values, func(v []byte) bool { return len(v) > object.ShortStringBytes })
}

// setUntil writes a value with an expiry, 0 for none. A value that would be born expired is a delete: an expiry hides
// only what is older than it.
func setUntil(m *object.Mutation, key int, value []byte, at, now int64) {
	if at != 0 && at < now {
		m.Delete(key)
		return
	}
	m.Set(key, value, at)
}

func setExpiring(name string, form command.DeadlineForm) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		d, err := command.ParseDeadline(form, args[2], name)
		if err != "" {
			return nil, err.Value()
		}
		return &expiringSet{OneKey: command.OnKey(args[1], db), value: args[3], deadline: d, command: name}, resp.Value{}
	}
}

// set is SET with options that make it look: https://redis.io/commands/set. IFEQ, IFNE, IFDEQ and IFDNE are of Redis 8.4: compare and
// set, exclusive of each other and of NX and XX; GET replies the old value whether or not the condition holds.
type set struct {
	command.OneKey
	value    []byte
	match    []byte // of a condition that compares
	context  []byte // of CTX
	deadline command.Deadline
	when     condition
	get      bool
	keepTTL  bool
	withCtx  bool
}

func parseSet(args [][]byte, db uint8) (command.Op, resp.Value) {
	key, value := command.OnKey(args[1], db), args[2]
	if len(args) == 3 {
		return &plainSet{OneKey: key, value: value}, resp.Value{}
	}
	o := set{OneKey: key, value: value}
	if err := o.parseOptions(args[3:]); err != "" {
		return nil, err.Value()
	}
	if o.withCtx {
		if o.when != always || o.get {
			return nil, resp.ErrSyntax.Value()
		}
		return &setCtx{contextKey: contextKey{key}, value: value, context: o.context, deadline: o.deadline, keepTTL: o.keepTTL}, resp.Value{}
	}
	if o.when == always && !o.get && !o.keepTTL {
		return &expiringSet{OneKey: key, value: value, deadline: o.deadline, command: "set"}, resp.Value{}
	}
	looks := o
	return &looks, resp.Value{}
}

// parseOptions reads what follows the value. As in Redis an option may come again, and of an expiry only the last counts.
func (o *set) parseOptions(args [][]byte) (err resp.Error) {
	var expiry command.ExpiryOption
	for len(args) > 0 {
		used := expiry.Take(args, "keepttl")
		switch arg := args[0]; {
		case used > 0:
		case command.IsWord(arg, "nx") && (o.when == always || o.when == ifAbsent):
			o.when = ifAbsent
		case command.IsWord(arg, "xx") && (o.when == always || o.when == ifExists):
			o.when = ifExists
		case command.IsWord(arg, "get"):
			o.get = true
		case command.IsWord(arg, "ctx") && !o.withCtx && len(args) > 1:
			o.withCtx, o.context, used = true, args[1], 2
		case conditionWord(arg) != always && (o.when == always || o.when == conditionWord(arg)) && len(args) > 1:
			o.when, o.match, used = conditionWord(arg), args[1], 2
		default:
			return resp.ErrSyntax
		}
		args = args[max(used, 1):]
	}
	o.keepTTL = expiry.Other
	o.deadline, err = expiry.Deadline("set")
	return err
}

// Reads implements Op.
func (o *set) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Strings: o.get || o.when.compares(), Heads: true}
}

// Eval implements Op.
func (o *set) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	at, ok := o.deadline.At(in.Now())
	if !ok {
		return resp.InvalidExpire("set").Value()
	}
	var t object.Text
	found := k.Exists()
	if o.get || o.when.compares() {
		var err resp.Error
		if t, found, err = textOf(k); err != "" {
			return err.Value()
		}
	}
	done, err := o.when.holds(t, found, o.match)
	switch {
	case err != "":
		return err.Value()
	case done && o.keepTTL:
		m.SetKeepTTL(0, o.value)
	case done:
		setUntil(m, 0, o.value, at, in.Now())
	}
	switch {
	case o.get:
		return bulkOrNil(t, found)
	case !done:
		return resp.Nil()
	}
	return resp.OK()
}

// parseGetSet parses GETSET: https://redis.io/commands/getset
func parseGetSet(args [][]byte, db uint8) (command.Op, resp.Value) {
	return &set{OneKey: command.OnKey(args[1], db), value: args[2], get: true}, resp.Value{}
}

// mSet is MSET, MSETNX and SETNX, which is MSETNX of one key: https://redis.io/commands/mset. A key named twice gets its last value.
type mSet struct {
	command.KeyList
	values  [][]byte // in step with keys
	ifNoKey bool     // MSETNX: all or, when one of them exists, none
}

func parseMSet(args [][]byte, db uint8) (command.Op, resp.Value) { return newMSet(args, db, "mset") }
func parseMSetNX(args [][]byte, db uint8) (command.Op, resp.Value) {
	return newMSet(args, db, "msetnx")
}

func newMSet(args [][]byte, db uint8, command string) (command.Op, resp.Value) {
	if len(args)%2 == 0 {
		return nil, resp.WrongArity(command).Value()
	}
	o := &mSet{ifNoKey: command == "msetnx"}
	o.Fill(args[1:], 2, db)
	o.values = make([][]byte, len(o.Keys))
	for i := range o.Named() {
		o.values[o.At(i)] = args[2+2*i]
	}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *mSet) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Blind: !o.ifNoKey, Heads: true, Overwrites: allShort(o.values...)}
}

// Eval implements Op.
func (o *mSet) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if o.ifNoKey {
		for i := range v.Keys {
			if v.Keys[i].Exists() {
				return resp.Int(0)
			}
		}
	}
	for i, value := range o.values {
		m.Set(i, value, 0)
	}
	if o.ifNoKey {
		return resp.Int(1)
	}
	return resp.OK()
}
