package script

import (
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func (e *Engine) parseCall(table command.Table, name string) command.Parser {
	readOnly, passedAs := name == "fcall_ro", name+passed
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		lib, f := e.libraries.findAnywhere(borrow(args[1]))
		if f == nil {
			return nil, errNoFunction.Value()
		}
		keys, rest, bad := keysOf(args[2:], db, errBadKeys)
		switch {
		case bad != "":
			return nil, bad.Value()
		case readOnly && !f.mode().readOnly:
			return nil, errNotReadOnly.Value()
		}
		p := e.callProgram(lib, f, table, keys, rest, db, args)
		p.PassAs(passedAs, lib.Source, args[1:], db)
		return p, resp.Value{}
	}
}

// parsePassedCall reads a call that another node passed: the source of the library stands before the function's name.
func (e *Engine) parsePassedCall(table command.Table) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		if len(args) < 4 {
			return nil, resp.WrongArity("fcall").Value()
		}
		lib, f := e.libraries.find(borrow(args[2]))
		if f == nil || lib.Source != string(args[1]) {
			var bad resp.Error
			if lib, bad = e.readLibrary(string(args[1]), 0); bad != "" {
				return nil, bad.Value()
			}
			i := slices.IndexFunc(lib.Functions, func(f Function) bool { return strings.EqualFold(f.Name, string(args[2])) })
			if i < 0 {
				return nil, errNoFunction.Value()
			}
			f = &lib.Functions[i]
		}
		keys, rest, bad := keysOf(args[3:], db, errBadKeys)
		if bad != "" {
			return nil, bad.Value()
		}
		return e.callProgram(lib, f, table, keys, rest, db, args[1:]), resp.Value{}
	}
}

// callProgram returns the operation that a call of a function is.
func (e *Engine) callProgram(lib *Library, f *Function, table command.Table, keys []object.KeyRef, args [][]byte, db uint8, words [][]byte) *command.Program {
	mode := f.mode()
	o := e.scriptOptions(f.Name, table, keys, db, mode.readOnly)
	o.Args = len(args)
	return command.NewScript(o, func(c *command.Caller) resp.Value {
		if bad := e.admit(c, mode); bad != "" {
			return bad.Value()
		}
		e.current.Store(&runningFunction{name: f.Name, command: words, since: e.opt.Now()})
		defer e.current.Store(nil)
		vm := e.start(c, 0)
		defer e.finish(vm)
		return vm.runFunction(lib, f, keys, args)
	})
}

// Running returns the function that runs on this node, of several the one that began last.
func (e *Engine) Running() (name string, command [][]byte, took time.Duration, ok bool) {
	r := e.current.Load()
	if r == nil {
		return "", nil, 0, false
	}
	return r.name, r.command, time.Duration(e.opt.Now() - r.since), true
}

// runningFunction is what FUNCTION STATS tells of a function that runs.
type runningFunction struct {
	name    string
	command [][]byte
	since   int64
}
