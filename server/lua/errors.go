package lua

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/server/lua/bytecode"
	"github.com/rondokv/rondo/server/lua/syntax"
)

// Error is an error that a program can catch.
type Error struct {
	Value Value
	// Source and Line are where it was raised, or where the GoFunc that raised it was called. Source is the name of the chunk.
	// If another GoFunc was the caller, they are "=[C]" and -1.
	Source string
	Line   int
	// Overflow tells that calls were nested too deeply.
	Overflow bool
}

func (e *Error) Error() string { return e.Value.String() }

// Raise raises an error with any value. It does not return.
func (s *State) Raise(v Value) { panic(s.newError(v)) }

// Errorf raises an error from a GoFunc. The text begins with the position of the call. It does not return.
func (s *State) Errorf(format string, args ...any) {
	s.Raise(s.NewString(s.Where(1) + fmt.Sprintf(format, args...)))
}

// fail raises an error of the virtual machine. The text has a position only if Lua code is running.
func (s *State) fail(text string) { s.Raise(s.NewString(s.Where(0) + text)) }

func (s *State) overflow(text string) {
	e := s.newError(s.NewString(s.Where(0) + text))
	e.Overflow = true
	panic(e)
}

// raiseSteps is the cost of a panic and its recovery.
const raiseSteps = 200

func (s *State) newError(v Value) *Error {
	s.Meter.Step(raiseSteps)
	e := &Error{Value: v, Source: "=[C]", Line: -1}
	frames := s.thread.frames
	for i := len(frames) - 1; i >= max(len(frames)-2, 0); i-- {
		if p := frames[i].proto(); p != nil {
			e.Source, e.Line = p.chunk.name, frames[i].line()
			break
		}
	}
	return e
}

// Where returns "chunk:line: " for the function that is level calls up: 0 is the running function, and 1 its caller.
// It returns "" for a GoFunc, and for a function that ended in a tail call.
func (s *State) Where(level int) string {
	frames := s.thread.frames
	i := len(frames) - 1
	for ; level > 0 && i > 0; i-- {
		s.Meter.Step(1)
		level -= 1 + int(frames[i].tailCalls)
	}
	p := frames[i].proto()
	if level != 0 || p == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", shortName(p.chunk.name, runErrorWidth), frames[i].line())
}

// The most bytes of a chunk's name that redis-server shows.
const (
	runErrorWidth    = 59
	syntaxErrorWidth = 79
)

func syntaxError(name string, err *syntax.Error) error {
	return fmt.Errorf("%s:%w", shortName(name, syntaxErrorWidth), err)
}

func shortName(name string, width int) string {
	if plain, ok := strings.CutPrefix(name, "="); ok {
		return plain[:min(len(plain), width)]
	}
	if file, ok := strings.CutPrefix(name, "@"); ok {
		if keep := width - 7; len(file) > keep {
			return "..." + file[len(file)-keep:]
		}
		return file
	}
	start := name[:min(len(name), width-16)]
	if end := strings.IndexAny(start, "\r\n"); end >= 0 {
		start = start[:end]
	}
	if len(start) < len(name) {
		start += "..."
	}
	return `[string "` + start + `"]`
}

// noRegister stands for an operand that did not come straight from a register, and so has no name.
const noRegister = -1

// operandError raises the error for an operation on v, which is in a register of the running function.
func (s *State) operandError(operation string, v Value, register int) {
	if fr := s.thread.frame(); fr.proto() != nil {
		if name, ok := fr.proto().NameOf(int(fr.pc)-1, register); ok && name.Origin != bytecode.Iterator {
			s.fail(fmt.Sprintf("attempt to %s %s '%s' (a %s value)", operation, name.Origin, name.Text, v.Kind()))
		}
	}
	s.fail(fmt.Sprintf("attempt to %s a %s value", operation, v.Kind()))
}

// calledAs returns the variable, field or method that the caller used to reach the innermost GoFunc.
func (th *Thread) calledAs() (name string, method bool) {
	if n := len(th.frames); n >= 2 && th.frames[n-2].proto() != nil {
		caller := &th.frames[n-2]
		if name, ok := caller.proto().NameOf(int(caller.pc)-1, int(th.frame().slot-caller.base)); ok {
			return name.Text, name.Origin == bytecode.Method
		}
	}
	return "?", false
}
