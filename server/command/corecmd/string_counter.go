package corecmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// incrBy is INCR, DECR, INCRBY and DECRBY: https://redis.io/commands/incrby. Increments add to the counter's totals, so
// those on two sides of a partition all count.
type incrBy struct {
	command.OneKey
	by int64
}

func newIncrBy(args [][]byte, db uint8, by int64) (command.Op, resp.Value) {
	return &incrBy{OneKey: command.OnKey(args[1], db), by: by}, resp.Value{}
}

func parseIncr(args [][]byte, db uint8) (command.Op, resp.Value) { return newIncrBy(args, db, 1) }
func parseDecr(args [][]byte, db uint8) (command.Op, resp.Value) { return newIncrBy(args, db, -1) }

func parseIncrBy(args [][]byte, db uint8) (command.Op, resp.Value) {
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	return newIncrBy(args, db, by)
}

func parseDecrBy(args [][]byte, db uint8) (command.Op, resp.Value) {
	by, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return nil, resp.ErrNotInteger.Value()
	case by == math.MinInt64:
		return nil, resp.ErrDecrOverflow.Value()
	}
	return newIncrBy(args, db, -by)
}

// Eval implements Op.
func (o *incrBy) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	t, found, err := textOf(&v.Keys[0])
	switch {
	case err != "":
		return err.Value()
	case v.Keys[0].KeepsSiblings:
		return errIncrement.Value()
	case found && !t.IsInt:
		return resp.ErrNotInteger.Value()
	}
	n := t.Int // 0 for a missing key
	if overflows(n, o.by) {
		return resp.ErrIncrOverflow.Value()
	}
	m.Add(0, o.by)
	return resp.Int(n + o.by)
}

// overflows reports whether n+by is beyond int64.
func overflows(n, by int64) bool {
	return by > 0 && n > math.MaxInt64-by || by < 0 && n < math.MinInt64-by
}

// parseIncrByFloat parses INCRBYFLOAT: https://redis.io/commands/incrbyfloat. It reads the value and writes it: the expiry stays. As in
// Redis, WRONGTYPE comes before the error for a wrong increment.
func parseIncrByFloat(args [][]byte, db uint8) (command.Op, resp.Value) {
	by, ok := resp.ParseLongDouble(args[2])
	return command.NewKeyOp(object.TypeString, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		if !ok {
			return resp.ErrNotFloat.Value()
		}
		t, found := k.Text()
		sum, err := addFloat(t.Slice(), found, by, resp.ErrNotFloat)
		if err != "" {
			return err.Value()
		}
		m.Write(0, sum)
		return resp.Bulk(sum)
	}), resp.Value{}
}

// addFloat returns the text of old plus by. A value that was not found counts as 0. notFloat is the error for a value that is no number.
func addFloat(old []byte, found bool, by resp.LongDouble, notFloat resp.Error) ([]byte, resp.Error) {
	var n resp.LongDouble
	if found {
		var ok bool
		if n, ok = resp.ParseLongDouble(old); !ok {
			return nil, notFloat
		}
	}
	sum, ok := n.Add(by)
	if !ok {
		return nil, resp.ErrIncrNaN
	}
	return sum.AppendText(nil), ""
}

// incrEx is INCREX of Redis 8.8: https://redis.io/commands/increx. It adds to a number within limits, and changes its expiry.
// An integer is a counter as for INCRBY, and a float is read and written as by INCRBYFLOAT.
type incrEx struct {
	command.OneKey
	sum        limitedSum
	deadline   command.Deadline
	persist    bool
	onlyNewTTL bool // ENX
}

// limitedSum is the increment of INCREX with its limits.
type limitedSum interface {
	// add writes the sum to m and returns the reply: the new number and the applied increment. It reports false if it has written nothing.
	add(k *object.KeyState, m *object.Mutation) (resp.Value, bool)
}

// incrExArgs are the options of INCREX. The limits stay text until it is known whether they are integers.
type incrExArgs struct {
	by, low, high []byte // nil: not given
	float         bool
	saturate      bool
	expiry        command.ExpiryOption
	onlyNewTTL    bool
}

func parseIncrEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	var a incrExArgs
	for rest := args[2:]; len(rest) > 0; {
		used, err := a.take(rest)
		if err != "" {
			return nil, err.Value()
		}
		rest = rest[used:]
	}
	o := &incrEx{OneKey: command.OnKey(args[1], db), persist: a.expiry.Other, onlyNewTTL: a.onlyNewTTL}
	var err resp.Error
	if a.float {
		o.sum, err = a.floatSum()
	} else {
		o.sum, err = a.intSum()
	}
	switch {
	case err != "":
	case a.onlyNewTTL && a.expiry.Form == command.NoDeadline:
		err = resp.ErrIncrExENX
	default:
		o.deadline, err = a.expiry.Deadline("increx")
	}
	if err != "" {
		return nil, err.Value()
	}
	return o, resp.Value{}
}

// take reads one option, and returns how many arguments it has. No option may come twice.
func (a *incrExArgs) take(args [][]byte) (used int, err resp.Error) {
	arg := args[0]
	if a.expiry.Form == command.NoDeadline && !a.expiry.Other && (!a.onlyNewTTL || !command.IsWord(arg, "persist")) {
		if used = a.expiry.Take(args, "persist"); used > 0 {
			return used, ""
		}
	}
	switch {
	case command.IsWord(arg, "saturate") && !a.saturate:
		a.saturate = true
		return 1, ""
	case command.IsWord(arg, "enx") && !a.onlyNewTTL && !a.expiry.Other:
		a.onlyNewTTL = true
		return 1, ""
	case len(args) == 1:
		return 0, resp.ErrSyntax
	}
	switch value := append([]byte{}, args[1]...); { // never nil
	case command.IsWord(arg, "lbound") && a.low == nil:
		a.low = value
	case command.IsWord(arg, "ubound") && a.high == nil:
		a.high = value
	case command.IsWord(arg, "byint") && a.by == nil:
		a.by = value
		_, err = intOption(value, 0, "Increment")
	case command.IsWord(arg, "byfloat") && a.by == nil:
		a.by, a.float = value, true
		var by resp.LongDouble
		if by, err = floatOption(value, by, "Increment"); by.IsInf() {
			err = resp.ErrIncrExInfinite
		}
	default:
		err = resp.ErrSyntax
	}
	return 2, err
}

