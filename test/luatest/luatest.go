package luatest

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/lua"
)

// The outcomes of a program that passes a limit.
const (
	OutOfSteps  = "stopped: steps"
	OutOfMemory = "stopped: memory"
)

var errSteps = errors.New("steps")

// Limits are what each program may use. A field that is 0 sets no limit.
type Limits struct {
	Steps  int // checked once in lua.PollSteps
	Memory int // in bytes
}

// Case is a program and its outcome.
type Case struct{ Source, Want string }

// NewState returns a sealed State with the given libraries.
func NewState(libraries ...func(*lua.State)) *lua.State {
	s := lua.NewState()
	for _, open := range libraries {
		open(s)
	}
	s.Seal()
	return s
}

// Run resets s, runs a program, and returns its outcome. The program gets args as "...".
func Run(s *lua.State, limits Limits, source string, args ...string) string {
	chunk, err := lua.Compile(source, "=c")
	if err != nil {
		return "syntax: " + err.Error()
	}
	steps := 0
	s.Reset(lua.Limits{Memory: limits.Memory, Poll: func() error {
		if steps += lua.PollSteps; limits.Steps > 0 && steps > limits.Steps {
			return errSteps
		}
		return nil
	}})
	var results []string
	err = s.Guard(func() {
		s.Push(s.NewClosure(chunk, s.Globals()))
		for _, arg := range args {
			s.Push(lua.Literal(arg))
		}
		n := s.CallStack(len(args))
		for _, v := range s.Stack()[len(s.Stack())-n:] {
			results = append(results, show(v))
		}
	})
	var raised *lua.Error
	switch {
	case err == nil:
		return strings.Join(results, " ")
	case errors.As(err, &raised):
		return "error: " + show(raised.Value)
	case errors.Is(err, lua.ErrMemory):
		return OutOfMemory
	}
	return "stopped: " + err.Error()
}

func show(v lua.Value) string {
	switch v.Kind() {
	case lua.KindTable, lua.KindFunction, lua.KindUserdata, lua.KindThread:
		return v.Kind().String()
	}
	return v.String()
}

// Check runs the cases one after the other in s, and reports each wrong outcome.
func Check(t testing.TB, s *lua.State, limits Limits, cases []Case) {
	t.Helper()
	for _, c := range cases {
		if got := Run(s, limits, c.Source); got != c.Want {
			t.Errorf("%.1000s\n got: %.500q\nwant: %.500q", c.Source, got, c.Want)
		}
	}
}

// CheckFiles is Check for each file of cases that matches a pattern of filepath.Glob.
func CheckFiles(t *testing.T, s *lua.State, limits Limits, pattern string) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s (error: %v)", pattern, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { Check(t, s, limits, ReadCases(t, path)) })
	}
}

// ReadCases reads a file of cases.
func ReadCases(t testing.TB, path string) []Case {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var cases []Case
	var source []string
	for line := range strings.SplitSeq(string(content), "\n") {
		if outcome, ok := strings.CutPrefix(line, "-->"); ok && (outcome == "" || outcome[0] == ' ') {
			want, err := strconv.Unquote(`"` + strings.ReplaceAll(strings.TrimPrefix(outcome, " "), `"`, `\"`) + `"`)
			if err != nil {
				t.Fatalf("%s: %s: %v", path, line, err)
			}
			cases, source = append(cases, Case{strings.Join(source, "\n"), want}), nil
		} else if source != nil || line != "" && line[0] != '#' {
			source = append(source, line)
		}
	}
	if source != nil {
		t.Fatalf("%s: the last case has no outcome", path)
	}
	return cases
}
