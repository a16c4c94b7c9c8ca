//go:build blackbox

package crash

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// Bounds of the moment of a kill after the writers began.
const (
	killFrom = 100 * time.Millisecond
	killTo   = 1500 * time.Millisecond
)

// maxComplaints is how many keys are described before the test only counts.
const maxComplaints = 10

// TestKillLosesNothing is the promise: under every durability, what was
// acknowledged survives kill -9.
func TestKillLosesNothing(t *testing.T) {
	soak := harness.Duration(t, "SOAK", 0, 0) / 3
	for _, durability := range []string{"always", "everysec", "no"} {
		t.Run(durability, func(t *testing.T) {
			k := newKiller(t, durability)
			rounds := harness.Number(t, "CRASH_ROUNDS", 20, 2)
			begin := time.Now()
			for i := 0; soak == 0 && i < rounds || time.Since(begin) < soak; i++ {
				k.round()
			}
			k.cleanStop()
			k.report()
		})
	}
}

// killer is one node, its writers and what came of them.
type killer struct {
	t          *testing.T
	durability string
	node       *harness.Node
	rng        *rand.Rand
	writers    []*writer
	acks       atomic.Int64
	loaded     time.Duration // time under load
	ready      []time.Duration
	complaints int
	inc        string // the incarnation that INFO told last
}

func newKiller(t *testing.T, durability string) *killer {
	s := harness.Seed(t)
	k := &killer{t: t, durability: durability, rng: rand.New(rand.NewPCG(s, 100))}
	k.node = harness.StartRondo(t, harness.Options{Durability: durability})
	shared := &ledger.Counter{Key: "shared:counter"}
	for id := range writers {
		k.writers = append(k.writers, newWriter(id, s, shared, &k.acks))
	}
	return k
}

// round writes, kills at a random moment, starts again and compares.
func (k *killer) round() {
	k.t.Helper()
	before := k.acks.Load()
	errs := make([]error, len(k.writers))
	var wg sync.WaitGroup
	begin := time.Now()
	for i, w := range k.writers {
		wg.Go(func() { errs[i] = w.run(k.node.Clients) })
	}
	// On a busy disk, the first sync can outlast the pause.
	for wait := true; wait; wait = k.acks.Load() == before && time.Since(begin) < time.Minute {
		select {
		case <-time.After(killFrom + time.Duration(k.rng.Int64N(int64(killTo-killFrom)))):
		case <-k.node.Exited():
			k.t.Fatalf("the node ended by itself:\n%s", k.node.LogTail())
		}
	}
	k.node.Kill()
	k.loaded += time.Since(begin)
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			k.t.Errorf("writer %d: %v", i, err)
		}
	}
	if k.acks.Load() == before {
		k.t.Errorf("no write was acknowledged within %v: nothing was tested", time.Since(begin))
	}
	k.restart()
	k.compare()
}

func (k *killer) restart() {
	k.t.Helper()
	begin := time.Now()
	k.node.Start()
	k.ready = append(k.ready, time.Since(begin))
}

// compare looks at every key and takes what it finds for what must stay.
func (k *killer) compare() {
	k.t.Helper()
	c := harness.Dial(k.t, k.node.Clients)
	defer func() { _ = c.Close() }()
	if inc := info(c, "incarnation"); inc == "" || inc == k.inc {
		k.t.Errorf("incarnation after a restart is %q, before it was %q", inc, k.inc)
	} else {
		k.inc = inc
	}
	present := k.settleCounter(c, k.writers[0].shared)
	for _, w := range k.writers {
		present += k.settleKeys(c, w) + k.settleCounter(c, w.own)
	}
	if size := dbSize(k.t, c); size != present {
		k.t.Errorf("DBSIZE is %d, %d keys are there", size, present)
	}
}

func (k *killer) settleCounter(c *harness.Conn, counter *ledger.Counter) (present int) {
	n := getInt(c, counter.Key)
	k.complain(counter.Settle(n))
	for _, w := range k.writers {
		w.replies[counter] = n
	}
	return min(n, 1)
}

func (k *killer) settleKeys(c *harness.Conn, w *writer) (present int) {
	seen := readKeys(k.t, c, slices.Sorted(maps.Keys(w.keys)))
	for key, l := range seen {
		if l.err == nil {
			l.err = w.keys[key].Settle(l.state)
		}
		k.complain(l.err)
		if !l.state.Absent {
			present++
		}
	}
	for n := range pairsAWriter {
		a, b := w.pairKeys(n)
		k.complain(harness.Unless(seen[a].state == seen[b].state, "transaction in part: %s %+v, %s %+v", a, seen[a].state, b, seen[b].state))
	}
	return present
}

// complain counts an error, and describes the first errors.
func (k *killer) complain(err error) {
	if err == nil {
		return
	}
	k.complaints++
	if k.complaints <= maxComplaints {
		k.t.Error(err)
	}
}

// cleanStop ends the node politely: exit code 0, and all is there afterwards,
// without counting and without a word of recovery.
func (k *killer) cleanStop() {
	k.t.Helper()
	k.node.Stop()
	k.node.Start()
	c := harness.Dial(k.t, k.node.Clients)
	if reply := c.Do("DBSIZE"); strings.HasPrefix(reply, "-") {
		k.t.Errorf("DBSIZE at once after a clean stop: %q", reply)
	}
	_ = c.Close()
	k.compare()
}

func (k *killer) report() {
	slices.Sort(k.ready)
	acked := k.acks.Load()
	k.t.Logf("durability %-8s  rounds %d  kills %d  writes acked %d (%.0f/s)  wrong keys %d  restart to ready: median %v, max %v",
		k.durability, len(k.ready), len(k.ready), acked, float64(acked)/k.loaded.Seconds(), k.complaints,
		k.ready[len(k.ready)/2].Round(time.Millisecond), k.ready[len(k.ready)-1].Round(time.Millisecond))
}
