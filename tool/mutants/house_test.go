package main

import (
	"slices"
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
	for _, p := range patches {
		if _, err := p.apply(o.root); err != nil {
			t.Errorf("%s: %v", p.name, err)
		}
	}
}

func TestCommonMutantsAreSearched(t *testing.T) {
	o, patches := here(t)
	o.only = common()
	chosen, err := o.choose(patches)
	if err != nil || len(chosen) != 10 || chosen[0].story != nil {
		t.Errorf("%d common mutants (%v), want ten without a story", len(chosen), err)
	}
}

func TestOrderDependsOnTheSeed(t *testing.T) {
	o, patches := here(t)
	leaders := map[*patch]bool{}
	for o.first = range uint64(20) {
		chosen, err := o.choose(patches)
		if err != nil || len(chosen) != len(patches) {
			t.Fatalf("%d of %d mutants: %v", len(chosen), len(patches), err)
		}
		leaders[chosen[slices.IndexFunc(chosen, func(p *patch) bool { return p.story == nil })]] = true
	}
	if len(leaders) < 10 {
		t.Errorf("20 runs begin their search with only %d different mutants", len(leaders))
	}
}
