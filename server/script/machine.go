package script

import (
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/cjson"
	"github.com/rondokv/rondo/server/lua/cmsgpack"
	"github.com/rondokv/rondo/server/lua/corelib"
	"github.com/rondokv/rondo/server/lua/stringlib"
	"github.com/rondokv/rondo/server/lua/structlib"
)

// machine is one interpreter with the libraries of Redis. It runs one script at a time, and keeps nothing from one run to the next.
type machine struct {
	s      *lua.State
	budget budget
	poll   func() error // budget.poll, bound once

	bridge    bridge
	random    random
	loader    loader
	resetJSON func()
}

func newMachine(e *Engine) *machine {
	s := lua.NewState()
	vm := &machine{s: s, budget: budget{engine: e}, bridge: bridge{converter: converter{s: s}}}
	vm.poll = vm.budget.poll
	corelib.Open(s)
	stringlib.Open(s)
	vm.resetJSON = cjson.Open(s).Reset
	cmsgpack.Open(s)
	structlib.Open(s)
	openBit(s)
	vm.random.open(s)
	s.NewLibrary("os", []lua.Func{{Name: "clock", Fn: vm.budget.clock}})
	openRedis(s, &vm.bridge, e.opt.Log)
	s.SetGlobal("pcall", s.NewFunction(pcall))
	vm.setArguments(lua.Bool(false), lua.Bool(false)) // the two variables keep this place in the order of pairs
	forbidMissing(s, s.Globals())
	s.Seal(vm.loader.open(s)...)
	vm.end()
	return vm
}

// begin makes the machine ready for a run.
func (vm *machine) begin(c *command.Caller, timeout time.Duration) {
	vm.budget = newBudget(vm.budget.engine, timeout)
	vm.s.SetLimits(lua.Limits{Memory: vm.budget.MaxMemory(), Poll: vm.poll})
	if c != nil {
		c.Limit(&vm.budget)
		vm.budget.caller = c
		vm.bridge.caller, vm.bridge.maxCommand = c, vm.budget.MaxMemory()
		vm.random = random{x: c.Rand()}
	}
}

// end drops everything that the run has left, however it ended.
func (vm *machine) end() {
	vm.budget.end()
	vm.s.Reset(lua.Limits{})
	vm.setArguments(lua.Nil(), lua.Nil())
	vm.bridge.reset()
	vm.loader.reset()
	vm.resetJSON()
}

func (vm *machine) setArguments(keys, args lua.Value) {
	vm.s.SetGlobal("KEYS", keys)
	vm.s.SetGlobal("ARGV", args)
}

func (vm *machine) runScript(script *Script, keys []object.KeyRef, args [][]byte) resp.Value {
	s := vm.s
	return vm.run(script.Hash, func() lua.Value {
		vm.setArguments(vm.bridge.arguments(keys, args))
		main := s.NewClosure(script.code, s.Globals())
		handOver(s)
		result := s.Call(main)
		vm.setArguments(lua.Nil(), lua.Nil()) // an argument that is returned counts only as a part of the reply
		return result
	})
}

func (vm *machine) runFunction(lib *Library, f *Function, keys []object.KeyRef, args [][]byte) resp.Value {
	s := vm.s
	return vm.run(f.Name, func() lua.Value {
		callback := vm.loader.callback(lib, f)
		s.Push(callback)
		k, a := vm.bridge.arguments(keys, args)
		s.Pop(1)
		handOver(s)
		return s.Call(callback, k, a)
	})
}

// handOver tells the meter that the values which the host has made are now the program's, so that they count once and may be dropped.
func handOver(s *lua.State) { s.Meter.ReleaseSince(0) }

// run makes a reply of the result or the error of body. If a limit ends body, run panics with the error, so that the operation writes nothing.
func (vm *machine) run(name string, body func() lua.Value) (reply resp.Value) {
	raised, stopped := vm.guard(func() { reply = vm.bridge.toReply(body(), 0) })
	if stopped != "" {
		panic(stopped)
	}
	if raised == nil {
		return reply
	}
	text := resp.Error(fmt.Sprintf("%s script: %s, on %s:%d.", errorText(raised), name, raised.Source, raised.Line))
	if raised.Overflow {
		panic(text)
	}
	return text.Value()
}

// guard runs body. It returns the error that the program raised and did not catch, or the limit that stopped it.
func (vm *machine) guard(body func()) (raised *lua.Error, stopped resp.Error) {
	err := vm.s.Guard(body)
	if err == nil {
		return nil, ""
	}
	if errors.Is(err, lua.ErrMemory) {
		return nil, vm.budget.TooLarge()
	}
	if raised, ok := errors.AsType[*lua.Error](err); ok {
		return raised, ""
	}
	return nil, resp.Error(err.Error())
}

// errorText returns the beginning of the error reply for an error that a program raised.
func errorText(e *lua.Error) string {
	t := e.Value.Table()
	if t == nil {
		return "ERR " + cText(e.Value.String())
	}
	if text := t.Field("err"); isText(text) {
		return cText(text.String())
	}
	return "ERR unknown error"
}
