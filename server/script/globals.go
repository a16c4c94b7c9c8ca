package script

import (
	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/corelib"
)

// This file has what Redis changes in plain Lua.

// forbidMissing makes it an error to read a field that t does not have.
func forbidMissing(s *lua.State, t *lua.Table) {
	s.SetMeta(t, s.SetFuncs(s.NewTable(0, 1), []lua.Func{{Name: "__index", Fn: missingGlobal}}))
}

func missingGlobal(s *lua.State) int {
	name, _ := s.ToString(s.Arg(2))
	s.Errorf("Script attempted to access nonexistent global variable '%s'", name)
	return 0
}

// pcall is the pcall of Lua, except that it returns the text of an error table such as redis.call raises.
func pcall(s *lua.State) int {
	n := corelib.PCall(s)
	stack := s.Stack()
	if results := stack[len(stack)-n:]; !results[0].Truthy() {
		if t := results[1].Table(); t != nil && isText(t.Field("err")) {
			results[1] = t.Field("err")
		} else if t != nil {
			s.Push(t.Field("err")) // Redis returns it as a third result
			n++
		}
	}
	return n
}
