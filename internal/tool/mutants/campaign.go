package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var errSurvivors = errors.New("not every mutant was caught; internal/tool/mutants/README.md says what to do")

// campaign runs the trials of many mutants, and prints their results.
type campaign struct {
	options  options
	runner   *runner
	recorded map[string]catch // by mutant
	log      *log.Logger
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
			results[i] = c.trialOf(m).run(ctx)
			if ctx.Err() == nil {
				c.log.Printf("%3d/%d %5.1f s  %s: %s", done.Add(1), len(mutants), time.Since(start).Seconds(), m.name, describe(m.patch, results[i]))
			}
		})
	}
	wait.Wait()
	return results
}

func (c *campaign) trialOf(m mutant) trial {
	return trial{
		mutant: m, search: c.options.searchFor(m.patch, c.recorded[m.name]), runner: c.runner,
		progress: func(seed uint64) { c.log.Printf("%17s%s: searching, at seed %d", "", m.name, seed) },
	}
}

func describe(p *patch, r result) string {
	switch {
	case r.outcome == failed:
		return "ERROR: " + r.err.Error()
	case r.outcome == stale:
		return "stale seed, left to the full run"
	case r.outcome == survived && p.story != nil:
		return fmt.Sprintf("SURVIVED its story %s", p.story)
	case r.outcome == survived:
		return "SURVIVED the search"
	}
	var by []string
	if r.catch.seed != 0 {
		by = append(by, fmt.Sprintf("%s at seed %d", r.catch.invariant, r.catch.seed))
	}
	if p.story != nil {
		by = append(by, p.story.String())
	}
	return "caught by " + strings.Join(by, " and ")
}

// summarize repeats the failures and prints the totals. It returns errSurvivors if there are failures.
func (c *campaign) summarize(mutants []mutant, results []result) error {
	counts, bySimulator, outdated := map[outcome]int{}, 0, 0
	c.log.Println()
	for i, r := range results {
		counts[r.outcome]++
		if r.catch.seed != 0 {
			bySimulator++
		}
		if r.outcome == survived || r.outcome == failed {
			c.log.Printf("%s: %s", mutants[i].name, describe(mutants[i].patch, r))
		} else if r.catch != c.recorded[mutants[i].name] {
			outdated++
		}
	}
	if outdated > 0 && !c.options.record {
		c.log.Printf("%d recorded seeds are out of date. To update them, run: make mutants ARGS=-record", outdated)
	}
	c.log.Printf("%d mutants: %d caught by the simulator, %d only by a story, %d stale, %d survived, %d could not be tried",
		len(results), bySimulator, counts[caught]-bySimulator, counts[stale], counts[survived], counts[failed])
	if counts[survived]+counts[failed] > 0 {
		return errSurvivors
	}
	return nil
}
