package corecmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// expireOption is a set of the options of the EXPIRE family.
type expireOption uint8

const (
	onlyWithout expireOption = 1 << iota // NX
	onlyWith                             // XX
	onlyLater                            // GT
	onlyEarlier                          // LT
)

// expireWord reads the name of an option; 0 for any other argument.
func expireWord(arg []byte) expireOption {
	switch {
	case command.IsWord(arg, "nx"):
		return onlyWithout
	case command.IsWord(arg, "xx"):
		return onlyWith
	case command.IsWord(arg, "gt"):
		return onlyLater
	case command.IsWord(arg, "lt"):
		return onlyEarlier
	}
	return 0
}

// expire is the EXPIRE family: https://redis.io/commands/expire. It writes the expiry alone; a time that is not in the
// future deletes the key.
type expire struct {
	command.OneKey
	command string
	until   command.Deadline // of either sign
	options expireOption
}

func expiring(name string, form command.DeadlineForm) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		options, err := parseExpireOptions(args[3:])
		if err != "" {
			return nil, err.Value()
		}
		n, ok := resp.ParseInt(args[2])
		if !ok {
			return nil, resp.ErrNotInteger.Value()
		}
		if form.Seconds() {
			if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
				return nil, resp.InvalidExpire(name).Value()
			}
			n *= 1000
		}
		return &expire{OneKey: command.OnKey(args[1], db), command: name, until: command.Deadline{Form: form, Ms: n}, options: options}, resp.Value{}
	}
}

func parseExpireOptions(args [][]byte) (expireOption, resp.Error) {
	var o expireOption
	for _, arg := range args {
		option := expireWord(arg)
		if option == 0 {
			return 0, resp.UnsupportedOption(arg)
		}
		o |= option
	}
	switch {
	case o&onlyWithout != 0 && o != onlyWithout:
		return 0, resp.ErrExpireNXOther
	case o&onlyLater != 0 && o&onlyEarlier != 0:
		return 0, resp.ErrExpireGTLT
	}
	return o, ""
}

// Reads implements Op.
func (o *expire) Reads() object.ReadSet { return object.ReadSet{Keys: o.Keys[:], KeepsStrings: true} }

// Eval implements Op.
func (o *expire) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	at, ok := o.until.At(in.Now())
	if !ok {
		return resp.InvalidExpire(o.command).Value()
	}
	k := &v.Keys[0]
	if !k.Exists() || !o.options.allow(k.ExpireAt(), at) {
		return resp.Int(0)
	}
	if at <= in.Now() {
		m.Delete(0)
	} else {
		m.Expire(0, at)
	}
	return resp.Int(1)
}

// allow decides whether an expiry, 0 for none, may become at. A key without expiry lives for ever: nothing is later.
func (o expireOption) allow(current, at int64) bool {
	switch {
	case o&onlyWithout != 0 && current != 0,
		o&onlyWith != 0 && current == 0,
		o&onlyLater != 0 && (current == 0 || at <= current),
		o&onlyEarlier != 0 && current != 0 && at >= current:
		return false
	}
	return true
}

// Replies of the TTL family.
const (
	ttlNoKey    = -2
	ttlNoExpiry = -1
)

// timeLeft is Eval of TTL, PTTL, EXPIRETIME and PEXPIRETIME: https://redis.io/commands/ttl. Seconds are rounded to the
// nearest.
func timeLeft(form command.DeadlineForm) command.EvalKey {
	return func(in *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		if !k.Exists() {
			return resp.Int(ttlNoKey)
		}
		t := k.ExpireAt()
		if t == 0 {
			return resp.Int(ttlNoExpiry)
		}
		if form.Relative() {
			t = max(t-in.Now(), 0)
		}
		if form.Seconds() {
			t = int64((uint64(t) + 500) / 1000) // unsigned: t may be the greatest int64
		}
		return resp.Int(t)
	}
}

// persist is PERSIST.
type persist struct{ *command.KeyOp }

// Reads implements Op.
func (o persist) Reads() object.ReadSet { return object.ReadSet{Keys: o.Keys[:], KeepsStrings: true} }

func parsePersist(args [][]byte, db uint8) (command.Op, resp.Value) {
	return persist{command.NewKeyOp(object.TypeNone, args[1], db, evalPersist)}, resp.Value{}
}

func evalPersist(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	if !k.Exists() || k.ExpireAt() == 0 {
		return resp.Int(0)
	}
	m.Expire(0, 0)
	return resp.Int(1)
}

// notifyExpiry is the notifier of the EXPIRE family, PERSIST and GETEX.
func notifyExpiry(o *command.Noting, ts []command.Touch) {
	t := &ts[0]
	o.Appear(t)
	switch {
	case t.Deleted:
		o.Add(command.EventGeneric, "del", t)
	case t.Expires:
		o.Add(command.EventGeneric, "expire", t)
	default:
		o.Add(command.EventGeneric, "persist", t)
	}
}
