package script

import (
	"unsafe"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Errors of EVAL and FCALL, as Redis 7.0 words them.
const (
	errNoScript     resp.Error = "NOSCRIPT No matching script. Please use EVAL."
	errNegativeKeys resp.Error = "ERR Number of keys can't be negative"
	errManyKeys     resp.Error = "ERR Number of keys can't be greater than number of args"
	errBadKeys      resp.Error = "ERR Bad number of keys provided"
	errNotReadOnly  resp.Error = "ERR Can not execute a script with write flag using *_ro command."
	errNoFunction   resp.Error = "ERR Function not found"
)

// Extend adds the commands that run scripts to a table, which is the one that scripts find their commands in.
func (e *Engine) Extend(table command.Table) {
	for _, c := range []command.Command{
		{Name: "eval", Parse: e.parseEval(table, "eval", false)},
		{Name: "eval_ro", Parse: e.parseEval(table, "eval_ro", false)},
		{Name: "evalsha", Parse: e.parseEval(table, "eval", true)},
		{Name: "evalsha_ro", Parse: e.parseEval(table, "eval_ro", true)},
		{Name: "fcall", Parse: e.parseCall(table, "fcall")},
		{Name: "fcall_ro", Parse: e.parseCall(table, "fcall_ro")},
	} {
		c.Facts = resp.Lookup(c.Name)
		table[c.Name] = &c
	}
}

// passed ends the name under which a call of a function travels to another node: with the source of its library as the first argument.
const passed = "|passed"

// ExtendPassed adds to a table what other nodes pass: the same commands, and functions with their libraries.
func (e *Engine) ExtendPassed(table command.Table) {
	e.Extend(table)
	for _, name := range []string{"fcall", "fcall_ro"} {
		c := command.Command{Name: name + passed, Facts: resp.Lookup(name), Parse: e.parsePassedCall(table)}
		table[c.Name] = &c
	}
}

// keysOf cuts the arguments behind the number of keys into keys and others.
func keysOf(args [][]byte, db uint8, notNumber resp.Error) (keys []object.KeyRef, rest [][]byte, bad resp.Error) {
	n, ok := resp.ParseInt(args[0])
	rest = args[1:]
	switch {
	case !ok:
		return nil, nil, notNumber
	case n > int64(len(rest)):
		return nil, nil, errManyKeys
	case n < 0:
		return nil, nil, errNegativeKeys
	}
	keys = make([]object.KeyRef, n)
	for i := range keys {
		keys[i] = object.KeyRef{DB: db, Name: rest[i]}
	}
	return keys, rest[n:], ""
}

// borrow returns an argument as a string without a copy. Nothing may keep the string.
func borrow(arg []byte) string { return unsafe.String(unsafe.SliceData(arg), len(arg)) }

// parseEval parses the command of that name, or its variant that takes a hash. Both are passed under that name.
func (e *Engine) parseEval(table command.Table, name string, byHash bool) command.Parser {
	readOnly := name == "eval_ro"
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		if byHash && len(args[1]) != hashLength {
			return nil, errNoScript.Value()
		}
		keys, rest, bad := keysOf(args[2:], db, resp.ErrNotInteger)
		if bad != "" {
			return nil, bad.Value()
		}
		var s *Script
		if byHash {
			if s = e.Find(borrow(args[1])); s == nil {
				return nil, errNoScript.Value()
			}
		} else if s, bad = e.load(borrow(args[1]), sent); bad != "" {
			return nil, bad.Value()
		}
		if readOnly && s.mode.declared && !s.mode.readOnly {
			return nil, errNotReadOnly.Value()
		}
		p := e.program(s, table, keys, rest, db, readOnly)
		p.PassAs(name, s.Source, args[2:], db)
		return p, resp.Value{}
	}
}
