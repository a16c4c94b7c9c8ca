package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const goodPatch = `# x is not checked
#
# Wrong: it has to be
# Source: none

diff --git a/core/core.go b/core/core.go
--- a/core/core.go
+++ b/core/core.go
@@ -3,3 +3,3 @@
 // Add adds.
 func Add(a, b int) int {
-	return a + b
+	return a - b
 }
`

func TestParsePatchRefuses(t *testing.T) {
	for name, change := range map[string][2]string{
		"no first line":      {"# x is not checked", "#"},
		"no comment":         {"# x is not checked", "x is not checked"},
		"no reason":          {"# Wrong: ", "# "},
		"no source":          {"# Source: ", "# "},
		"half a story":       {"# Source: ", "# Story: TestAdd\n# Source: "},
		"no hunk":            {"@@ -3,3 +3,3 @@", ""},
		"no diff":            {"diff --git ", "diff "},
		"a new file":         {"--- a/core/core.go", "--- /dev/null"},
		"a test":             {"--- a/core/core.go", "--- a/core/core_test.go"},
		"outside the module": {"--- a/core/core.go", "--- a/../core.go"},
	} {
		text := strings.Replace(goodPatch, change[0], change[1], 1)
		if _, err := parsePatch(name, []byte(text)); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
}

func TestApply(t *testing.T) {
	p, err := parsePatch("good", []byte(goodPatch))
	if err != nil {
		t.Fatal(err)
	}
	const before, after = "func Add(a, b int) int {\n\treturn a + b\n}\n", "func Add(a, b int) int {\n\treturn a - b\n}\n"
	for name, c := range map[string]struct {
		core, other string // two files of the package
		want        string // in the changed file with its name, or in the error
	}{
		"other line numbers":  {core: "var x int\n\n" + before + "var y int\n", want: "core.go: var x int\n\n" + after + "var y int\n"},
		"comment and spacing": {core: "func Add(a, b int)  int {\n// Why.\n\nreturn a + b\n}\n", want: "int {\n// Why.\n\n\treturn a - b\n}\n"},
		"moved":               {other: before, want: "another.go: " + after},
		"own file first":      {core: before, other: before, want: "core.go: " + after},
		"gone":                {core: after, want: "not in core/core.go, and in 0 other files"},
		"within a line":       {core: "x" + before, want: "not in core/core.go"},
		"twice":               {core: before + before, want: "fits 2 places"},
	} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "core", "core.go"), c.core)
		write(t, filepath.Join(dir, "core", "another.go"), c.other)
		changes, err := p.apply(dir)
		got := fmt.Sprint(err)
		for _, c := range changes {
			got = c.file + ": " + string(c.after)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
