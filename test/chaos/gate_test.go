//go:build blackbox

package chaos

import (
	"os"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

// TestGate is the stage of the release check with one cluster of five nodes. Each fault happens once, under all workloads together.
// The test asserts safety, and progress of every worker after each fault. Real times are only printed.
func TestGate(t *testing.T) {
	o := light("--keyspaces", cartRules, "--sentinel", "0.0.0.0:26379")
	o.FlagsOf = func(number int) []string { return []string{"--cores", []string{"2", "32"}[min(number%3, 1)]} } // most nodes are large
	s := newSceneOf(t, 5, o)
	s.brief = true
	s.net.UseOneAddress()
	planned := faults()
	if os.Getenv("CHAOS_ONLY") != "" || testing.Short() {
		planned = faultsOr("kill,halves,pause")
	}

	txns := startTransactions(s, "LINEAR", 100) // first, for the order of the audits
	startHistories(s, "LINEAR")
	startKeys(s, 50*time.Millisecond, 500*time.Millisecond)
	for i, n := range s.Nodes {
		startOnce(s, s.awaitTags(n, "once", 1)[0], stress.Spec{Route: stress.Wander, Home: i + 1, Pace: tick})
	}
	startQueue(s)
	startShoppers(s)
	startSentinelCounter(s)
	startTracking(s, s.Nodes[:2], 50*time.Millisecond)
	defer s.conclude(planned)
	s.load.AwaitProgress(2)

	for i, f := range planned {
		// The victims take turns, which keeps hold-downs short. The nodes with the caches do not leave.
		victim := s.Nodes[(i+2)%len(s.Nodes)]
		if f.name == "leave" {
			victim = s.Nodes[2]
		}
		s.inject(f, victim)
		if f.name == "skew" { // the next audit may have to wait for a hold-down
			s.audit()
		}
		if t.Failed() {
			return
		}
	}
	txns.forget()
	s.audit()
}

// startQueue runs a producer and two consumers.
func startQueue(s *scene) {
	q := stress.NewQueue(s.load)
	spec := stress.Spec{Group: "queue", Route: stress.Wander, Pace: 100 * time.Millisecond}
	for _, step := range []func(*stress.Worker){q.Producer(), q.Consumer(true), q.Consumer(true)} {
		s.load.Go(spec, step)
		spec.Home++
	}
	s.coverage = append(s.coverage, func() {
		s.require(stress.Filter{Group: "queue", Kind: "BLMOVE"}, int(s.load.Busy()/spec.Pace)/2)
		s.t.Logf("jobs from push to pop: %s", q.TakeWaits())
	})
}

// startSentinelCounter increments a counter through the node that the Sentinels name.
func startSentinelCounter(s *scene) {
	o := &redis.FailoverOptions{MasterName: "mymaster", ReadTimeout: 2 * time.Second, MaxRetries: -1}
	for _, n := range s.Nodes {
		o.SentinelAddrs = append(o.SentinelAddrs, n.IP+":26379")
	}
	master, counter := redis.NewFailoverClient(o), &ledger.Counter{Key: "sentinel"}
	s.t.Cleanup(func() { _ = master.Close() })
	step := func(w *stress.Worker) error {
		floor, reply := counter.Send(), int64(0)
		end := w.Observe("INCR", func() (err error) {
			reply, err = master.Incr(s.t.Context(), counter.Key).Result()
			return err
		})
		counter.End(end)
		if end == ledger.OK {
			w.Report("sentinel", counter.JudgeReply(floor, int(reply)))
		}
		return harness.Unless(end == ledger.OK, "no increment succeeds")
	}
	s.load.Go(stress.Spec{Group: "sentinel", Pace: tick}, func(w *stress.Worker) { _ = step(w) }) // the worker has noted a failure
	s.load.OnAudit(func() { s.load.Report("sentinel", s.load.Insist("", step)) })
	s.coverage = append(s.coverage, func() { s.require(stress.Filter{Group: "sentinel"}, s.ticks()/2) })
}
