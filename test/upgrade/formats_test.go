//go:build blackbox

package upgrade

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/test/harness"
)

func TestOldDirectories(t *testing.T) {
	t.Parallel()
	if archived := len(releases()); archived != upgrade.Latest-1 {
		t.Errorf("%d formats are archived, and this build has format %d: see testdata/README.md", archived, upgrade.Latest)
	}
	for _, r := range releases() {
		if testing.Short() && r != release03() && r != release09() {
			continue
		}
		t.Run(r.standalone(), func(t *testing.T) {
			t.Parallel()
			dir := unpack(t, r.standalone())
			if r.format >= release09().format && readStore(t, filepath.Join(dir, "killed")).deferred == 0 {
				t.Error("the killed store has no deferred rows")
			}
			for _, name := range []string{"stopped", "killed"} {
				t.Run(name, func(t *testing.T) { reopen(t, filepath.Join(dir, name)) })
			}
		})
	}
}

// reopen starts this build on an old directory. It must read all keys, change them, and still have them after a crash.
func reopen(t *testing.T, dir string) {
	ctx, data := t.Context(), loadContents(t, dir+".json")
	node := harness.StartRondo(t, harness.Options{Dir: dir, Durability: "always"})
	if format := formatOf(t, dir); format != upgrade.Latest {
		t.Errorf("the store has format %d after the start", format)
	}
	verify := func() *redis.Client {
		c := connect(t, node, 0)
		harness.Eventually(t, harness.Patience, "keys are counted", func() error { return checkKeyspace(ctx, c, int(data.Keys)) })
		if ttl, err := c.TTL(ctx, data.Ledgers[0].Key+":0").Result(); err != nil || ttl < lifetime/2 || ttl > lifetime {
			t.Errorf("TTL of a key that was to expire in %v: %v, %v", lifetime, ttl, err)
		}
		harness.Must(t, errors.Join(data.verifyAll(ctx, c), data.fill(ctx, c, 10)))
		return c
	}
	var err error
	data.Keys, err = verify().DBSize(ctx).Result()
	harness.Must(t, err)
	node.Kill()
	node.Start()
	verify()
}

// oldCluster runs on the directories of makeCluster or makeEndedCluster.
type oldCluster struct {
	*harness.Ring // a node is nil until its first start
	contents
	t     *testing.T
	dir   string
	flags []string
}

func openCluster(t *testing.T, r release, flags ...string) *oldCluster {
	return clusterIn(t, unpack(t, r.cluster()), append(r.clusterFlags(), flags...))
}

func clusterIn(t *testing.T, dir string, flags []string) *oldCluster {
	return &oldCluster{
		Ring: &harness.Ring{Nodes: make([]*harness.Node, 3)}, contents: loadContents(t, filepath.Join(dir, "contents.json")),
		t: t, dir: dir, flags: flags,
	}
}

func nodeDir(dir string, i int) string { return filepath.Join(dir, fmt.Sprint("node", i+1)) }

// start starts the node with an index for the first time.
func (c *oldCluster) start(i int) *harness.Node {
	c.t.Helper()
	o := harness.Options{Dir: nodeDir(c.dir, i), Flags: slices.Clone(c.flags)}
	if other := slices.IndexFunc(c.Nodes, func(n *harness.Node) bool { return n != nil && n.Running() }); other >= 0 {
		o.Flags = append(o.Flags, "--join", c.Nodes[other].Clients) // the ports have changed
	}
	c.Nodes[i] = harness.StartRondo(c.t, o)
	return c.Nodes[i]
}

// verify checks the keys and the function library through a node, once a majority is linked.
func (c *oldCluster) verify(n *harness.Node) {
	c.t.Helper()
	awaitData(c.t, n, &c.records)
	got, err := connect(c.t, n, 0).FCall(c.t.Context(), "answer", nil).Int()
	if err != nil || got != 42 {
		c.t.Errorf("FCALL of the old library: %d, %v", got, err)
	}
}

func (c *oldCluster) verifyAndWrite(n *harness.Node) {
	c.t.Helper()
	c.verify(n)
	writeMore(c.t, n, &c.records)
}

// verifyOwnRows checks the keys of the ledgers in the store of a node whose peers are down.
func verifyOwnRows(t *testing.T, n *harness.Node, ledgers []*ledger) error {
	return (&records{Ledgers: ledgers}).verifyAll(t.Context(), connectAt(t, n, "ONE"))
}

// A cluster can skip releases. It finishes its open transactions, and brings a stale replica in sync.
func TestStoppedCluster(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, r := range clusterReleases() {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			c := openCluster(t, r, "--repair.interval", "5s")
			stale := c.start(2)
			if err := verifyOwnRows(t, stale, c.Ledgers); !errors.Is(err, errWrong) {
				t.Fatalf("the third node of the fixture lacks nothing: %v", err)
			}
			stale.Stop()
			first := c.start(0)
			hints, errHints := first.Metric("rondo_hint_bytes", "")
			open, errOpen := first.Metric("rondo_oldest_transaction_seconds", "")
			harness.Must(t, errors.Join(errHints, errOpen))
			if hints == 0 || (open > 0) != (len(c.Accounts) > 0) {
				t.Fatalf("the first node has found %v bytes of hints, and its oldest transaction has %v seconds", hints, open)
			}

			// The cluster has all features, although it has not met its third member.
			second := c.start(1)
			c.verify(second)
			harness.Must(t, connect(t, first, 0).JSONSet(t.Context(), "document", "$", "{}").Err())

			// No client reads until the replicas are compared, because a read would repair its key.
			stale.StartWith("--join", first.Clients)
			awaitWhole(t, c.Ring)
			checkSwitch(t, c.Ring, true)
			awaitHints(t, first)
			awaitHints(t, second)
			if r.format < release04().format {
				for _, n := range c.Nodes {
					n.AwaitLog("all partitions of this node are audited")
				}
			} else {
				awaitInSync(t, first)
			}
			first.Stop()
			second.Stop()
			harness.Must(t, verifyOwnRows(t, stale, c.Ledgers))

			first.Start()
			second.Start()
			awaitWhole(t, c.Ring)
			for _, n := range c.Nodes {
				c.verifyAndWrite(n)
			}
		})
	}
}

// awaitInSync starts a repair, and waits until the replicas of all partitions are equal.
func awaitInSync(t *testing.T, n *harness.Node) {
	t.Helper()
	mustRun(t, n, "admin", "repair", "--watch")
	harness.Eventually(t, harness.Patience, "all replicas are in sync", func() error {
		s, err := n.Status()
		if err == nil && (s.Copies == nil || s.Copies.Level < s.Partitions) {
			<-time.After(500 * time.Millisecond) // each status takes CPU time from the repairs
			return fmt.Errorf("the copies are %+v", s.Copies)
		}
		return err
	})
}
