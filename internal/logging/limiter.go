package logging

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// A Limiter limits how often a log repeats a message. It wraps a slog.Handler, so the code that logs needs no limit of its own.
//
// Lines are of one kind if they have the same level and message. The first 100 lines of a kind in a minute are written, which is enough for
// a line about each node of a failed rack. After a minute with more lines, only 10 are written in the next minute. At the end of such a
// minute the last line is written too, and its attribute left_out counts the lines that are missing.
//
// Debug lines have no limit. A line with a Budget has the limit of that budget in place of 100.
//
// A step that is retried for hours stays below that limit, and would still fill the log. Such a step asks Repeats before it logs.
// Handshakes does so for failed TLS handshakes.

const (
	window = time.Minute
	// burst lines of a kind are written in a window, or trickle lines if the previous window had more than burst.
	burst, trickle = 100, 10
	// maxKinds limits the kinds of a window. Further messages of one level count as one kind.
	maxKinds = 1024
)

// Limiter is a slog.Handler with a rate limit. The handlers that are derived from it share the limit.
type Limiter struct {
	next slog.Handler
	*limiter
}

type limiter struct {
	stop context.CancelFunc
	done sync.WaitGroup

	mu    sync.Mutex
	kinds map[kind]*tally
}

type kind struct {
	level   slog.Level
	message string
	budget  Budget
}

// tally counts the lines of one kind in the current window.
type tally struct {
	seen, allowed int
	last          slog.Record  // the latest line above the limit
	handler       slog.Handler // of last
}

// NewLimiter returns a handler that passes lines on to next. The caller must close it.
func NewLimiter(next slog.Handler) *Limiter {
	ctx, stop := context.WithCancel(context.Background())
	l := &limiter{stop: stop, kinds: map[kind]*tally{}}
	l.done.Go(func() { l.run(ctx) })
	return &Limiter{next, l}
}

// Close reports the lines that were left out since the last report.
func (h *Limiter) Close() {
	h.stop()
	h.done.Wait()
}

// Enabled implements slog.Handler.
func (h *Limiter) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *Limiter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &Limiter{h.next.WithAttrs(attrs), h.limiter}
}

// WithGroup implements slog.Handler.
func (h *Limiter) WithGroup(name string) slog.Handler {
	return &Limiter{h.next.WithGroup(name), h.limiter}
}

// Handle implements slog.Handler.
func (h *Limiter) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelInfo {
		return h.next.Handle(ctx, r)
	}
	passes := h.count(detached(r), budgetOf(ctx), h.next)
	if !passes {
		return nil
	}
	return h.next.Handle(ctx, r)
}

// detached returns a record that can be written later. Once the call to the logger has returned, its caller may change a slice or a map.
func detached(r slog.Record) slog.Record {
	kept := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for a := range r.Attrs {
		a.Value = a.Value.Resolve()
		if a.Value.Kind() == slog.KindAny || a.Value.Kind() == slog.KindGroup {
			a.Value = slog.StringValue(a.Value.String())
		}
		kept.AddAttrs(a)
	}
	return kept
}

// count reports whether a line is within the limit, and keeps the line otherwise.
func (l *limiter) count(r slog.Record, b Budget, handler slog.Handler) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := kind{r.Level, r.Message, b}
	if l.kinds[k] == nil && len(l.kinds) >= maxKinds {
		k = kind{level: r.Level, budget: Budget{Lines: burst}}
	}
	t := l.kinds[k]
	if t == nil {
		t = &tally{allowed: k.budget.Lines}
		l.kinds[k] = t
	}
	t.seen++
	if t.seen <= t.allowed {
		return true
	}
	t.last, t.handler = r, handler
	return false
}

func (l *limiter) run(ctx context.Context) {
	tick := time.NewTicker(window)
	defer tick.Stop()
	for open := true; open; {
		select {
		case <-ctx.Done():
			open = false
		case <-tick.C:
		}
		for _, t := range l.nextWindow() {
			t.last.AddAttrs(slog.Int("left_out", t.seen-t.allowed-1))
			_ = t.handler.Handle(context.WithoutCancel(ctx), t.last) // a failure of the log cannot be logged
		}
	}
}

// nextWindow begins a window, and returns the tallies that were above their limit, oldest first.
func (l *limiter) nextWindow() (over []*tally) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := map[kind]*tally{}
	for k, t := range l.kinds {
		if t.seen > t.allowed {
			over = append(over, t)
		}
		if t.seen > k.budget.Lines {
			next[k] = &tally{allowed: trickle}
		}
	}
	l.kinds = next
	slices.SortFunc(over, func(a, b *tally) int { return a.last.Time.Compare(b.last.Time) })
	return over
}
