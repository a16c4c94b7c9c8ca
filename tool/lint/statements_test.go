package lint

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testenv"
)

// TestNewLines keeps dense statements out of this repository.
func TestNewLines(t *testing.T) {
	found, err := newDenseStatements(repositoryRoot, statementsSince, repositoryFiles(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		t.Error(f)
	}
}

// writeFunction writes a Go file with one function, whose body starts on line 3.
func writeFunction(t *testing.T, root, name string, body ...string) {
	t.Helper()
	file := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("package p\nfunc _() {\n"+strings.Join(body, "\n")+"\n}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func mustReadTree(t *testing.T, root string) []source {
	t.Helper()
	files, err := readTree(root)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestDenseStatements(t *testing.T) {
	root := t.TempDir()
	for _, tc := range []struct{ code, rule string }{
		{"if s.err = f(); s.err != nil {}", "header"},
		{"if n, s.err = f(); n > 0 {}", "header"},
		{"if a {} else if s.n += 2; b {}", "header"},
		{"if s.n++; s.n > 3 {}", "header"},
		{"if s.rows[i], err = f(); err != nil {}", "header"},
		{"if err = s.f(); err != nil { s.err = err }", ""},
		{"if n := s.n; n > 0 {}", ""},
		{"if rows[s.i] = 1; ok {}", ""},
		{"if s.f(); ok {}", ""},

		{"a, b, c = 1, 2, 3", "assignments"},
		{"a, b, c, d := f(), g(), 3, 4", "assignments"},
		{"var a, b, c = 1, 2, 3", "assignments"},
		{"a, b = b, a", ""},
		{"a, b, err := f()", ""},
		{"var a, b, c int", ""},

		{"if a && b && c && d {}", "conditions"},
		{"return a || !(b && (c || d == 1))", "conditions"},
		{"f(a && b, c || d)", "conditions"},
		{"ok = a &&\nb && c && d && e", "conditions"},
		{"if a && b || c {}", ""},
		{"ok = a && b && c &&\nd && e && f", ""},
		{"ok = a && f(b || c)", ""},
		{"n = a&b | c&d + e", ""},
		{`f("a && b && c && d") // a || b || c || d`, ""},
	} {
		writeFunction(t, root, "a.go", tc.code)
		var rules []string
		for _, f := range denseStatements(mustReadTree(t, root)[0]) {
			rules = append(rules, f.Rule)
		}
		if got := strings.Join(rules, " "); got != tc.rule {
			t.Errorf("%q breaks the rules %q, want %q", tc.code, got, tc.rule)
		}
	}
}

func TestOnlyNewLinesAreFindings(t *testing.T) {
	root := t.TempDir()
	git := func(args ...string) {
		t.Helper()
		cmd := exec.Command(testenv.Tool(t, "git"), append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
		cmd.Dir = root
		// A git hook sets variables that name its own repository.
		cmd.Env = []string{"GIT_CONFIG_NOSYSTEM=1"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
	}
	const (
		stays  = "a, b, c = 1, 2, 3"
		moves  = "if s.n, s.m, s.k = 1, 2, 3; ok {}"
		edited = "ok = a && b && c && d"
	)
	writeFunction(t, root, "old.go", stays, moves, edited)
	writeFunction(t, root, "renamed.go", "x, y, z = 1, 2, 3")
	git("init")
	git("add", ".")
	git("commit", "-m", "old")
	git("tag", "old")

	writeFunction(t, root, "committed_test.go", "d, e, f = 1, 2, 3")
	git("mv", "renamed.go", "another.go")
	git("add", ".")
	git("commit", "-m", "new")
	writeFunction(t, root, "old.go", "f()", "\t"+stays, edited+" && e")
	writeFunction(t, root, "module/untracked.go", moves, stays)

	found, err := newDenseStatements(root, "old", mustReadTree(t, root))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range found {
		got = append(got, fmt.Sprintf("%s:%d", f.File, f.Line))
	}
	if want := []string{"committed_test.go:3", "module/untracked.go:4", "old.go:5"}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
	if _, err := newDenseStatements(root, "unknown", nil); err == nil {
		t.Error("a commit that the history lacks is no error")
	}
}
