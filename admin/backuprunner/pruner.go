package backuprunner

import (
	"context"
)

// pruner runs one automatic prune beside the schedule, because its deletions can take hours. The zero pruner is idle.
// It is not safe for concurrent use.
type pruner struct {
	cancel context.CancelFunc
	ended  chan pruneResult // nil while idle
}

// pruneResult is the outcome of a prune.
type pruneResult struct {
	deleted int // backups
	err     error
}

func (p *pruner) idle() bool { return p.ended == nil }

// start begins a job. REQUIRES: the pruner is idle.
func (p *pruner) start(ctx context.Context, job func(context.Context) pruneResult) {
	ended := make(chan pruneResult, 1)
	ctx, p.cancel = context.WithCancel(ctx)
	p.ended = ended
	go func() { ended <- job(ctx) }()
}

// collect returns the result of a job that has ended, once. It does not wait.
func (p *pruner) collect() (_ pruneResult, ended bool) {
	select {
	case result := <-p.ended:
		p.cancel()
		p.ended = nil
		return result, true
	default:
		return pruneResult{}, false
	}
}

// stop cancels a running job, and waits for it.
func (p *pruner) stop() {
	if p.idle() {
		return
	}
	p.cancel()
	<-p.ended
	p.ended = nil
}
