package corecmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errMSetExCount resp.Error = "ERR invalid numkeys value"
	errMSetExPairs resp.Error = "ERR wrong number of key-value pairs"
)

// mSetEx is MSETEX of Redis 8.4: https://redis.io/commands/msetex. It writes all keys, or none if one fails the condition.
type mSetEx struct {
	command.KeyList
	values   [][]byte // in step with keys
	deadline command.Deadline
	when     condition
	keepTTL  bool
}

func parseMSetEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return nil, errMSetExCount.Value()
	case 2*n > int64(len(args)-2):
		return nil, errMSetExPairs.Value()
	}
	o, pairs := new(mSetEx), args[2:2+2*n]
	if err := o.parseOptions(args[2+2*n:]); err != "" {
		return nil, err.Value()
	}
	o.Fill(pairs, 2, db)
	o.values = make([][]byte, len(o.Keys))
	for i := range o.Named() {
		o.values[o.At(i)] = pairs[2*i+1]
	}
	return o, resp.Value{}
}

func (o *mSetEx) parseOptions(args [][]byte) (err resp.Error) {
	var expiry command.ExpiryOption
	for len(args) > 0 {
		used := expiry.Take(args, "keepttl")
		switch {
		case used > 0:
		case command.IsWord(args[0], "nx") && o.when != ifExists:
			o.when = ifAbsent
		case command.IsWord(args[0], "xx") && o.when != ifAbsent:
			o.when = ifExists
		default:
			return resp.ErrSyntax
		}
		args = args[max(used, 1):]
	}
	o.keepTTL = expiry.Other
	o.deadline, err = expiry.Deadline("msetex")
	return err
}

// Reads implements Op.
func (o *mSetEx) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Blind: o.when == always && !o.keepTTL, Heads: true, Overwrites: allShort(o.values...)}
}

// Eval implements Op.
func (o *mSetEx) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	at, ok := o.deadline.At(in.Now())
	if !ok {
		return resp.InvalidExpire("msetex").Value()
	}
	if o.when != always {
		for i := range v.Keys {
			if v.Keys[i].Exists() != (o.when == ifExists) {
				return resp.Int(0)
			}
		}
	}
	for i, value := range o.values {
		if o.keepTTL {
			m.SetKeepTTL(i, value)
		} else {
			setUntil(m, i, value, at, in.Now())
		}
	}
	return resp.Int(1)
}
