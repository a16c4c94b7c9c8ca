package server

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
)

// A program can turn transactions over several slots off. Operations are then split or refused.
func TestSpannerThatIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3, func(o *Options) {
			o.Spanner = SpannerOf(o.Node.(*cluster.Node))
			o.Spanner.Ready = func() bool { return false }
		})
		r := w.servers[0]
		c := r.dialForward()
		tellLines(t, c, "", `
		SELECT 3 -> OK
		RENAME a b -> `+crossSlotReply+`
		AT LINEAR RENAME a b -> `+crossSlotReply+`
		BLMOVE a b LEFT LEFT 0 -> `+crossSlotReply+`
		RPUSH list x -> :1
		BLMOVE list b LEFT LEFT 0 -> `+crossSlotReply+`
		WATCH a b -> `+crossSlotReply+`
		XREAD STREAMS a b 0 0 -> nilarray
		MGET a b -> [nil nil]
		AT LINEAR MGET a b -> [nil nil]
		MULTI -> OK
		MSET a 1 b 2 -> QUEUED
		EXEC -> [OK]
		WATCH a -> OK
		MULTI -> OK
		SET b 3 -> QUEUED
		EXEC -> `+crossSlotReply+`
		MGET a b -> ["1" "2"]`)
		c.want(crossSlotReply, "EVAL", "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])", "2", "a", "b")
		c.want(crossSlotReply, "EVAL", "redis.call('incr', ARGV[1]) return redis.call('incr', ARGV[2])", "0", "a", "b")
		if got := show(r.dialCluster().exec("INCR a", "INCR b")); got != crossSlotReply {
			t.Errorf("EXEC on the cluster port: %s", got)
		}
	})
}

func TestSpannerRunsEveryTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int64
		var refuse atomic.Bool
		w := newTown(t, 3, 3, func(o *Options) {
			o.Spanner = SpannerOf(o.Node.(*cluster.Node))
			run := o.Spanner.Run
			o.Spanner.Run = func(spans []*cluster.Span) {
				runs.Add(int64(len(spans)))
				if refuse.Load() {
					spans[0].Err = cluster.ErrRingChanging
					return
				}
				run(spans)
			}
		})
		c := w.servers[0].dialForward()
		tellLines(t, c, "", `
		SET a 1 -> OK
		RENAME a b -> OK
		MULTI -> OK
		INCR a -> QUEUED
		INCR b -> QUEUED
		EXEC -> [:1 :2]`)
		c.want(":3", "EVAL", "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])", "2", "a", "b")
		if runs.Load() != 3 {
			t.Errorf("the Spanner has run %d transactions, want 3", runs.Load())
		}
		refuse.Store(true)
		if got := c.do("RENAME", "a", "b"); !got.IsError() {
			t.Errorf("the Spanner's error became %s", show(got))
		}
		c.want(`["2" "3"]`, "MGET", "a", "b")
	})
}
