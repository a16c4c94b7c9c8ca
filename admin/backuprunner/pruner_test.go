package backuprunner

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestPruneRunsBesideTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pruner
		var cause error
		p.start(t.Context(), func(ctx context.Context) pruneResult {
			<-ctx.Done()
			cause = ctx.Err()
			return pruneResult{}
		})
		if _, ended := p.collect(); ended || p.idle() {
			t.Fatal("a second prune could begin")
		}
		p.stop()
		if !errors.Is(cause, context.Canceled) || !p.idle() {
			t.Fatal("the prune has outlived its settings")
		}
		p.start(t.Context(), func(context.Context) pruneResult { return pruneResult{deleted: 2} })
		synctest.Wait()
		if result, ended := p.collect(); !ended || result.deleted != 2 || !p.idle() {
			t.Errorf("%+v, %t", result, ended)
		}
	})
}
