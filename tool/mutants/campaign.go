package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

var errSurvivors = errors.New("not every mutant was caught; tool/mutants/README.md says what to do")

// campaign runs the trials of many mutants, and prints their results.
type campaign struct {
	options options
	runner  *runner
	log     *log.Logger
}

// run tries the mutants, several at a time, and returns their results in the same order.
func (c *campaign) run(ctx context.Context, mutants []mutant) []result {
	results := make([]result, len(mutants))
	slots := make(chan struct{}, c.options.parallel)
	var done atomic.Int64
	var wait sync.WaitGroup
	for i, m := range mutants {
		slots <- struct{}{}
		wait.Go(func() {
			defer func() { <-slots }()
			start := time.Now()
			results[i] = trial{
				mutant: m, first: c.options.first, seeds: c.options.seeds, runner: c.runner,
				progress: func(seed uint64) { c.log.Printf("%17s%s: searching, at seed %d", "", m.name, seed) },
			}.run(ctx)
			if results[i].outcome != unfinished {
				c.log.Printf("%3d/%d %5.1f s  %s: %s", done.Add(1), len(mutants), time.Since(start).Seconds(), m.name, results[i])
			}
		})
	}
	wait.Wait()
	return results
}

func (r result) String() string {
	return [...]string{unfinished: "unfinished", survived: "SURVIVED ", caught: "caught by ", failed: "ERROR: "}[r.outcome] + r.detail
}

// summarize repeats the failures and prints the totals. It returns errSurvivors if there are failures.
func (c *campaign) summarize(mutants []mutant, results []result) error {
	counts := map[outcome]int{}
	c.log.Println()
	for i, r := range results {
		counts[r.outcome]++
		if r.outcome == survived || r.outcome == failed {
			c.log.Printf("%s: %s", mutants[i].name, r)
		}
	}
	c.log.Printf("%d mutants: %d caught, %d survived, %d could not be tried, %d unfinished",
		len(results), counts[caught], counts[survived], counts[failed], counts[unfinished])
	if counts[survived]+counts[failed] > 0 {
		return errSurvivors
	}
	return nil
}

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
