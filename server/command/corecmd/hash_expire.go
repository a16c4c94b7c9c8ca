package corecmd

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Replies for one field of the HEXPIRE and HTTL families.
const (
	fieldNone     = -2 // there is no such field
	fieldForever  = -1 // it does not expire
	fieldRefused  = 0  // a condition was not met
	fieldExpires  = 1
	fieldPast     = 2 // the time is not in the future: the field is deleted
	fieldPersists = 1
)

// expiringFields parses the HEXPIRE family: https://redis.io/commands/hexpire
func expiringFields(name string, form command.DeadlineForm) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		when, bad := parseFieldTime(form, args[2])
		options := fieldOptions{bad: bad}
		if bad == "" {
			options = expireSyntax.parse(args[3:])
			options.when = when
		}
		return options.on(name, args[1], db, evalHExpire)
	}
}

// evalHExpire sets the expiry of fields. A field named twice meets what the first time has left.
func evalHExpire(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	at, past := o.until, o.until <= o.now
	elems, done := make([]resp.Value, o.named()), make([]bool, len(o.elements))
	for i := range elems {
		e := o.at(i)
		sub := o.elements[e].Sub
		_, found := k.Element(sub)
		current := k.ElementExpiry(sub)
		if done[e] {
			found, current = !past, at
		}
		switch {
		case !found:
			elems[i] = resp.Int(fieldNone)
		case !o.only.allow(current, at):
			elems[i] = resp.Int(fieldRefused)
		case past:
			elems[i] = resp.Int(fieldPast)
			m.DropElement(0, sub)
			done[e] = true
		default:
			elems[i] = resp.Int(fieldExpires)
			m.ExpireElement(0, sub, at)
			done[e] = true
		}
	}
	return resp.Array(elems...)
}

// ofFields parses a command that answers with a number for each field that it names.
func ofFields(number func(now int64, k *object.KeyState, sub []byte, m *object.Mutation) int64) command.Parser {
	return withFields(func(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
		elems := make([]resp.Value, o.named())
		changes := len(m.Changes)
		for i := range elems {
			sub := o.elements[o.at(i)].Sub
			_, found := k.Element(sub)
			switch {
			case !found:
				elems[i] = resp.Int(fieldNone)
			case slices.ContainsFunc(m.Changes[changes:], func(c object.Change) bool { return bytes.Equal(c.Sub, sub) }):
				elems[i] = resp.Int(fieldForever) // HPERSIST has named it before
			default:
				elems[i] = resp.Int(number(o.now, k, sub, m))
			}
		}
		return resp.Array(elems...)
	})
}

// fieldTimeLeft is HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME: https://redis.io/commands/httl. Seconds are rounded up.
func fieldTimeLeft(form command.DeadlineForm) func(int64, *object.KeyState, []byte, *object.Mutation) int64 {
	return func(now int64, k *object.KeyState, sub []byte, _ *object.Mutation) int64 {
		t := k.ElementExpiry(sub)
		if t == 0 {
			return fieldForever
		}
		if form.Relative() {
			t = max(t-now, 0)
		}
		if form.Seconds() {
			t = (t + 999) / 1000
		}
		return t
	}
}

// persistField: https://redis.io/commands/hpersist
func persistField(_ int64, k *object.KeyState, sub []byte, m *object.Mutation) int64 {
	if k.ElementExpiry(sub) == 0 {
		return fieldForever
	}
	m.ExpireElement(0, sub, 0)
	return fieldPersists
}

// maxFieldExpiry is the latest time at which a field may expire, in ms since the Unix epoch, as in Redis: the year 4199.
const maxFieldExpiry = 1<<46 - 1

// parseFieldTime reads a time at which fields expire. It is not negative, and may be above maxFieldExpiry.
func parseFieldTime(form command.DeadlineForm, arg []byte) (command.Deadline, resp.Error) {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return command.Deadline{}, resp.ErrNotInteger
	case n < 0:
		return command.Deadline{}, resp.ErrFieldTime
	case form.Seconds() && n > math.MaxInt64/1000:
		n = math.MaxInt64
	case form.Seconds():
		n *= 1000
	}
	return command.Deadline{Form: form, Ms: n}, ""
}

// fieldOptions are the arguments of a command that names fields behind the word FIELDS, in any order.
type fieldOptions struct {
	names   [][]byte         // fields, or fields and values in turn
	when    command.Deadline // the zero value if no time is given
	persist bool             // PERSIST, or KEEPTTL
	only    expireOption
	key     condition // NX or XX of HSETEX, as in Valkey
	// bad is what is wrong with the first argument that is. A time before it may be too late, which comes first.
	bad resp.Error
}

func (o *fieldOptions) timed() bool { return o.when.Form != command.NoDeadline }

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
	if command.IsWord(arg, "fields") {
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
	form := command.DeadlineWord(arg)
	other := s.other != "" && command.IsWord(arg, s.other)
	switch {
	case s.options || form == command.NoDeadline && !other:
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
	case s.step == 2 && command.IsWord(arg, "fnx"):
		return onlyWithout
	case s.step == 2 && command.IsWord(arg, "fxx"):
		return onlyWith
	}
	return 0
}

