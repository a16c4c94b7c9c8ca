package main

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func TestTable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mutants.md")
	write(t, file, "# Title\n\n"+simulatorHead+"| `old` | that | I1 acked | 4 | none |\n\n"+storyHead+"\nThe end.\n\n| another | table |\n")
	s := &story{pkg: "core", test: "TestAdd"}
	patches := []*patch{{name: "a", breaks: "this", flags: []string{"-spans"}}, {name: "b", breaks: "that", story: s}, {name: "c", breaks: "it", story: s}}
	catches := map[string]catch{"a": {12, "I9 fresh"}, "b": {3, "panic"}}
	if err := writeTables(file, patches, catches); err != nil {
		t.Fatal(err)
	}
	got, err := readSeeds(file)
	if err != nil || !reflect.DeepEqual(got, catches) {
		t.Errorf("read back %v, %v", got, err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := "# Title\n\n" + simulatorHead + "| `a` | this | I9 fresh | 12 with `-spans` | none |\n| `b` | that | panic | 3 | `core TestAdd` |\n\n" +
		storyHead + "| `c` | it | `core TestAdd` |\n\nThe end.\n\n| another | table |\n"
	if string(text) != want {
		t.Errorf("the document is now\n%s", text)
	}
}

func TestTableRefuses(t *testing.T) {
	for name, text := range map[string]string{
		"no table":      "# Title\n",
		"cells missing": simulatorHead + "| `a` | this | I1 |\n",
		"no number":     simulatorHead + "| `a` | this | I1 | many | none |\n",
	} {
		file := filepath.Join(t.TempDir(), "mutants.md")
		write(t, file, text)
		if _, err := readSeeds(file); err == nil {
			t.Errorf("%s: read", name)
		}
	}
}
