//go:build blackbox

package chaos

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// onceProgress is how many replies each client gets between two steps of a test.
const onceProgress = 20

// startOnce runs INCR, LPUSH and BRPOP on the keys of a hash tag, with three workers for each spec.
func startOnce(s *scene, tag string, specs ...stress.Spec) {
	o := stress.NewOnce(s.load, tag)
	for _, spec := range specs {
		spec.Group, spec.Patience = "once", 30*time.Second // far above the time of any recovery
		for _, step := range []func(*stress.Worker){o.Increment, o.Push, o.Pop} {
			s.load.Go(spec, step)
		}
	}
	s.coverage = append(s.coverage, func() {
		for _, kind := range []string{"INCR", "LPUSH", "BRPOP"} {
			s.require(stress.Filter{Group: "once", Kind: kind}, s.ticks())
		}
	})
}

// newOnceScene has three nodes, each the primary of so many hash tags. No command may fail.
func newOnceScene(t *testing.T, tags int, specs ...stress.Spec) *scene {
	s := newSceneOf(t, 3, light())
	s.load.Strict, s.load.Patience = true, time.Minute
	for _, n := range s.Nodes {
		for _, tag := range s.awaitTags(n, "once", tags) {
			startOnce(s, tag, specs...)
		}
	}
	s.load.AwaitProgress(onceProgress)
	return s
}

// TestOnceThroughKills kills the other two nodes in turn, under the clients of one node.
func TestOnceThroughKills(t *testing.T) {
	const perCluster = 4 // a node's third death would hold it down, and its next kill would hit no write
	for left := harness.Number(t, "KILLS", 30, 2); left > 0; left -= perCluster {
		t.Run("cluster", func(t *testing.T) {
			s := newOnceScene(t, 1, stress.Spec{Home: 0})
			for i := range min(left, perCluster) {
				victim := s.Nodes[1+i%2]
				victim.Kill()
				s.load.AwaitProgress(onceProgress)
				victim.Start()
				s.awaitTags(victim, "once", 1)
				s.whole()
				s.load.AwaitProgress(onceProgress)
			}
			s.audit()
			s.conclude(nil)
		})
	}
}

// TestOnceOverCutLink has clients at both ends of a cut link write the same keys. Their nodes must not keep taking ballots from each other.
func TestOnceOverCutLink(t *testing.T) {
	const tagsEach, ballots = 3, "rondo_core_ballots_total"
	s := newOnceScene(t, tagsEach, stress.Spec{Home: 0}, stress.Spec{Home: 1})
	heal := s.net.Cut(s.Nodes[:1], s.Nodes[1:2])
	s.load.AwaitProgress(onceProgress)
	before := s.Sum(ballots)
	for range harness.Number(t, "CUT_ROUNDS", 100, 5) {
		s.load.AwaitProgress(onceProgress)
	}
	if taken, partitions := s.Sum(ballots)-before, tagsEach*len(s.Nodes); taken > float64(4*partitions) {
		t.Errorf("%v ballots were taken in %d partitions", taken, partitions)
	}
	heal()
	s.whole()
	s.load.AwaitProgress(onceProgress)
	s.audit()
	s.conclude(nil)
}
