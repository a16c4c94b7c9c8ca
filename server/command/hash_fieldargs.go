package command

import (
	"cmp"
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// maxFieldExpiry is the latest time at which a field may expire, in ms since the Unix epoch, as in Redis: the year 4199.
const maxFieldExpiry = 1<<46 - 1

// parseFieldTime reads a time at which fields expire. It is not negative, and may be above maxFieldExpiry.
func parseFieldTime(form deadlineForm, arg []byte) (deadline, resp.Error) {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return deadline{}, resp.ErrNotInteger
	case n < 0:
		return deadline{}, resp.ErrFieldTime
	case form.seconds() && n > math.MaxInt64/1000:
		n = math.MaxInt64
	case form.seconds():
		n *= 1000
	}
	return deadline{form, n}, ""
}

// fieldOptions are the arguments of a command that names fields behind the word FIELDS, in any order.
type fieldOptions struct {
	names   [][]byte // fields, or fields and values in turn
	when    deadline // the zero value if no time is given
	persist bool     // PERSIST, or KEEPTTL
	only    expireOption
	key     condition // NX or XX of HSETEX, as in Valkey
	// bad is what is wrong with the first argument that is. A time before it may be too late, which comes first.
	bad resp.Error
}

func (o *fieldOptions) timed() bool { return o.when.form != noDeadline }

// fieldSyntax is how a command takes its options.
type fieldSyntax struct {
	step    int        // arguments a field
	other   string     // what may stand in place of a time: persist, keepttl
	twice   resp.Error // that, or a time, beside another
	few     resp.Error // FIELDS is the last argument
	bad     resp.Error // a bad number of fields
	options bool       // NX, XX, GT and LT; else, with two arguments a field, FNX, FXX, NX and XX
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
	if when := s.keyCondition(arg); when != always {
		if o.key != always && o.key != when {
			o.bad = resp.ErrSyntax
		}
		o.key = when
		return args[1:]
	}
	form := deadlineWord(arg)
	other := s.other != "" && isWord(arg, s.other)
	switch {
	case s.options || form == noDeadline && !other:
		o.bad = resp.UnknownArgument(arg)
	case o.timed() || o.persist:
		o.bad = s.twice
	case other:
		o.persist = true
	case len(args) == 1:
		o.bad = resp.ErrFieldTimeMissing
	default:
		o.when, o.bad = parseFieldTime(form, args[1])
		return args[2:]
	}
	return args[1:]
}

func (s fieldSyntax) condition(arg []byte) expireOption {
	switch {
	case s.options:
		return expireWord(arg)
	case s.step == 2 && isWord(arg, "fnx"):
		return onlyWithout
	case s.step == 2 && isWord(arg, "fxx"):
		return onlyWith
	}
	return 0
}

func (s fieldSyntax) keyCondition(arg []byte) condition {
	switch {
	case s.step == 2 && isWord(arg, "nx"):
		return ifAbsent
	case s.step == 2 && isWord(arg, "xx"):
		return ifExists
	}
	return always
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

// fieldCall is one evaluation of a command that names fields behind the word FIELDS.
type fieldCall struct {
	*namedElements
	*fieldOptions
	now, until int64 // ms since the Unix epoch; until is 0 if no time is given
}

type evalFields func(c fieldCall, k *object.KeyState, m *object.Mutation) resp.Value

// on returns the operation of a command with these options. As in Redis, WRONGTYPE comes before the errors in the arguments, except for
// HSETEX.
func (o fieldOptions) on(command string, key []byte, db uint8, eval evalFields) (Op, resp.Value) {
	checked := func(op *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		at, ok := o.when.at(in.Now())
		if !ok || at > maxFieldExpiry {
			return resp.InvalidExpire(command).Value()
		}
		if err := cmp.Or(o.bad, mismatch(k, object.TypeHash)); err != "" {
			return err.Value()
		}
		return eval(fieldCall{op, &o, in.Now(), at}, k, m)
	}
	if o.bad != "" {
		o.names = nil
	}
	if command != "hsetex" {
		return onElements(object.TypeHash, key, db, o.names, checked), resp.Value{}
	}
	op := onPairs(key, db, o.names, checked)
	op.shows = object.TypeNone // checked looks at the type last
	return op, resp.Value{}
}

// withFields parses a command that has no options beside FIELDS.
func withFields(eval evalFields) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		names, bad := parseFields(args[2:])
		return fieldOptions{names: names, bad: bad}.on("", args[1], db, eval)
	}
}
