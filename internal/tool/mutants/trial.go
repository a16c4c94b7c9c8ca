package main

import (
	"context"
	"fmt"
)

// outcome is how the trial of a mutant ended.
type outcome uint8

const (
	survived outcome = iota
	caught
	stale  // the recorded seed missed, and the search was too short to mean anything
	failed // the mutant could not be tried
)

// catch is a seed that violates an invariant. The zero value means that no seed is known.
type catch struct {
	seed      uint64
	invariant string
}

// result is the report of a trial.
type result struct {
	outcome outcome
	catch   catch
	err     error // if failed
}

// search says which seeds a trial runs.
type search struct {
	recorded     uint64 // runs first, unless it is 0
	first, count uint64
	miss         outcome // if none of these seeds catches the mutant
}

// progressSeeds is the number of seeds between two progress reports of a search.
const progressSeeds = 100

// trial decides whether one mutant is caught.
type trial struct {
	mutant   mutant
	search   search
	runner   *runner
	progress func(seed uint64)
}

func (t trial) run(ctx context.Context) result {
	if t.mutant.err != nil {
		return result{outcome: failed, err: t.mutant.err}
	}
	if t.mutant.story != nil {
		r := t.runStory(ctx)
		if r.outcome != caught {
			return r
		}
	}
	c, err := t.findSeed(ctx)
	switch {
	case err != nil:
		return result{outcome: failed, err: err}
	case c == catch{}:
		return result{outcome: t.search.miss}
	}
	return result{outcome: caught, catch: c}
}

func (t trial) runStory(ctx context.Context) result {
	m := t.mutant
	passes, err := t.runner.story(ctx, m.original, m.story)
	if err != nil {
		return result{outcome: failed, err: err}
	}
	if !passes {
		return result{outcome: failed, err: fmt.Errorf("story %s fails without the patch: fix that first", m.story)}
	}
	passes, err = t.runner.story(ctx, m.mutated, m.story)
	switch {
	case err != nil:
		return result{outcome: failed, err: err}
	case passes:
		return result{outcome: survived}
	}
	return result{outcome: caught}
}

func (t trial) findSeed(ctx context.Context) (c catch, err error) {
	if t.search.recorded != 0 {
		c, err = t.runSeed(ctx, t.search.recorded)
	}
	for i := uint64(0); i < t.search.count && err == nil && c == (catch{}); i++ {
		if i > 0 && i%progressSeeds == 0 {
			t.progress(t.search.first + i)
		}
		c, err = t.runSeed(ctx, t.search.first+i)
	}
	return c, err
}

func (t trial) runSeed(ctx context.Context, seed uint64) (catch, error) {
	m := t.mutant
	invariant, err := t.runner.seed(ctx, m.mutated, m.flags, seed)
	if err != nil || invariant == "" || invariant == "panic" { // a crash says nothing about the simulator's checks
		return catch{}, err
	}
	unpatched, err := t.runner.seed(ctx, m.original, m.flags, seed)
	if err != nil {
		return catch{}, fmt.Errorf("without the patch: %w", err)
	}
	if unpatched != "" {
		return catch{}, fmt.Errorf("the code fails at seed %d (%s) without the patch: fix that first", seed, unpatched)
	}
	return catch{seed: seed, invariant: invariant}, nil
}
