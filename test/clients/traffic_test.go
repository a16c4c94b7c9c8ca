//go:build blackbox

package clients

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

const (
	// recoverWithin covers go-redis, which may keep its slot map for a minute.
	recoverWithin = 70 * time.Second
	// recoveredAfter is how many successes each worker needs. They cover all primaries that it uses.
	recoveredAfter = 10
)

// traffic is the load of several clients on one cluster, through the phases of a test.
type traffic struct {
	t       *testing.T
	tags    []string // their primaries take turns
	width   int      // the number of hot keys, and of a client's workers
	clients []*loadClient
	phases  []string
	phase   atomic.Pointer[string]
	entered time.Time // the present phase
	stop    func()
}

// newTraffic prepares the load on a cluster with these primaries.
func newTraffic(t *testing.T, primaries []string) *traffic {
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: primaries})
	defer c.Close()
	tagsOf := map[string][]string{}
	for _, tag := range EvenKeys() {
		primary, err := c.MasterForKey(t.Context(), tag)
		harness.Must(t, err)
		addr := primary.Options().Addr
		tagsOf[addr] = append(tagsOf[addr], tag)
	}
	tr := &traffic{t: t, width: 2 * len(primaries)}
	for i := range partitions / tr.width {
		for _, addr := range primaries {
			tr.tags = append(tr.tags, tagsOf[addr][i])
		}
	}
	return tr
}

// add adds a client before the start.
func (tr *traffic) add(l library, d driver, keys keyChoice) {
	c := &loadClient{driver: d, library: l, keys: keys}
	tags, workers := tr.tags, tr.width
	if keys == hotKeys {
		tags = tags[:tr.width]
	}
	if l.serial {
		workers = 1
	}
	for range workers {
		c.workers = append(c.workers, &worker{client: c, phase: func() string { return *tr.phase.Load() }, sent: map[string][]Pipeline{}})
	}
	for i, tag := range tags {
		w := c.workers[i%workers]
		w.tags = append(w.tags, tag)
	}
	tr.clients = append(tr.clients, c)
}

// start starts all clients, and runs the phase steady.
func (tr *traffic) start() {
	gap := time.Second / time.Duration(harness.Number(tr.t, "CLIENTS_RATE", 20, 20))
	ctx, cancel := context.WithCancel(tr.t.Context())
	var workers sync.WaitGroup
	tr.stop = func() {
		cancel()
		workers.Wait()
	}
	tr.t.Cleanup(tr.stop)
	tr.enter(steady)
	for _, c := range tr.clients {
		for i, w := range c.workers {
			workers.Go(func() {
				lasting(gap * time.Duration(i))
				w.run(ctx, gap*time.Duration(len(c.workers)))
			})
		}
	}
	lasting(3 * time.Second)
	tr.requireRecovery(tr.clients)
}

// lasting lets the load run on.
func lasting(d time.Duration) { <-time.After(d) }

func (tr *traffic) enter(phase string) {
	tr.t.Logf("%s %s", time.Now().Format(time.TimeOnly), phase)
	tr.phases = append(tr.phases, phase)
	tr.phase.Store(&phase)
	tr.entered = time.Now()
}

// awaitRecovery waits until the clients work, or names those that do not.
func awaitRecovery(clients []*loadClient) error {
	for _, c := range clients {
		for _, w := range c.workers {
			w.served.Store(0)
		}
	}
	stuck := slices.Clone(clients)
	return harness.Retry(recoverWithin, func() error {
		stuck = slices.DeleteFunc(stuck, func(c *loadClient) bool {
			return !slices.ContainsFunc(c.workers, func(w *worker) bool { return w.served.Load() < recoveredAfter })
		})
		return harness.Unless(len(stuck) == 0, "%q have not recovered within %v", stuck, recoverWithin)
	})
}

func (tr *traffic) requireRecovery(clients []*loadClient) {
	if err := awaitRecovery(clients); err != nil {
		tr.t.Error(err)
	}
}

// finish stops the clients, checks all their lists, and logs the results.
func (tr *traffic) finish(primaries []string) {
	tr.stop()
	reader := redis.NewClusterClient(&redis.ClusterOptions{Addrs: primaries, ReadTimeout: harness.Patience})
	defer reader.Close()
	for _, c := range tr.clients {
		for _, w := range c.workers {
			pipeline, lists := reader.Pipeline(), map[string]*redis.StringSliceCmd{}
			for key := range w.sent {
				lists[key] = pipeline.LRange(tr.t.Context(), key, 0, -1)
			}
			_, err := pipeline.Exec(tr.t.Context())
			harness.Must(tr.t, err)
			for key, list := range lists {
				Check(w.sent[key], list.Val(), &c.ledger)
			}
		}
	}
	tr.t.Log("\n" + phaseTable(tr) + "\n" + faultList(tr))
}

// requireIntact fails the test if an acknowledged pipeline was lost or reordered.
func (tr *traffic) requireIntact() {
	for _, c := range tr.clients {
		phases := slices.DeleteFunc(slices.Clone(tr.phases), func(p string) bool { return slices.Contains(c.library.excused, p) })
		if r := c.ledger.Of(phases...); len(r.Lost)+len(r.Reordered) > 0 {
			tr.t.Errorf("%s: %d pipelines were lost, and %d reordered", c, len(r.Lost), len(r.Reordered))
		}
		for _, phase := range c.library.excused {
			if r := c.ledger.Of(phase); len(r.Lost)+len(r.Reordered) > len(c.workers) {
				tr.t.Errorf("%s, %s: %d pipelines were lost, and %d reordered", c, phase, len(r.Lost), len(r.Reordered))
			}
		}
	}
}

// errorLimit is how many of a client's pipelines may fail in a phase: a share of them, plus a number for each worker.
type errorLimit struct{ percent, perWorker int }

// limitErrors fails the test if a client exceeds the limit in one of the phases. Timeouts do not count.
func limitErrors(t *testing.T, clients []*loadClient, limit errorLimit, phases ...string) {
	for _, c := range clients {
		for _, phase := range phases {
			if r := c.ledger.Of(phase); r.Refused() > limit.percent*r.Calls/100+limit.perWorker*len(c.workers) {
				t.Errorf("%s, %s: of %d pipelines, %s", c, phase, r.Calls, r.ErrorText())
			}
		}
	}
}

// limitPauses fails the test if a client has a longer pause in a phase. No pause is older than its phase, because all clients recover in each phase.
func limitPauses(t *testing.T, clients []*loadClient, limit time.Duration, phase string) {
	for _, c := range clients {
		if pause := c.ledger.Of(phase).Pause; pause > limit {
			t.Errorf("%s, %s: a pause of %v is above %v", c, phase, pause, limit)
		}
	}
}
