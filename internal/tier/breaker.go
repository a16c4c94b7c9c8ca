package tier

import (
	"context"
	"log/slog"
	"sync"
)

// breaker ends all transfers when an outage begins, and lets new ones fail at once.
type breaker struct {
	parent context.Context
	log    *slog.Logger

	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelCauseFunc
}

func newBreaker(parent context.Context, log *slog.Logger) *breaker {
	b := &breaker{parent: parent, log: log}
	b.ctx, b.cancel = context.WithCancelCause(parent)
	return b
}

// context returns the context for a transfer. During an outage it has ended.
func (b *breaker) context() context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ctx
}

// contextUntil returns a context for a transfer that also ends with stop.
func (b *breaker) contextUntil(stop context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(b.context())
	detach := context.AfterFunc(stop, cancel)
	return ctx, func() {
		detach()
		cancel()
	}
}

func (b *breaker) outage() error { return context.Cause(b.context()) }

// report takes the result of a probe.
func (b *breaker) report(failure error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	down := b.ctx.Err() != nil
	switch {
	case b.parent.Err() != nil:
		return
	case failure != nil && !down:
		b.log.Error("the storage tier is unreachable; this node cannot read its cold keys", "cause", failure)
	case failure == nil && down:
		b.log.Info("the storage tier is reachable again")
	}
	if down {
		b.ctx, b.cancel = context.WithCancelCause(b.parent)
	}
	if failure != nil {
		b.cancel(unreachable(failure))
	}
}