func (s fieldSyntax) keyCondition(arg []byte) condition {
	switch {
	case s.step == 2 && command.IsWord(arg, "nx"):
		return ifAbsent
	case s.step == 2 && command.IsWord(arg, "xx"):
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
	if !command.IsWord(args[0], "fields") {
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

// Traits hides those of namedElements, because the changes depend on the rows.
func (*fieldCall) Traits() command.Traits { return command.Traits{} }

type evalFields func(c fieldCall, k *object.KeyState, m *object.Mutation) resp.Value

// on returns the operation of a command with these options. As in Redis, WRONGTYPE comes before the errors in the arguments, except for
// HSETEX.
func (o fieldOptions) on(name string, key []byte, db uint8, eval evalFields) (command.Op, resp.Value) {
	checked := func(op *namedElements, in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		at, ok := o.when.At(in.Now())
		if !ok || at > maxFieldExpiry {
			return resp.InvalidExpire(name).Value()
		}
		if err := cmp.Or(o.bad, command.Mismatch(k, object.TypeHash)); err != "" {
			return err.Value()
		}
		return eval(fieldCall{op, &o, in.Now(), at}, k, m)
	}
	if o.bad != "" {
		o.names = nil
	}
	if name != "hsetex" {
		return onElements(object.TypeHash, key, db, o.names, checked), resp.Value{}
	}
	op := onPairs(key, db, o.names, checked)
	op.shows = object.TypeNone // checked looks at the type last
	return op, resp.Value{}
}

// withFields parses a command that has no options beside FIELDS.
func withFields(eval evalFields) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		names, bad := parseFields(args[2:])
		return fieldOptions{names: names, bad: bad}.on("", args[1], db, eval)
	}
}

// evalHGetDel: https://redis.io/commands/hgetdel
func evalHGetDel(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	return o.take(k, func(sub []byte) bool {
		m.DropElement(0, sub)
		return true
	})
}

// take answers with the values of the named fields, in the order of the arguments, and calls do for each that is there. When that returns
// true the field is gone for those behind it.
func (o *namedElements) take(k *object.KeyState, do func(sub []byte) (gone bool)) resp.Value {
	elems, gone := make([]resp.Value, o.named()), make([]bool, len(o.elements))
	for i := range elems {
		e := o.at(i)
		sub := o.elements[e].Sub
		value, found := k.Element(sub)
		if !found || gone[e] {
			elems[i] = resp.Nil()
			continue
		}
		elems[i] = resp.Bulk(value)
		gone[e] = do(sub)
	}
	return resp.Array(elems...)
}

func parseHGetEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	return getExSyntax.parse(args[2:]).on("hgetex", args[1], db, evalHGetEx)
}

// evalHGetEx: https://redis.io/commands/hgetex
func evalHGetEx(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	return o.take(k, func(sub []byte) (gone bool) {
		switch {
		case o.timed() && o.until <= o.now:
			m.DropElement(0, sub)
			return true
		case o.timed():
			m.ExpireElement(0, sub, o.until)
		case o.persist && k.ElementExpiry(sub) != 0:
			m.ExpireElement(0, sub, 0)
		}
		return false
	})
}

func parseHSetEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	return setExSyntax.parse(args[2:]).on("hsetex", args[1], db, evalHSetEx)
}

// evalHSetEx: https://redis.io/commands/hsetex
func evalHSetEx(o fieldCall, k *object.KeyState, m *object.Mutation) resp.Value {
	if o.key != always && k.Exists() != (o.key == ifExists) {
		return resp.Int(0)
	}
	for i := range o.elements {
		_, found := k.Element(o.elements[i].Sub)
		if o.only == onlyWithout && found || o.only == onlyWith && !found {
			return resp.Int(0)
		}
	}
	command.DropOthers(m, 0, k)
	for i := range o.elements {
		sub := o.elements[i].Sub
		_, found := k.Element(sub)
		switch {
		case o.persist:
			m.SetElementKeepTTL(0, sub, o.values[i])
		case !o.timed() || o.until > o.now:
			m.SetElementUntil(0, sub, o.values[i], o.until)
		case found:
			m.DropElement(0, sub)
		}
	}
	return resp.Int(1)
}

// notifyFields is the notifier of a command that changes the expiry of fields. Its own event, if it has one, comes first.
func notifyFields(name string) command.Notifier {
	return func(o *command.Noting, ts []command.Touch) {
		t := &ts[0]
		if o.Appear(t); name != "" {
			o.Add(command.EventHash, name, t)
		}
		switch {
		case t.FieldExpires:
			o.Add(command.EventHash, "hexpire", t)
		case t.FieldPersists:
			o.Add(command.EventHash, "hpersist", t)
		case t.FieldDropped:
			o.Add(command.EventHash, "hdel", t)
		}
		if !t.After {
			o.Add(command.EventGeneric, "del", t)
		}
	}
}
