package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The module that the tests mutate. Its simulator notices a wrong sum at seeds 7 and 9, or at any seed with -aim. It logs its seeds.
// With -plan it skips the seeds that are no multiple of that number.
const (
	goMod      = "module example.org/house\n\ngo 1.26\n"
	coreSource = "package core\n\n// Add adds.\nfunc Add(a, b int) int { return a + b }\n\n// Twice doubles.\nfunc Twice(a int) int { return 2 * a }\n\n// That is all.\n"
	simSource  = `package main

import (
	"flag"
	"fmt"
	"os"

	"example.org/house/core"
)

func main() {
	seed, aim := flag.Int("seed", 1, ""), flag.Bool("aim", false, "")
	flag.Int("seeds", 1, "")
	flag.Bool("shrink", true, "")
	plan := flag.Int("plan", 1, "")
	flag.Parse()
	if *seed%*plan != 0 {
		fmt.Println("0 seeds from", *seed)
		return
	}
	log, _ := os.OpenFile("seeds.log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	fmt.Fprint(log, *seed, " ")
	if (*seed == 7 || *seed == 9 || *aim) && core.Add(1, 2) != 3 {
		fmt.Printf("a history:\n  seed 1: not this\nseed %d: I9 fresh: more: than that\n", *seed)
		os.Exit(1)
	}
	if core.Twice(1) < 0 {
		fmt.Printf("seed %d: panic: negative\n", *seed)
		os.Exit(1)
	}
	if *seed == 2 && core.Twice(1) == 0 {
		os.Exit(3)
	}
}
`
	testSource = `package core

import "testing"

func TestCore(t *testing.T) {
	t.Run("add", func(t *testing.T) {
		if Add(1, 2) != 3 {
			t.Fail()
		}
	})
	t.Run("add-nothing", func(t *testing.T) {})
	t.Run("red", func(t *testing.T) { t.Fail() })
	t.Run("skip", func(t *testing.T) { t.Skip() })
}
`
)

// house makes a module and the options to mutate it. A mutation is old text, new text, and an optional header line.
func house(t *testing.T, mutations map[string][3]string) options {
	t.Helper()
	root := t.TempDir()
	write(t, filepath.Join(root, "go.mod"), goMod)
	write(t, filepath.Join(root, "core", "core.go"), coreSource)
	write(t, filepath.Join(root, "core", "core_test.go"), testSource)
	write(t, filepath.Join(root, "cmd", "sim", "main.go"), simSource)
	o := options{
		root: root, patches: filepath.Join(root, "patches"),
		simulator: "cmd/sim", first: 1, seeds: 10, parallel: 2, limit: time.Hour,
	}
	for name, m := range mutations {
		text := patchOf(t, name, m[0], m[1])
		if m[2] != "" {
			text = strings.Replace(text, "\n\n", "\n# "+m[2]+"\n\n", 1)
		}
		write(t, filepath.Join(o.patches, name+patchSuffix), text)
	}
	return o
}

// skipIfShort skips a test that links programs of its own. TestSimulatorVerdicts and TestStoryVerdicts suffice for the short form.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("builds programs")
	}
}

// The ends of a run, as expect sees them.
const (
	green = "error: <nil>"
	red   = "error: not every mutant was caught"
)

// expect runs the command, and looks for texts in its output, its error, and the list of the seeds that it ran.
func expect(t *testing.T, o options, texts ...string) {
	t.Helper()
	var out bytes.Buffer
	o.out = &out
	log := filepath.Join(o.root, "seeds.log")
	write(t, log, "")
	fmt.Fprintln(&out, "error:", run(t.Context(), o))
	seeds, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(&out, "ran [%s]", bytes.TrimSpace(seeds))
	for _, want := range texts {
		if !strings.Contains(out.String(), want) {
			t.Errorf("nothing says %q in\n%s", want, &out)
		}
	}
}

// patchOf replaces one line of the core.
func patchOf(t *testing.T, name, from, to string) string {
	t.Helper()
	lines := strings.Split(coreSource, "\n")
	for i, line := range lines {
		if strings.Contains(line, from) {
			return fmt.Sprintf("# %s is wrong\n#\n# Wrong: because\n# Source: a test\n\ndiff --git a/core/core.go b/core/core.go\n"+
				"--- a/core/core.go\n+++ b/core/core.go\n@@ -%d,3 +%d,3 @@\n %s\n-%s\n+%s\n %s\n",
				name, i, i, lines[i-1], line, strings.Replace(line, from, to, 1), lines[i+1])
		}
	}
	t.Fatalf("no line has %q", from)
	return ""
}

