package main

import (
	"os"
	"testing"
)

// here returns the options and the patches of this repository.
func here(t *testing.T) (options, []*patch) {
	t.Helper()
	o, err := parse(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	patches, err := readPatches(o.patches)
	if err != nil {
		t.Fatal(err)
	}
	return o, patches
}

// TestPatchesFit reports a change that breaks a patch at once, and not at the next full run.
func TestPatchesFit(t *testing.T) {
	o, patches := here(t)
	scratch := t.TempDir()
	for _, p := range patches {
		if _, err := p.apply(t.Context(), o.root, scratch); err != nil {
			t.Errorf("%s: %v", p.name, err)
		}
	}
}

// TestTableIsOfThesePatches checks that every mutant has a seed or a story, and that the manual lists exactly these mutants.
func TestTableIsOfThesePatches(t *testing.T) {
	o, patches := here(t)
	catches, err := readSeeds(o.manual)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range patches {
		if c := catches[p.name]; p.story == nil && (c.seed < 1 || c.seed > defaultSeeds || c.invariant == "") {
			t.Errorf(`%s has no story and no seed that a search reaches. Run: make mutants ARGS="-record -only %[1]s"`, p.name)
		}
	}
	text, err := os.ReadFile(o.manual)
	if err != nil {
		t.Fatal(err)
	}
	want, err := fillTables(string(text), patches, catches)
	if err != nil {
		t.Fatal(err)
	}
	if string(text) != want {
		t.Error("the tables differ from the patches. Run: make mutants ARGS=-record")
	}
}

func TestSampleRotates(t *testing.T) {
	_, patches := here(t)
	seen := map[*patch]bool{}
	for commit := range 200 {
		chosen, err := choose(patches, sample(patches, string(rune(commit))))
		if err != nil || len(chosen) != sampleMutants+len(canaries()) {
			t.Fatalf("a sample of %d mutants: %v", len(chosen), err)
		}
		for _, p := range chosen {
			seen[p] = true
		}
	}
	if len(seen) != len(patches) {
		t.Errorf("200 commits try %d of %d mutants", len(seen), len(patches))
	}
}