// intOption reads the value of an option, which is nil if the option is not given.
func intOption(value []byte, otherwise int64, name string) (int64, resp.Error) {
	if value == nil {
		return otherwise, ""
	}
	if n, ok := resp.ParseInt(value); ok {
		return n, ""
	}
	return 0, resp.OptionNotInteger(name)
}

// floatOption is intOption for a float.
func floatOption(value []byte, otherwise resp.LongDouble, name string) (resp.LongDouble, resp.Error) {
	if value == nil {
		return otherwise, ""
	}
	if x, ok := resp.ParseLongDouble(value); ok {
		return x, ""
	}
	return resp.LongDouble{}, resp.OptionNotFloat(name)
}

// Eval implements Op.
func (o *incrEx) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	at, ok := o.deadline.At(in.Now())
	if !ok {
		return resp.InvalidExpire("increx").Value()
	}
	k, first := &v.Keys[0], len(m.Changes)
	reply, written := o.sum.add(k, m)
	hasTTL := k.Exists() && k.ExpireAt() != 0
	switch {
	case !written:
	case o.persist && hasTTL:
		m.Expire(0, 0)
	case at == 0, o.onlyNewTTL && hasTTL:
	case at > in.Now():
		m.Expire(0, at)
	default:
		if m.Changes = m.Changes[:first]; k.Exists() {
			m.Delete(0)
		}
	}
	return reply
}

// notifyIncrEx is the notifier of INCREX.
func notifyIncrEx(o *command.Noting, ts []command.Touch) {
	name := "incrbyfloat"
	if ts[0].Counted {
		name = "incrby"
	}
	if o.Changed(name, ts); ts[0].Persists && !ts[0].Expired && !ts[0].Deleted {
		o.Add(command.EventGeneric, "persist", &ts[0])
	}
}

type intSum struct {
	by, low, high int64
	saturate      bool
}

func (a *incrExArgs) intSum() (*intSum, resp.Error) {
	by, _ := intOption(a.by, 1, "") // take has checked it
	low, badLow := intOption(a.low, math.MinInt64, "LBOUND")
	high, badHigh := intOption(a.high, math.MaxInt64, "UBOUND")
	return &intSum{by, low, high, a.saturate}, limitsError(badLow, badHigh, low > high)
}

func limitsError(badLow, badHigh resp.Error, crossed bool) resp.Error {
	switch {
	case badLow != "":
		return badLow
	case badHigh == "" && crossed:
		return resp.ErrIncrExLimits
	}
	return badHigh
}

func (s *intSum) add(k *object.KeyState, m *object.Mutation) (resp.Value, bool) {
	t, found, err := textOf(k)
	switch {
	case err != "":
		return err.Value(), false
	case k.KeepsSiblings:
		return errIncrement.Value(), false
	case found && !t.IsInt:
		return resp.ErrNotInteger.Value(), false
	}
	old, wraps := t.Int, overflows(t.Int, s.by)
	n := min(max(old+s.by, s.low), s.high)
	switch {
	case !s.saturate && (wraps || n != old+s.by):
		return resp.Array(resp.Int(old), resp.Int(0)), false
	case wraps && s.by > 0:
		n = s.high
	case wraps:
		n = s.low
	}
	applied := n - old
	if (applied < 0) != (n < old) {
		return resp.ErrIncrExOverflow.Value(), false
	}
	m.Add(0, applied)
	return resp.Array(resp.Int(n), resp.Int(applied)), true
}

type floatSum struct {
	by, low, high resp.LongDouble
	saturate      bool
}

func (a *incrExArgs) floatSum() (*floatSum, resp.Error) {
	by, _ := floatOption(a.by, resp.LongDouble{}, "") // take has checked it
	low, badLow := floatOption(a.low, resp.MaxLongDouble().Neg(), "LBOUND")
	high, badHigh := floatOption(a.high, resp.MaxLongDouble(), "UBOUND")
	return &floatSum{by, low, high, a.saturate}, limitsError(badLow, badHigh, high.Less(low))
}

func (s *floatSum) add(k *object.KeyState, m *object.Mutation) (resp.Value, bool) {
	t, found, err := textOf(k)
	if err != "" {
		return err.Value(), false
	}
	var old resp.LongDouble
	if found {
		var ok bool
		if old, ok = resp.ParseLongDouble(t.Slice()); !ok {
			return resp.ErrNotFloat.Value(), false
		}
	}
	if old.IsInf() {
		return resp.ErrIncrExValue.Value(), false
	}
	n, finite := old.Add(s.by)
	above := finite && s.high.Less(n) || !finite && !s.by.Less(resp.LongDouble{})
	below := finite && n.Less(s.low) || !finite && !above
	switch {
	case (above || below) && !s.saturate:
		return resp.Array(old.Value(), resp.LongDouble{}.Value()), false
	case above:
		n = s.high
	case below:
		n = s.low
	}
	applied, finite := n.Add(old.Neg())
	if !finite {
		return resp.ErrIncrExApplied.Value(), false
	}
	m.Write(0, n.AppendText(nil))
	return resp.Array(n.Value(), applied.Value()), true
}
