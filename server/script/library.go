package script

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/script/lua"
)

// Library is a library of functions, as FUNCTION LOAD makes it. It never changes.
type Library struct {
	Name, Source string
	Functions    []Function // in the order in which they were registered

	proto *lua.FunctionProto
}

// Function is what is known of one function.
type Function struct {
	Name        string
	Description string
	Described   bool
	Flags       []string
}

func (f *Function) mode() mode { return declaredMode(f.Flags) }

// loading is a library while its code runs. That happens when it is loaded, and anew for each call of one of its functions: a call finds
// none of what another one left in the library's variables.
type loading struct {
	functions []Function
	callbacks map[string]*lua.LFunction
}

// Errors of FUNCTION LOAD, as Redis 7.0 words them.
const (
	errNoMetadata  resp.Error = "ERR Missing library metadata"
	errBadMetadata resp.Error = "ERR Invalid library metadata"
	errTwoNames    resp.Error = "ERR Invalid metadata value, name argument was given multiple times"
	errNoLibName   resp.Error = "ERR Library name was not given"
	errLibName     resp.Error = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"
	errNoFunctions resp.Error = "ERR No functions registered"
)

func validName(name string) bool {
	return name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == ""
}

// readLibrary reads the code of a library, and runs it to learn which functions it has.
func (e *Engine) readLibrary(source string) (*Library, resp.Error) {
	lib, bad := parseLibrary(source)
	if bad != "" {
		return nil, bad
	}
	return lib, e.register(lib)
}

// parseLibrary compiles the code of a library.
func parseLibrary(source string) (*Library, resp.Error) {
	if len(source) > maxSource {
		return nil, errSource
	}
	name, bad := libraryName(source)
	if bad != "" {
		return nil, bad
	}
	proto, err := lua.CompileSource(source[strings.IndexByte(source, '\n'):], "@user_function")
	if err != nil {
		return nil, resp.Error("ERR Error compiling function: " + err.Error())
	}
	return &Library{Name: name, Source: source, proto: proto}, ""
}

// libraryName reads the first line of a library: #!lua name=shop.
func libraryName(source string) (name string, _ resp.Error) {
	if !strings.HasPrefix(source, "#!") {
		return "", errNoMetadata
	}
	line, _, ok := strings.Cut(source, "\n")
	if !ok {
		return "", errBadMetadata
	}
	words := strings.Fields(line)
	for _, word := range words[1:] {
		value, ok := strings.CutPrefix(word, "name=")
		switch {
		case !ok:
			return "", resp.Error("ERR Invalid metadata value given: " + word)
		case name != "":
			return "", errTwoNames
		}
		name = unquoted(value)
	}
	switch engine := words[0][len("#!"):]; {
	case name == "":
		return "", errNoLibName
	case !validName(name):
		return "", errLibName
	case !strings.EqualFold(engine, "lua"):
		return "", resp.Error("ERR Engine '" + engine + "' not found")
	}
	return name, ""
}

func unquoted(text string) string {
	if last := len(text) - 1; last > 0 && text[0] == text[last] && (text[0] == '"' || text[0] == '\'') {
		return text[1:last]
	}
	return text
}

// register runs the code of a library for the first time.
func (e *Engine) register(lib *Library) (bad resp.Error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case resp.Error: // a limit, or FUNCTION KILL
			bad = cause
		default: // a stored library is loaded outside any client's command, and must not end the node
			bad = resp.Error(fmt.Sprint("ERR Error registering functions: ", cause))
		}
	}()
	e.run(nil, func(vm *machine) resp.Value {
		vm.guard(func() {
			l, err := vm.load(lib)
			if err.IsError() {
				bad = resp.Error("ERR Error registering functions: " + err.Str)
			} else if lib.Functions = l.functions; len(l.functions) == 0 {
				bad = errNoFunctions
			}
		})
		return resp.Value{}
	})
	return bad
}

// openLibraries makes what the code of libraries sees: while it runs little more than redis.register_function, and all else once one of its
// functions is called.
func (vm *machine) openLibraries(missing *lua.LFunction) {
	L := vm.L
	strict := func(t *lua.LTable) *lua.LTable {
		mt := L.NewTable()
		mt.RawSetString("__index", missing)
		t.Metatable = mt
		return t
	}
	api := strict(L.NewTable())
	api.RawSetString("register_function", L.NewFunction(vm.registerFunction))
	vm.api.ForEach(func(k, v lua.LValue) {
		name := lua.LVAsString(k)
		if name == "log" || strings.HasPrefix(name, "LOG_") || strings.HasPrefix(name, "REDIS_VERSION") {
			api.RawSet(k, v)
		}
	})
	vm.loadGlobals = strict(L.NewTable())
	vm.loadGlobals.RawSetString("redis", api)
	vm.libraryEnv = L.NewTable()
	vm.libraryEnv.Metatable = L.NewTable()
	lua.Protect(vm.loadGlobals)
	lua.Protect(vm.libraryEnv)
}

