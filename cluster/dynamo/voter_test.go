package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

// An entry must not outlast the tombstone of a cache's key.
func TestShortCacheGraceDropsEntriesSoon(t *testing.T) {
	s, err := newStageOf("cluster nodes=3 replicas=3")
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range s.nodes {
		a.p.en.Opts.Limits.CacheGrace = 1000 * timing.Millisecond
	}
	if err := s.runAll([]string{"a: INCR cache1", "expect entries 1 at a b c", "advance 200ms", "expect entries 0 at a b c"}); err != nil {
		t.Error(err)
	}
}
