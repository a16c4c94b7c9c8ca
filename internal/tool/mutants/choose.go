package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// commonSeeds limits the search for a common mutant.
const commonSeeds = 100

// common returns mutants that a large share of all seeds catch. They break different invariants, so a quick search for them notices a
// simulator that has stopped checking.
func common() []string {
	return []string{
		"clock-not-advanced", "hint-dropped-when-sent", "deadline-forgotten", "set-keeps-elements", "totals-not-stored",
		"write-back-skipped", "context-replaces-unseen", "barrier-skipped", "clear-before-verified", "retried-after-unknown",
	}
}

// choose returns the patches that the options ask for. Those with a story come first, because they are quick. The first seed shuffles
// the others, so that runs with a time limit reach different mutants.
func (o options) choose(patches []*patch) ([]*patch, error) {
	for _, name := range o.only {
		if !slices.ContainsFunc(patches, func(p *patch) bool { return p.name == name }) {
			return nil, fmt.Errorf("no mutant is called %q", name)
		}
	}
	var told, searched []*patch
	for _, p := range patches {
		switch {
		case len(o.only) > 0 && !slices.Contains(o.only, p.name):
		case p.story != nil:
			told = append(told, p)
		case !o.stories:
			searched = append(searched, p)
		}
	}
	rand.New(rand.NewPCG(o.first, 0)).Shuffle(len(searched), func(i, j int) { searched[i], searched[j] = searched[j], searched[i] })
	return append(told, searched...), nil
}