func TestSimulatorVerdicts(t *testing.T) {
	o := house(t, map[string][3]string{
		"add":      {"a + b", "a - b"},
		"aimed":    {"a + b", "a - b", "Flags: -aim"},
		"flag":     {"a + b", "a - b", "Flags: -unknown"},
		"commas":   {"a + b", "b + a"},
		"twice":    {"2 * a", "0"},
		"separate": {"a + b }", "a + c }; const c = 5"},
		"build":    {"(a int)", "(c int)"},
	})
	write(t, filepath.Join(o.patches, "moved.patch"), strings.ReplaceAll(patchOf(t, "moved", "2 * a", "3 * a"), "2 * a", "2 * x"))
	expect(t, o, red,
		"add: caught by I9 fresh at seed 7",
		"aimed: caught by I9 fresh at seed 1",
		"separate: caught by I9 fresh at seed 7",
		"commas: SURVIVED",
		"flag: ERROR: seed 1: exit status 2",
		"twice: ERROR: seed 2: exit status 3",
		"build: ERROR", "undefined: a",
		"moved: ERROR: hunk 1: its lines are not in",
		"8 mutants: 3 caught, 1 survived, 4 could not be tried, 0 unfinished")
}

func TestStoryVerdicts(t *testing.T) {
	mutations := map[string][3]string{"panic": {"return a + b", "panic(1)", "Story: core TestCore/add"}}
	for _, name := range []string{"add", "add-nothing", "ad", "red", "skip"} {
		mutations[name] = [3]string{"a + b", "a - b", "Story: core TestCore/" + name}
	}
	mutations["searched"] = [3]string{"a + b", "a - b"}
	o := house(t, mutations)
	o.stories = true
	expect(t, o, red, "ran []",
		"add: caught by core TestCore/add",
		"panic: caught by core TestCore/add",
		"add-nothing: SURVIVED its story",
		"ad: ERROR", "skip: ERROR",
		"red: ERROR: story core TestCore/red fails without the patch")
}

func TestPanicOfASeedIsNoCatch(t *testing.T) {
	skipIfShort(t)
	expect(t, house(t, map[string][3]string{"crash": {"2 * a", "-a"}}), red, "crash: SURVIVED")
}

func TestBuildErrorNamesThePatch(t *testing.T) {
	expect(t, house(t, map[string][3]string{"typo": {"2 * a", "2 * c"}}), "error: go build", "typo.patch:1: undefined: c")
}

func TestSearchBeginsAtTheFirstSeed(t *testing.T) {
	skipIfShort(t)
	o := house(t, map[string][3]string{"add": {"a + b", "a - b"}})
	o.first, o.separate = 8, true
	expect(t, o, green, "ran [8 9 9]", "building cmd/sim (add.patch)")
}

func TestSkippedSeedsDoNotCount(t *testing.T) {
	skipIfShort(t)
	o := house(t, map[string][3]string{"add": {"a + b", "a - b", "Flags: -plan 3"}, "never": {"a + b", "a - b", "Flags: -plan 999"}})
	o.seeds = 3
	expect(t, o, red, "ran [3 6 9 9]", "add: caught", "never: SURVIVED 0 seeds")
}

func TestOnlyAFullSearchFails(t *testing.T) {
	skipIfShort(t)
	o := house(t, map[string][3]string{"commas": {"a + b", "b + a"}})
	o.total, o.seeds = 100*time.Millisecond, 1e9
	expect(t, o, green, "1 unfinished")
	o.total, o.seeds = time.Hour, 2
	expect(t, o, red, "commas: SURVIVED 2 seeds from 1 on")
}

func TestCatchNeedsCleanCode(t *testing.T) {
	skipIfShort(t)
	o := house(t, map[string][3]string{"twice": {"2 * a", "3 * a"}})
	write(t, filepath.Join(o.root, "core", "core.go"), strings.Replace(coreSource, "a + b", "a - b", 1))
	expect(t, o, red, "fails at seed 7 (I9 fresh) without the patch")
}

func TestChoose(t *testing.T) {
	skipIfShort(t)
	o := house(t, map[string][3]string{"add": {"a + b", "a - b"}, "commas": {"a + b", "b + a"}})
	o.only = []string{"add"}
	expect(t, o, green)
	o.only = []string{"ad"}
	expect(t, o, `error: no mutant is called "ad"`)
}

func TestApplyWritesTheMutant(t *testing.T) {
	o := house(t, map[string][3]string{"add": {"a + b", "a - b"}})
	o.only, o.apply = []string{"add"}, true
	expect(t, o, green, "ran []")
	text, err := os.ReadFile(filepath.Join(o.root, "core", "core.go"))
	if err != nil || string(text) != strings.Replace(coreSource, "a + b", "a - b", 1) {
		t.Errorf("the file is %q (%v)", text, err)
	}
}

func TestTrialHasALimit(t *testing.T) {
	skipIfShort(t)
	o := house(t, map[string][3]string{"add": {"return a + b", "for {}"}})
	o.first, o.limit = 7, 100*time.Millisecond
	expect(t, o, red, "not finished within -limit", "1 could not be tried")
}
