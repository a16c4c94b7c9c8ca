//go:build blackbox && linux

package sick

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const (
	grace      = 10 * time.Second
	leastShare = 0.7
	paced      = 200 * time.Millisecond
)

// trial is one fault in a cluster of its own.
type trial struct {
	*testing.T
	fault
	node    *harness.Node // the sick node
	dir     string        // its file system
	peer    *harness.Node
	healthy []*harness.Conn // to the cluster ports of the other nodes
	load    load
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
			if !testing.Short() {
				tr.compareWithDead(sick)
			}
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
	must(t, os.CopyFS(data, os.DirFS(n.Dir)))
	n.Dir = data
	n.Start()
	for _, member := range ring.Nodes {
		ring.AwaitWhole(t, member)
	}
	return &trial{
		T: t, fault: f, node: n, dir: dir, peer: ring.Nodes[0], load: newLoad(t, ring.Nodes[:2]), measure: time.Duration(harness.Number(t, "SICK", 10, 0)) * time.Second,
		healthy: []*harness.Conn{harness.Dial(t, ring.Nodes[0].Clients), harness.Dial(t, ring.Nodes[1].Clients)},
	}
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
	for deadline := time.Now().Add(90 * time.Second); !done(); t.load.run(t.Context(), 0, paced) {
		if time.Now().After(deadline) {
			t.Fatalf("the node has not %s\n%s", what, t.node.LogTail())
		}
	}
}

func (t *trial) logged(text string) int {
	log, err := os.ReadFile(t.node.Log)
	must(t.T, err)
	return strings.Count(string(log), text)
}

func (t *trial) whileSick() (rate float64) {
	ctx := t.Context()
	t.load.run(ctx, t.measure/5, 0)
	end := t.begin(t.T, t.node, t.dir)
	defer end()
	if testing.Short() {
		t.await("given up its slots", func() bool { return t.slotMaps() == 0 })
	} else {
		_, early := t.load.run(ctx, grace, 0)
		t.Logf("errors in the first %v: %v", grace, early)
	}
	rate, failures := t.load.run(ctx, t.measure, 0)
	if len(failures) > 0 {
		t.Errorf("errors beside the sick node: %v", failures)
	}
	if !t.node.Running() || t.slotMaps() != 0 || t.logged(t.cause) == 0 {
		t.Errorf("want a running node without slots that has logged %s\n%s", t.cause, t.node.LogTail())
	}
	t.await("been named in the verdict", func() bool {
		out, _ := t.peer.Run("admin", "ring", "status") // it exits with 1
		return strings.Contains(string(out), t.cause)
	})
	c := t.load[0]
	keys, err := c.Keys(ctx, "*").Result()
	must(t.T, err)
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
	t.await("returned", func() bool { return t.slotMaps() == 2 && t.logged("healthy again") > 0 })
	t.Logf("the node has returned after %.0f s", time.Since(began).Seconds())
	own := dial(t.T, t.node)
	// The last writes may still be on their way. The load has ended, so that it covers up no missing write.
	for wrong := "unread"; wrong != ""; wrong = t.load.wrong(t.Context(), own) {
		if time.Since(began) > 2*time.Minute {
			t.Fatal(wrong)
		}
	}
	if returns := t.logged("healthy again"); returns != 1 {
		t.Errorf("the node has returned %d times\n%s", returns, t.node.LogTail())
	}
}

func (t *trial) compareWithDead(sick float64) {
	t.node.Kill()
	t.load.run(t.Context(), 3*time.Second, 0)
	dead, _ := t.load.run(t.Context(), t.measure, 0)
	t.Logf("%s: %.0f commands a second, %.0f with the node dead: %.0f %%", t.name, sick, dead, 100*sick/dead)
	if sick < leastShare*dead {
		t.Errorf("want at least %.0f %%", 100*leastShare)
	}
}