// load runs the code of a library.
func (vm *machine) load(lib *Library) (*loading, resp.Value) {
	l := &loading{callbacks: make(map[string]*lua.LFunction)}
	index := vm.libraryEnv.Metatable.(*lua.LTable)
	index.RawSetString("__index", vm.loadGlobals)
	vm.loading = l
	fn := vm.L.NewFunctionFromProto(lib.proto)
	fn.Env = vm.libraryEnv
	vm.L.Push(fn)
	err := vm.L.PCall(0, 0, vm.onFail)
	vm.loading = nil
	index.RawSetString("__index", vm.L.G.Global)
	if err != nil {
		text := lua.LVAsString(err.Object)
		if t, ok := err.Object.(*lua.LTable); ok {
			text = lua.LVAsString(t.RawGetString("err"))
		}
		return nil, resp.Err(resp.Error(text))
	}
	return l, resp.Value{}
}

func (vm *machine) registerFunction(L *lua.LState) int {
	fail := func(text string) { vm.fail(L, resp.Error("ERR "+text)) }
	if vm.loading == nil {
		fail("redis.register_function can only be called on FUNCTION LOAD command")
	}
	var f Function
	var callback *lua.LFunction
	switch L.GetTop() {
	case 1:
		t, ok := L.Get(1).(*lua.LTable)
		if !ok {
			fail("calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
		}
		callback = f.fromTable(t, fail)
	case 2:
		if !lua.LVCanConvToString(L.Get(1)) {
			fail("first argument to redis.register_function must be a string")
		}
		f.Name = lua.LVAsString(L.Get(1))
		if callback, _ = L.Get(2).(*lua.LFunction); callback == nil {
			fail("second argument to redis.register_function must be a function")
		}
	default:
		fail("wrong number of arguments to redis.register_function")
	}
	switch {
	case !validName(f.Name):
		vm.fail(L, errLibName)
	case vm.loading.callbacks[f.Name] != nil:
		fail("Function already exists in the library")
	}
	vm.loading.functions = append(vm.loading.functions, f)
	vm.loading.callbacks[f.Name] = callback
	return 0
}

// fromTable reads the named arguments of redis.register_function.
func (f *Function) fromTable(t *lua.LTable, fail func(string)) (callback *lua.LFunction) {
	named := false
	t.ForEach(func(k, v lua.LValue) {
		key, ok := k.(lua.LString)
		if !ok {
			fail("named argument key given to redis.register_function is not a string")
		}
		isText := lua.LVCanConvToString(v)
		switch strings.ToLower(string(key)) {
		case "function_name":
			if !isText {
				fail("function_name argument given to redis.register_function must be a string")
			}
			f.Name, named = lua.LVAsString(v), true
		case "description":
			if !isText {
				fail("description argument given to redis.register_function must be a string")
			}
			f.Description, f.Described = lua.LVAsString(v), true
		case "callback":
			if callback, ok = v.(*lua.LFunction); !ok {
				fail("callback argument given to redis.register_function must be a function")
			}
		case "flags":
			list, ok := v.(*lua.LTable)
			if !ok {
				fail("flags argument to redis.register_function must be a table representing function flags")
			}
			f.readFlags(list, fail)
		default:
			fail("unknown argument given to redis.register_function")
		}
	})
	switch {
	case !named:
		fail("redis.register_function must get a function name argument")
	case callback == nil:
		fail("redis.register_function must get a callback argument")
	}
	return callback
}

func (f *Function) readFlags(list *lua.LTable, fail func(string)) {
	given := make(map[string]bool)
	for i := 1; list.RawGetInt(i) != lua.LNil; i++ {
		name := lua.LVAsString(list.RawGetInt(i))
		if !slices.Contains(flagNames, name) {
			fail("unknown flag given")
		}
		given[name] = true
	}
	for _, name := range flagNames {
		if given[name] {
			f.Flags = append(f.Flags, name)
		}
	}
}
