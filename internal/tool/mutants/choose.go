package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// These limits bound the cost of -quick, even if every recorded seed is stale.
const (
	sampleMutants = 16
	sampleSeeds   = 4
	canarySeeds   = 40
)

// canaries returns mutants that a large share of all seeds catch. -quick forgives stale seeds, so it needs the canaries to notice a
// simulator that has stopped checking.
func canaries() []string {
	return []string{"clock-not-advanced", "deadline-forgotten", "hint-dropped-when-sent", "levels-swapped-when-passed"}
}

// choose returns the patches with the given names, or all patches if there are no names.
func choose(patches []*patch, names []string) ([]*patch, error) {
	if len(names) == 0 {
		return patches, nil
	}
	var some []*patch
	for _, name := range names {
		i := slices.IndexFunc(patches, func(p *patch) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("no mutant is called %q", name)
		}
		some = append(some, patches[i])
	}
	return some, nil
}

// sample returns the names for -quick: the canaries, and other mutants that depend only on key.
func sample(patches []*patch, key string) []string {
	var names []string
	for _, p := range patches {
		if !slices.Contains(canaries(), p.name) {
			names = append(names, p.name)
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		x, y := sha256.Sum256([]byte(key+a)), sha256.Sum256([]byte(key+b))
		return bytes.Compare(x[:], y[:])
	})
	return append(canaries(), names[:min(len(names), sampleMutants)]...)
}

// currentCommit returns the hash of HEAD, or "none" for sources without a readable repository.
func currentCommit(ctx context.Context, root string) string {
	out, err := output(ctx, root, nil, "git", "rev-parse", "HEAD")
	if err != nil {
		return "none"
	}
	return strings.TrimSpace(string(out))
}

// searchFor chooses the seeds for a patch, and the meaning of a miss.
func (o options) searchFor(p *patch, recorded catch) search {
	s := search{recorded: recorded.seed, first: o.first, count: o.seeds, miss: survived}
	switch {
	case p.story != nil && o.search:
		s.miss = caught
	case p.story != nil:
		s.count, s.miss = 0, caught
	case o.quick && slices.Contains(canaries(), p.name):
		s.count = canarySeeds
	case o.quick:
		s.count, s.miss = sampleSeeds, stale
	}
	return s
}
