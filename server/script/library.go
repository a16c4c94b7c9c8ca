package script

import (
	"fmt"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/lua"
)

// Library is a library of functions, as FUNCTION LOAD makes it. It never changes.
type Library struct {
	Name, Source string
	Functions    []Function // in the order in which they were registered

	code *lua.Chunk
}

// Function is what is known of one function.
type Function struct {
	Name        string
	Description string
	Described   bool
	Flags       []string

	index int // in Library.Functions
}

func (f *Function) mode() mode { return declaredMode(f.Flags) }

// Errors of FUNCTION LOAD, as Redis 7.0 words them.
const (
	registerFailed            = "ERR Error registering functions: "
	errNoFunctions resp.Error = "ERR No functions registered"
)

// readLibrary compiles a library, and runs its code to learn which functions it has. With a timeout of 0 the code gets the time of a script.
func (e *Engine) readLibrary(source string, timeout time.Duration) (lib *Library, bad resp.Error) {
	defer func() {
		if cause := recover(); cause != nil { // a stored library is loaded outside any client's command, and must not end the node
			lib, bad = nil, resp.Error(fmt.Sprint(registerFailed, cause))
		}
	}()
	if len(source) > maxSource {
		return nil, errSource
	}
	name, text, bad := libraryHeader(source)
	if bad != "" {
		return nil, bad
	}
	code, err := e.compiler.compile(text, "@user_function")
	if err != nil {
		return nil, resp.Error("ERR Error compiling function: " + err.Error())
	}
	vm := e.start(nil, timeout)
	defer e.finish(vm)
	lib = &Library{Name: name, Source: source, code: code}
	switch raised, stopped := vm.guard(func() { lib.Functions = vm.loader.list(code) }); {
	case stopped != "":
		return nil, stopped
	case raised != nil:
		return nil, resp.Error(registerFailed + errorText(raised))
	case len(lib.Functions) == 0:
		return nil, errNoFunctions
	}
	return lib, ""
}
