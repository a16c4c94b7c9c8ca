package engine

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// TestScrubResumes: a pass that is interrupted by an outage, and then after each table, downloads each remote table once.
func TestScrubResumes(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(layout.StripeSlots-10, layout.StripeSlots+10, 1)
	w.evict()
	var position uint64
	scrubUntil := func(stop func(advanced bool) bool) error {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		return ResumableScrub{w.Store}.ScrubFrom(ctx, 0, position, func(_, _ int64, at uint64) {
			if stop(at != position) {
				cancel()
			}
			position = at
		}, func(object.Span) { t.Error("damage was found") })
	}
	w.objects.Fail(ErrUnreachable)
	err := scrubUntil(func(advanced bool) bool { return !advanced })
	w.objects.Fail(nil)
	w.reopen()
	var served atomic.Int32
	w.objects.onRead(func(context.Context, []byte) error {
		served.Add(1)
		return nil
	})
	for tries := 0; errors.Is(err, context.Canceled) && tries < 100; tries++ {
		err = scrubUntil(func(advanced bool) bool { return advanced })
	}
	if err != nil || served.Load() != 2 {
		t.Errorf("two tables took %d reads: %v", served.Load(), err)
	}
}
