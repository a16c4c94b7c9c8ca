package corelib

import "github.com/rondokv/rondo/server/lua"

func openCoroutine(s *lua.State) {
	s.NewLibrary("coroutine", []lua.Func{
		{Name: "create", Fn: create},
		{Name: "resume", Fn: resume},
		{Name: "running", Fn: running},
		{Name: "status", Fn: status},
		{Name: "wrap", Fn: wrap},
		{Name: "yield", Fn: (*lua.State).Yield},
	})
}

func newThread(s *lua.State) *lua.Thread {
	if fn := s.Arg(1).Function(); fn == nil || fn.IsGo() {
		s.ArgError(1, "Lua function expected")
	}
	return s.NewThread(s.Arg(1))
}

func checkThread(s *lua.State) *lua.Thread {
	th := s.Arg(1).Thread()
	if th == nil {
		s.ArgError(1, "coroutine expected")
	}
	return th
}

func create(s *lua.State) int { return s.Return(newThread(s).Value()) }

func resume(s *lua.State) int {
	results, err := s.Resume(checkThread(s), s.NArgs()-1)
	if err != nil {
		return s.Return(lua.Bool(false), err.Value)
	}
	s.Stack()[0] = lua.Bool(true)
	return 1 + results
}

func running(s *lua.State) int {
	if th := s.Coroutine(); th != nil {
		return s.Return(th.Value())
	}
	return s.Return(lua.Nil())
}

func status(s *lua.State) int { return s.Return(lua.Literal(checkThread(s).Status().String())) }

func wrap(s *lua.State) int {
	th := newThread(s)
	return s.Return(s.NewFunction(func(s *lua.State) int {
		results, err := s.Resume(th, s.NArgs())
		if err != nil {
			raiseAt(s, 1, err.Value)
		}
		return results
	}, th.Value()))
}
