package script

import (
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/lua"
)

// loader runs the code of libraries. That code runs when the library is loaded, and again before each call of one of its functions, so a
// call finds nothing that an earlier call left in the library's variables. The code sees no data, no clock and no random numbers: it
// registers the same functions in the same order each time.
type loader struct {
	s   *lua.State
	env *lua.Table // the global variables of libraries: it is empty, and its metatable is one of the next two

	whileLoading *lua.Table // leads to little more than redis.register_function
	afterLoading *lua.Table // leads to the global variables of scripts

	register func() // what redis.register_function does now; nil outside a load
	// For callback:
	pickWanted func()     // pick, bound once
	skip       int        // how many functions come before the wanted one
	picked     *lua.Table // holds the wanted function, where the meter sees it
}

// open returns the tables that must be sealed. REQUIRES: the table redis is complete.
func (l *loader) open(s *lua.State) []*lua.Table {
	l.s, l.env, l.picked, l.pickWanted = s, s.NewTable(0, 0), s.NewTable(1, 0), l.pick
	api, globals := s.NewTable(0, 0), s.NewTable(0, 1)
	s.SetField(api, "register_function", s.NewFunction(l.registerFunction, l.picked.Value()))
	s.Each(s.Globals().Field("redis").Table(), func(key, v lua.Value) bool {
		if name := key.String(); name == "log" || strings.HasPrefix(name, "LOG_") || strings.HasPrefix(name, "REDIS_VERSION") {
			s.RawSet(api, key, v)
		}
		return true
	})
	s.SetField(globals, "redis", api.Value())
	forbidMissing(s, api)
	forbidMissing(s, globals)
	l.whileLoading, l.afterLoading = wrap(s, "__index", globals.Value()).Table(), wrap(s, "__index", s.Globals().Value()).Table()
	return []*lua.Table{l.env, l.whileLoading, l.afterLoading}
}

func (l *loader) reset() {
	l.register = nil
	l.s.SetAt(l.picked, 1, lua.Nil())
}

// functionSize is the memory of a registered function beside its name and description: its struct in a growing slice, its flags, a map slot.
const functionSize = 4 * int(unsafe.Sizeof(Function{}))

// list runs the code of a library and returns the functions that it registers.
func (l *loader) list(code *lua.Chunk) (functions []Function) {
	names, bytes := make(map[string]bool), 0
	l.run(code, func() {
		f, _ := readRegistration(l.s)
		bytes += functionSize + len(f.Name) + len(f.Description)
		l.s.Meter.SetExternal(bytes)
		l.s.Meter.Step(len(f.Name))
		switch {
		case !validName(f.Name):
			fail(l.s, errLibName)
		case names[f.Name]:
			fail(l.s, "ERR Function already exists in the library")
		}
		names[f.Name], f.index = true, len(functions)
		functions = append(functions, f)
	})
	return functions
}

// callback runs the code of a library and returns the Lua function that it registers as f.
func (l *loader) callback(lib *Library, f *Function) lua.Value {
	l.skip = f.index
	l.run(lib.code, l.pickWanted)
	return l.picked.At(1)
}

func (l *loader) pick() {
	if l.skip == 0 {
		_, callback := readRegistration(l.s)
		l.s.SetAt(l.picked, 1, callback)
	}
	l.skip--
}

func (l *loader) run(code *lua.Chunk, register func()) {
	l.register = register
	l.setGlobals(l.whileLoading)
	l.s.Call(l.s.NewClosure(code, l.env))
	l.setGlobals(l.afterLoading)
	l.register = nil
}

func (l *loader) setGlobals(meta *lua.Table) {
	l.env.SetReadOnly(false)
	l.s.SetMeta(l.env, meta)
	l.env.SetReadOnly(true)
}

func (l *loader) registerFunction(s *lua.State) int {
	if l.register == nil {
		fail(s, "ERR redis.register_function can only be called on FUNCTION LOAD command")
	}
	l.register()
	return 0
}

// readRegistration reads the arguments of redis.register_function. The errors are worded as in Redis 7.0.
func readRegistration(s *lua.State) (f Function, callback lua.Value) {
	switch s.NArgs() {
	case 1:
		t := s.Arg(1).Table()
		if t == nil {
			fail(s, "ERR calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
		}
		return readNamedArguments(s, t)
	case 2:
		f.Name = textArgument(s, s.Arg(1), "ERR first argument to redis.register_function must be a string")
		if s.Arg(2).Function() == nil {
			fail(s, "ERR second argument to redis.register_function must be a function")
		}
	default:
		fail(s, "ERR wrong number of arguments to redis.register_function")
	}
	return f, s.Arg(2)
}

func textArgument(s *lua.State, v lua.Value, otherwise resp.Error) string {
	text, ok := s.ToString(v)
	if !ok {
		fail(s, otherwise)
	}
	return text
}

func readNamedArguments(s *lua.State, t *lua.Table) (f Function, callback lua.Value) {
	named := false
	s.Each(t, func(key, v lua.Value) bool {
		switch name := textArgument(s, key, "ERR named argument key given to redis.register_function is not a string"); {
		case strings.EqualFold(name, "function_name"):
			f.Name, named = textArgument(s, v, "ERR function_name argument given to redis.register_function must be a string"), true
		case strings.EqualFold(name, "description"):
			f.Description, f.Described = textArgument(s, v, "ERR description argument given to redis.register_function must be a string"), true
		case strings.EqualFold(name, "callback"):
			if callback = v; v.Function() == nil {
				fail(s, "ERR callback argument given to redis.register_function must be a function")
			}
		case strings.EqualFold(name, "flags"):
			f.Flags = readFlags(s, v.Table())
		default:
			fail(s, "ERR unknown argument given to redis.register_function")
		}
		return true
	})
	switch {
	case !named:
		fail(s, "ERR redis.register_function must get a function name argument")
	case callback.IsNil():
		fail(s, "ERR redis.register_function must get a callback argument")
	}
	return f, callback
}

// readFlags returns the flags of a list, each once and in the order of flagNames.
func readFlags(s *lua.State, list *lua.Table) (flags []string) {
	if list == nil {
		fail(s, "ERR flags argument to redis.register_function must be a table representing function flags")
	}
	given := 0
	for i := 1; !list.At(i).IsNil(); i++ {
		s.Meter.Step(len(flagNames))
		text, _ := list.At(i).Str()
		known := slices.IndexFunc(flagNames, func(name string) bool { return strings.EqualFold(name, text) })
		if known < 0 {
			fail(s, "ERR unknown flag given")
		}
		given |= 1 << known
	}
	for i, name := range flagNames {
		if given&(1<<i) != 0 {
			flags = append(flags, name)
		}
	}
	return flags
}

// largeSource is the length from which a source waits for other large sources. Compiling can take 75 times the length for a moment.
const largeSource = 64 << 10

// compiler compiles the sources of clients. It takes large sources one at a time, so many clients need no more memory than one does.
type compiler struct{ large sync.Mutex }

func (c *compiler) compile(source, name string) (*lua.Chunk, error) {
	if len(source) >= largeSource {
		c.large.Lock()
		defer c.large.Unlock()
	}
	return lua.Compile(source, name)
}
