package lua

import "fmt"

// NArgs returns the number of arguments of the running GoFunc. They are at the bottom of its stack.
func (s *State) NArgs() int { return int(s.thread.frame().args) }

// Arg returns argument i, counted from 1. A missing argument is nil.
func (s *State) Arg(i int) Value {
	th := s.thread
	if fr := th.frame(); i <= int(fr.args) {
		return th.stack[int(fr.base)+i-1]
	}
	return Value{}
}

// Stack returns the stack of the running GoFunc: its arguments, then what it has pushed. The caller may change the elements.
// The slice is valid until the next push or call.
func (s *State) Stack() []Value {
	th := s.thread
	return th.stack[th.frame().base:th.top]
}

// Push puts v on the stack.
func (s *State) Push(v Value) {
	th := s.thread
	th.reserve(&s.Meter, th.top+1)
	th.stack[th.top] = v
	th.top++
}

// Pop drops n values from the stack.
func (s *State) Pop(n int) { s.thread.top -= n }

// Return pushes values and returns their number.
func (s *State) Return(values ...Value) int {
	s.thread.push(&s.Meter, values)
	return len(values)
}

// CheckAny returns argument i, which may be nil but must be present.
func (s *State) CheckAny(i int) Value {
	if i > s.NArgs() {
		s.ArgError(i, "value expected")
	}
	return s.Arg(i)
}

// CheckString returns argument i, which must be a string or a number.
func (s *State) CheckString(i int) string {
	text, ok := s.ToString(s.Arg(i))
	if !ok {
		s.TypeError(i, "string")
	}
	return text
}

// CheckNumber returns argument i, which must be a number or a string that spells one.
func (s *State) CheckNumber(i int) float64 {
	f, ok := s.ToNumber(s.Arg(i))
	if !ok {
		s.TypeError(i, "number")
	}
	return f
}

// CheckInt is CheckNumber followed by Truncate.
func (s *State) CheckInt(i int) int { return int(Truncate(s.CheckNumber(i))) }

// CheckInt32 is CheckInt, wrapped around to 32 bits. Most of redis-server's library functions read whole numbers so.
func (s *State) CheckInt32(i int) int { return int(int32(s.CheckInt(i))) }

// CheckTable returns argument i, which must be a table.
func (s *State) CheckTable(i int) *Table {
	t := s.Arg(i).Table()
	if t == nil {
		s.TypeError(i, "table")
	}
	return t
}

// CheckFunction returns argument i, which must be a function.
func (s *State) CheckFunction(i int) Value {
	if s.Arg(i).Function() == nil {
		s.TypeError(i, "function")
	}
	return s.Arg(i)
}

// OptString is CheckString, with a default for a missing or nil argument.
func (s *State) OptString(i int, otherwise string) string {
	if s.Arg(i).IsNil() {
		return otherwise
	}
	return s.CheckString(i)
}

// OptInt is CheckInt, with a default for a missing or nil argument.
func (s *State) OptInt(i, otherwise int) int {
	if s.Arg(i).IsNil() {
		return otherwise
	}
	return s.CheckInt(i)
}

// OptInt32 is CheckInt32, with a default for a missing or nil argument.
func (s *State) OptInt32(i, otherwise int) int { return int(int32(s.OptInt(i, otherwise))) }

// TypeError raises the error for an argument that is not of the type want.
func (s *State) TypeError(i int, want string) {
	got := "no value"
	if i <= s.NArgs() {
		got = s.Arg(i).Kind().String()
	}
	s.ArgError(i, fmt.Sprintf("%s expected, got %s", want, got))
}

// ArgError raises the error for a bad argument. It names the function as the caller did.
func (s *State) ArgError(i int, problem string) {
	name, method := s.thread.calledAs()
	if method {
		if i--; i == 0 {
			s.Errorf("calling '%s' on bad self (%s)", name, problem)
		}
	}
	s.Errorf("bad argument #%d to '%s' (%s)", i, name, problem)
}
