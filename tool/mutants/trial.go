package main

import (
	"context"
	"errors"
	"fmt"
)

// outcome is how the trial of a mutant ended.
type outcome uint8

const (
	unfinished outcome = iota // the time ran out, or the command was interrupted
	survived
	caught
	failed // the mutant could not be tried
)

// result is the report of a trial.
type result struct {
	outcome outcome
	detail  string
}

const (
	// progressSeeds is the number of seeds between two progress reports of a search.
	progressSeeds = 100
	// skipsPerSeed ends a search whose -plan flag skips nearly all seeds.
	skipsPerSeed = 100
)

// trial decides whether one mutant is caught.
type trial struct {
	mutant       mutant
	first, seeds uint64
	runner       *runner
	progress     func(seed uint64)
}

func (t trial) run(ctx context.Context) result {
	if t.mutant.err != nil {
		return result{failed, t.mutant.err.Error()}
	}
	try := t.search
	if t.mutant.story != nil {
		try = t.runStory
	}
	r, err := try(ctx)
	switch {
	case err == nil:
		return r
	case ctx.Err() != nil && errors.Is(err, context.Cause(ctx)):
		return result{outcome: unfinished}
	}
	return result{failed, err.Error()}
}

func (t trial) runStory(ctx context.Context) (result, error) {
	m := t.mutant
	passes, err := t.runner.story(ctx, m.original, m.story)
	if err != nil {
		return result{}, err
	}
	if !passes {
		return result{}, fmt.Errorf("story %s fails without the patch: fix that first", m.story)
	}
	passes, err = t.runner.story(ctx, m.mutated, m.story)
	if passes {
		return result{survived, "its story " + m.story.String()}, nil
	}
	return result{caught, m.story.String()}, err
}

// search runs seeds until one catches the mutant. A seed that the simulator skips does not count toward the limit.
func (t trial) search(ctx context.Context) (result, error) {
	m, simulated := t.mutant, uint64(0)
	for seed := t.first; simulated < t.seeds && seed-t.first < t.seeds*skipsPerSeed; seed++ {
		invariant, err := t.runner.seed(ctx, m.mutated, m.flags, seed)
		if errors.Is(err, errSkipped) {
			continue
		}
		if err != nil {
			return result{}, err
		}
		if invariant != "" && invariant != "panic" { // a crash says nothing about the simulator's checks
			return result{caught, fmt.Sprintf("%s at seed %d", invariant, seed)}, t.checkClean(ctx, seed)
		}
		simulated++
		if simulated%progressSeeds == 0 {
			t.progress(seed)
		}
	}
	return result{survived, fmt.Sprintf("%d seeds from %d on", simulated, t.first)}, nil
}

// checkClean returns an error if a seed fails without the mutant.
func (t trial) checkClean(ctx context.Context, seed uint64) error {
	invariant, err := t.runner.seed(ctx, t.mutant.original, t.mutant.flags, seed)
	if err != nil {
		return fmt.Errorf("without the patch: %w", err)
	}
	if invariant != "" {
		return fmt.Errorf("the code fails at seed %d (%s) without the patch: fix that first", seed, invariant)
	}
	return nil
}
