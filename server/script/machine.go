package script

import (
	"fmt"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script/lua"
)

// machine is one interpreter with its libraries. It runs one script at a time.
type machine struct {
	engine *Engine
	L      *lua.LState
	null   *lua.LUserData // cjson.null
	onFail *lua.LFunction // gives an error its place
	api    *lua.LTable    // redis

	loadGlobals *lua.LTable // what the code of a library sees while it is loaded
	libraryEnv  *lua.LTable // the globals of libraries: it leads to loadGlobals, or to those of scripts

	// Of the script that runs:
	calls   *command.Caller // nil while a library is loaded
	resp3   bool
	limits  Limits
	tooLong func() resp.Error
	json    jsonConfig
	random  random
	replied int // bytes of the reply so far
	ends    int64
	kills   int64
	loading *loading // the library that is being loaded
}

func newMachine(e *Engine) *machine {
	L := lua.NewState(lua.Options{CallStackSize: 20_000, RegistrySize: 256, RegistryMaxSize: 250_000})
	vm := &machine{engine: e, L: L, null: &lua.LUserData{Metatable: lua.LNil}}
	lua.OpenBase(L)
	lua.OpenTable(L)
	lua.OpenString(L)
	lua.OpenMath(L)
	lua.OpenCoroutine(L)
	vm.openRandom()
	vm.openJSON()
	vm.openMsgpack()
	vm.openStruct()
	vm.openBit()
	vm.openRedis()
	vm.onFail = L.NewFunction(vm.locate)
	g := L.G.Global
	missing := L.NewFunction(func(L *lua.LState) int {
		L.RaiseError("Script attempted to access nonexistent global variable '%s'", lua.LVAsString(L.Get(2)))
		return 0
	})
	mt := L.NewTable()
	mt.RawSetString("__index", missing)
	g.Metatable = mt
	for _, name := range []string{"KEYS", "ARGV"} {
		g.RawSetString(name, L.NewTable())
	}
	vm.openLibraries(missing)
	lua.Protect(g)
	L.GetMetatable(lua.LString("")).(*lua.LTable).ReadOnly = true
	L.G.Meter.Pause, L.G.Meter.Full = vm.pause, vm.full
	return vm
}

// stepsBetween is how many steps a script runs before its time is looked at: about 2 ms.
const stepsBetween = 50_000

// begin makes the machine ready for a script.
func (vm *machine) begin(c *command.Caller) {
	vm.limits = *vm.engine.limits.Load()
	vm.tooLong = tooLong(vm.limits.Time, "busy-reply-threshold")
	if wait := vm.limits.Wait / 2; wait > 0 && wait < vm.limits.Time {
		if alone := vm.engine.ring().Alone; alone != nil && !alone() {
			vm.limits.Time = wait
			vm.tooLong = tooLong(wait, "operation-timeout")
		}
	}
	vm.calls, vm.resp3 = c, false
	vm.json, vm.replied, vm.loading = defaultJSON(), 0, nil
	vm.random = random{}
	if c != nil {
		c.Limit(vm)
		vm.random = newRandom(uint32(c.Rand()))
	}
	vm.ends, vm.kills = vm.engine.opt.Now()+int64(vm.limits.Time), vm.engine.kills.Load()
	vm.L.Reset()
	vm.L.G.Meter.Steps, vm.L.G.Meter.Limit = stepsBetween, int(vm.limits.Memory)
}

// end lets go of what the script had.
func (vm *machine) end() {
	vm.calls = nil
	vm.L.G.Global.RawSetString("KEYS", lua.LNil)
	vm.L.G.Global.RawSetString("ARGV", lua.LNil)
	vm.L.Reset()
}

// pause is called each stepsBetween steps.
func (vm *machine) pause() {
	if bad := vm.Stopped(); bad != "" {
		panic(&lua.Stop{Reason: bad})
	}
	vm.L.G.Meter.Steps = stepsBetween
}

// Stopped implements command.Limiter.
func (vm *machine) Stopped() resp.Error {
	switch {
	case vm.engine.kills.Load() != vm.kills:
		return errKilled
	case vm.engine.opt.Now() > vm.ends:
		return vm.tooLong()
	}
	return ""
}

// MaxMemory implements command.Limiter.
func (vm *machine) MaxMemory() int { return int(vm.limits.Memory) }

// TooLarge implements command.Limiter.
func (vm *machine) TooLarge() resp.Error { return tooLarge(vm.limits.Memory) }

func (vm *machine) full() {
	panic(&lua.Stop{Reason: tooLarge(vm.limits.Memory)})
}

// call runs a function of the script or library name with the arguments that are on the stack behind it, and returns its reply. After a Stop
// nothing that the operation did counts: it panics with the error.
func (vm *machine) call(name string, args int) (reply resp.Value) {
	vm.guard(func() {
		if err := vm.L.PCall(args, 1, vm.onFail); err != nil {
			reply = vm.failed(err.Object, name)
			if vm.L.G.TooDeep { // a limit, as those of time and memory are
				panic(&lua.Stop{Reason: resp.Error(reply.Str)})
			}
			return
		}
		reply = vm.toReply(vm.L.Get(-1), 0)
	})
	return reply
}

// guard runs a part of a script, and makes the error of a Stop the value of the panic that ends the operation.
func (vm *machine) guard(part func()) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *lua.Stop:
			panic(cause.Reason)
		default:
			panic(cause)
		}
	}()
	part()
}

// locate is the handler of errors: it makes a table of an error, with the place where it was raised.
func (vm *machine) locate(L *lua.LState) int {
	t, ok := L.Get(1).(*lua.LTable)
	if !ok {
		t = L.NewTable()
		t.RawSetString("err", lua.LString("ERR "+L.ToStringMeta(L.Get(1)).String()))
	}
	if t.ReadOnly {
		L.Push(t)
		return 1
	}
	chunk, line := L.RaisedAt()
	t.RawSetString("source", lua.LString(chunk))
	t.RawSetString("line", lua.LNumber(line))
	L.Push(t)
	return 1
}

func (vm *machine) failed(err lua.LValue, name string) resp.Value {
	t, ok := err.(*lua.LTable)
	if !ok { // the handler itself failed
		return resp.Errf("ERR Error running script %s, %.100s", name, err.String())
	}
	text := "ERR unknown error"
	if e := t.RawGetString("err"); lua.LVCanConvToString(e) {
		text = cText(lua.LVAsString(e))
	}
	source, line := t.RawGetString("source"), t.RawGetString("line")
	if source != lua.LNil && line != lua.LNil {
		text += fmt.Sprintf(" script: %s, on %s:%s.", name, source, line)
	}
	return resp.Err(resp.Error(text))
}

// arguments makes the tables that a script finds its arguments in.
func (vm *machine) arguments(keys []object.KeyRef, args [][]byte) (k, a *lua.LTable) {
	k, a = vm.L.CreateTable(len(keys), 0), vm.L.CreateTable(len(args), 0)
	for i := range keys {
		k.RawSetInt(i+1, vm.text(string(keys[i].Name)))
	}
	for i := range args {
		a.RawSetInt(i+1, vm.text(string(args[i])))
	}
	return k, a
}
