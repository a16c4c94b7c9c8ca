package node

import (
	"context"
	"runtime"
	"sync"

	"github.com/rondokv/rondo/internal/cores"
)

// GovernCores lets the process use only as many cores as its load needs, until stop is called. GOMAXPROCS in the environment turns that off.
func GovernCores(env []string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	if !hasVariable(env, "GOMAXPROCS") {
		running.Go(func() { cores.Govern(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func coresFigures() []figure {
	return []figure{
		figureOf("limit", "Cores that the process may use.", cores.Limit()),
		figureOf("in_use", "Cores that the process uses now: one under light load, and otherwise all.", runtime.GOMAXPROCS(0)),
	}
}
