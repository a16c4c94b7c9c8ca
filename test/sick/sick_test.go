//go:build blackbox && linux

package sick

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
	"github.com/rondokv/rondo/test/testenv"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const (
	grace      = 10 * time.Second
	leastShare = 0.7
	paced      = 40 * time.Millisecond
)

// trial is one fault in a cluster of its own.
type trial struct {
	*testing.T
	fault
	node    *harness.Node // the sick node
	dir     string        // its file system
	ring    *harness.Ring
	healthy []*harness.Conn // to the cluster ports of the other nodes
	keys    *stress.Keys
	writers []func(*stress.Worker)
	measure time.Duration
}

func TestOneSickNode(t *testing.T) {
	all := faults()
	if testing.Short() {
		all = all[:1]
	}
	for _, f := range all {
		t.Run(f.name, func(t *testing.T) {
			tr := start(t, f)
			sick := tr.whileSick()
			tr.awaitReturn()
			testenv.FullOnly(t, "comparison with a dead node", func() {
				tr.compareWithDead(sick)
			})
		})
	}
}

func start(t *testing.T, f fault) *trial {
	dir := t.TempDir()
	f.mount(t, dir)
	o := harness.Options{Named: true, Flags: []string{"--memory.limit", "300mb"}}
	if testing.Short() {
		o.Flags = append(o.Flags, "--operation-timeout", "10s")
	}
	ring := harness.StartRing(t, 3, o)
	n, data := ring.Nodes[2], filepath.Join(dir, "data")
	n.Stop()
	harness.Must(t, os.CopyFS(data, os.DirFS(n.Dir)))
	n.Dir = data
	ring.Revive()
	tr := &trial{
		T: t, fault: f, node: n, dir: dir, ring: ring, keys: &stress.Keys{Spans: true}, measure: time.Duration(harness.Number(t, "SICK", 10, 0)) * time.Second,
		healthy: []*harness.Conn{harness.Dial(t, ring.Nodes[0].Clients), harness.Dial(t, ring.Nodes[1].Clients)},
	}
	for range 16 {
		tr.writers = append(tr.writers, tr.keys.Writer(40, 120))
	}
	return tr
}

// during runs the writers at the healthy nodes while wait runs.
func (t *trial) during(pace time.Duration, wait func(*stress.Load)) (rate float64, met stress.Tally) {
	l := stress.New(t.T, t.ring)
	defer l.Stop()
	for i, write := range t.writers {
		l.Go(stress.Spec{Home: i % 2, Pace: pace, Patience: time.Minute}, write)
	}
	wait(l)
	l.Stop()
	met = l.Total(stress.Filter{})
	return float64(met.OK()+met.Failed()) / l.Elapsed().Seconds(), met
}

// run runs the writers at full speed for a while, and for at least ten commands each.
func (t *trial) run(d time.Duration) (rate float64, met stress.Tally) {
	return t.during(0, func(l *stress.Load) {
		time.Sleep(d)
		l.AwaitProgress(10)
	})
}

// slotMaps returns how many of the healthy nodes send cluster clients to the sick node.
func (t *trial) slotMaps() (count int) {
	_, port := harness.HostPort(t, t.node.Clients)
	for _, c := range t.healthy {
		if slots := c.Do("CLUSTER", "SLOTS"); strings.Contains(slots, fmt.Sprintf("127.0.0.1\r\n:%d\r\n", port)) {
			count++
		}
	}
	return count
}

// await keeps a light load going until done returns true.
func (t *trial) await(what string, done func() bool) {
	t.during(paced, func(*stress.Load) { harness.Until(t, 90*time.Second, "the node has "+what, done) })
}

func (t *trial) whileSick() (rate float64) {
	ctx := t.Context()
	t.run(t.measure / 5)
	end := t.begin(t.T, t.node, t.dir)
	defer end()
	if testing.Short() {
		t.await("given up its slots", func() bool { return t.slotMaps() == 0 })
	} else {
		_, early := t.during(0, func(*stress.Load) { time.Sleep(grace) })
		t.Logf("errors in the first %v: %v", grace, early.Errors)
	}
	rate, met := t.run(t.measure)
	if met.Failed() > 0 {
		t.Errorf("errors beside the sick node: %s %v", met, met.Errors)
	}
	if !t.node.Running() || t.slotMaps() != 0 || t.node.Logged(t.cause) == 0 {
		t.Errorf("want a running node without slots that has logged %s\n%s", t.cause, t.node.LogTail())
	}
	t.await("been named in the verdict", func() bool {
		out, _ := t.ring.Nodes[0].Run("admin", "ring", "status") // it exits with 1
		return strings.Contains(string(out), t.cause)
	})
	c := redis.NewClient(&redis.Options{Addr: t.ring.Nodes[0].Forward, MaxRetries: -1, ReadTimeout: time.Minute})
	defer func() { _ = c.Close() }()
	keys, err := c.Keys(ctx, "*").Result()
	harness.Must(t.T, err)
	if size, err := c.DBSize(ctx).Result(); err != nil || int(size) != len(keys) {
		t.Errorf("DBSIZE is %d (%v), but KEYS has returned %d keys", size, err, len(keys))
	}
	if t.cause == "disk-full" {
		if err := c.Do(ctx, "AT", "ALL", "SET", "all", 1).Err(); err == nil || !strings.HasSuffix(err.Error(), "Affected nodes: rondo3") {
			t.Errorf("a write at ALL must name the full node, got %v", err)
		}
	}
	if t.stores {
		t.await("taken a write at ALL", func() bool { return c.Do(ctx, "AT", "ALL", "SET", "all", 1).Err() == nil })
	}
	return rate
}

func (t *trial) awaitReturn() {
	began := time.Now()
	t.await("returned", func() bool { return t.slotMaps() == 2 && t.node.Logged("healthy again") > 0 })
	t.Logf("the node has returned after %.0f s", time.Since(began).Seconds())
	// The last writes may still be on their way. The load has ended, so that it covers up no missing write. Reads at ONE repair nothing.
	harness.Eventually(t, 2*time.Minute-time.Since(began), "the node has all writes", func() error { return t.keys.Check(0, []*harness.Node{t.node}, "ONE") })
	if returns := t.node.Logged("healthy again"); returns != 1 {
		t.Errorf("the node has returned %d times\n%s", returns, t.node.LogTail())
	}
}

func (t *trial) compareWithDead(sick float64) {
	t.node.Kill()
	t.run(3 * time.Second)
	dead, _ := t.run(t.measure)
	t.Logf("%s: %.0f commands a second, %.0f with the node dead: %.0f %%", t.name, sick, dead, 100*sick/dead)
	if sick < leastShare*dead {
		t.Errorf("want at least %.0f %%", 100*leastShare)
	}
}
