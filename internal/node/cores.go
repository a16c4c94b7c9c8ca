package node

import (
	"context"
	"runtime"
	"sync"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/machine/cores"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// GovernCores lets the process use only as many cores as its load needs, until stop is called.
// It does nothing on a large node, or with GOMAXPROCS in the environment.
func GovernCores(cfg conf.Config, env []string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	if !hasVariable(env, "GOMAXPROCS") && !sizing.Large(cfg.Cores) {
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
		figureOf("in_use", "Cores that the process uses now: one on a small node under light load, and otherwise all.", runtime.GOMAXPROCS(0)),
	}
}
