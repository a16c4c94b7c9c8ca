package command

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// maxFieldExpiry is the latest time at which a field may expire, in ms since the Unix epoch, as in Redis: the year 4199.
const maxFieldExpiry = 1<<46 - 1

// fieldTime is a time at which fields expire, as an argument tells it.
type fieldTime struct {
	form deadlineForm
	n    int64 // ms, not negative; above maxFieldExpiry when the argument was
}

func parseFieldTime(form deadlineForm, arg []byte) (fieldTime, resp.Error) {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return fieldTime{}, resp.ErrNotInteger
	case n < 0:
		return fieldTime{}, resp.ErrFieldTime
	case form.seconds() && n > math.MaxInt64/1000:
		n = math.MaxInt64
	case form.seconds():
		n *= 1000
	}
	return fieldTime{form, n}, ""
}

// at returns when that is, in ms since the Unix epoch; false when it is too late.
func (t fieldTime) at(now int64) (int64, bool) {
	at := t.n
	if t.form.relative() && at <= maxFieldExpiry {
		at += now
	}
	return at, at <= maxFieldExpiry
}

// fieldOptions are the arguments of a command that names fields behind the word FIELDS, in any order.
type fieldOptions struct {
	names   [][]byte // fields, or fields and values in turn
	when    fieldTime
	timed   bool // when is given
	persist bool // PERSIST, or KEEPTTL
	only    expireOption
	// bad is what is wrong with the first argument that is. A time before it may be too late, which comes first.
	bad resp.Error
}

// fieldSyntax is how a command takes its options.
type fieldSyntax struct {
	step    int        // arguments a field
	other   string     // what may stand in place of a time: persist, keepttl
	twice   resp.Error // that, or a time, beside another
	few     resp.Error // FIELDS is the last argument
	bad     resp.Error // a bad number of fields
	options bool       // NX, XX, GT and LT; else, with two arguments a field, FNX and FXX
}

var (
	expireSyntax = fieldSyntax{step: 1, options: true, few: resp.ErrFieldsShort, bad: resp.ErrFieldsPositive}
	getExSyntax  = fieldSyntax{step: 1, other: "persist", twice: resp.ErrGetExOnlyOne, few: resp.WrongArity("hgetex"), bad: resp.ErrFieldsInvalid}
	setExSyntax  = fieldSyntax{step: 2, other: "keepttl", twice: resp.ErrSetExOnlyOne, few: resp.WrongArity("hsetex"), bad: resp.ErrFieldsInvalid}
)

// parse reads options up to the first that is wrong.
func (s fieldSyntax) parse(args [][]byte) (o fieldOptions) {
	for len(args) > 0 && o.bad == "" {
		args = s.next(&o, args)
	}
	switch {
	case o.bad != "":
	case o.names == nil:
		o.bad = resp.ErrFieldsMissing
	case o.only&(o.only-1) != 0:
		o.bad = resp.ErrFieldConditions
	}
	return o
}

// next reads one option and returns the arguments behind it.
func (s fieldSyntax) next(o *fieldOptions, args [][]byte) [][]byte {
	arg := args[0]
	if isWord(arg, "fields") {
		return s.fields(o, args)
	}
	if only := s.condition(arg); only != 0 {
		if !s.options && o.only != 0 {
			o.bad = resp.ErrFieldOnlyOne
		}
		o.only |= only
		return args[1:]
	}
	form := deadlineWord(arg)
	other := s.other != "" && isWord(arg, s.other)
	switch {
	case s.options || form == noDeadline && !other:
		o.bad = resp.UnknownArgument(arg)
	case o.timed || o.persist:
		o.bad = s.twice
	case other:
		o.persist = true
	case len(args) == 1:
		o.bad = resp.ErrFieldTimeMissing
	default:
		if o.when, o.bad = parseFieldTime(form, args[1]); o.bad == "" {
			o.timed = true
		}
		return args[2:]
	}
	return args[1:]
}

func (s fieldSyntax) condition(arg []byte) expireOption {
	switch {
	case s.options && isWord(arg, "nx"), s.step == 2 && isWord(arg, "fnx"):
		return onlyWithout
	case s.options && isWord(arg, "xx"), s.step == 2 && isWord(arg, "fxx"):
		return onlyWith
	case s.options && isWord(arg, "gt"):
		return onlyLater
	case s.options && isWord(arg, "lt"):
		return onlyEarlier
	}
	return 0
}

// fields reads FIELDS numfields field ...
func (s fieldSyntax) fields(o *fieldOptions, args [][]byte) [][]byte {
	if o.names != nil {
		o.bad = resp.ErrFieldsTwice
		return nil
	}
	if len(args) == 1 || s.options && len(args) == 2 {
		o.bad = s.few
		return nil
	}
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		o.bad = s.bad
		return nil
	case int(n)*s.step > len(args)-2:
		o.bad = resp.ErrFieldsArity
		return nil
	}
	end := 2 + int(n)*s.step
	o.names = args[2:end:end]
	return args[end:]
}

// parseFields reads FIELDS numfields field ... where nothing else may stand.
func parseFields(args [][]byte) ([][]byte, resp.Error) {
	if !isWord(args[0], "fields") {
		return nil, resp.ErrFieldsPlace
	}
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return nil, resp.ErrFieldsNumber
	case n != int64(len(args)-2):
		return nil, resp.ErrFieldsMatch
	}
	return args[2:], ""
}

// badFields is a command that names fields with something wrong about its arguments. As in Redis, that is told of a hash or a missing key
// only, but by HSETEX.
type badFields struct {
	oneKey
	tally
	command string
	options fieldOptions
}

// Eval implements Op.
func (o *badFields) Eval(in *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.lookUp(k)
	if err := mismatch(k, object.TypeHash); err != "" && o.command != "hsetex" {
		return err.Value()
	}
	if _, ok := o.options.when.at(in.Now()); o.options.timed && !ok {
		return resp.InvalidExpire(o.command).Value()
	}
	return o.options.bad.Value()
}
