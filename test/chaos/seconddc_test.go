//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/bench/delay"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// dcNodes is the number of nodes in each datacenter, and of replicas there.
const dcNodes = 3

// expansion is a cluster that follows docs/datacenters.md.
type expansion struct {
	*scene
	eu, us   []*harness.Node
	heal     func() // ends the delay or the cut between the datacenters
	finished []*dcLoad
}

// TestSecondDatacenter gives a default cluster a second datacenter under load. It loses the first one for a while, and then for good.
// Then it adds that datacenter again, and loses it as a minority of the voters.
func TestSecondDatacenter(t *testing.T) {
	if testing.Short() {
		t.Skip("no short form: it takes minutes")
	}
	x := &expansion{scene: newScene(t, dcNodes)}
	x.eu = slices.Clone(x.Nodes)
	x.Patience = 5 * time.Minute
	x.gain()
	x.outage()
	x.loseMajority()
	x.returnTooLate()
	x.flush()
	x.loseMinority()
}

// delay slows all links between the datacenters.
func (x *expansion) delay() {
	links := delay.NewNetwork()
	links.SetRoundTrip(60 * time.Millisecond)
	x.heal = x.net.Delay(x.eu, x.us, links)
}

// numbered returns keys that are spread over the ring.
func numbered(name string, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprintf("dcs:%s:%d", name, i))
	}
	return keys
}

func (x *expansion) must(n *harness.Node, commands ...string) {
	x.t.Helper()
	for _, args := range commands {
		began := time.Now()
		x.AdminAt(n, strings.Fields(args)...)
		x.t.Logf("rondo admin %s: %v", args, time.Since(began).Round(100*time.Millisecond))
	}
}

func (x *expansion) refused(args, why string) {
	x.t.Helper()
	out, err := x.eu[0].Run(strings.Fields("admin " + args)...)
	if err == nil || !strings.Contains(string(out)+err.Error(), why) {
		x.t.Fatalf("%s: want the refusal %q, got %v\n%s", args, why, err, out)
	}
}

// status waits until ring status has all the texts.
func (x *expansion) status(n *harness.Node, texts ...string) {
	x.t.Helper()
	harness.Eventually(x.t, readyWithin, "ring status", func() error {
		page, err := n.Run("admin", "ring", "status") // the exit status is the verdict
		out := strings.Join(strings.Fields(fmt.Sprint(string(page), err)), " ")
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("want %q in: %s", texts, out)
		}
		return nil
	})
}

// finish stops applications, and checks the writes of all applications so far.
func (x *expansion) finish(level string, loads ...*dcLoad) {
	x.t.Helper()
	for _, l := range loads {
		l.Stop()
		x.t.Logf("%s: %s", l.name, l.Total(stress.Filter{}))
	}
	x.finished = append(x.finished, loads...)
	reader := plainClient(x.t, x.us[1], level)
	for _, l := range x.finished {
		if err := l.missing(x.t.Context(), reader); err != nil {
			x.t.Fatalf("at %s in us: %v", level, err)
		}
	}
}

// serves checks that the next rounds of an application succeed.
func (x *expansion) serves(l *dcLoad, rounds int, meanwhile func()) {
	x.t.Helper()
	l.Begin("serving")
	meanwhile()
	l.AwaitProgress(rounds)
	if sum := l.Recent(stress.Filter{}); sum.Failed() > 0 {
		x.t.Errorf("%s: %s: %v", l.name, sum, sum.Errors)
	}
}

const waitHealthy = "ring wait --healthy"

func (x *expansion) gain() {
	t, first := x.t, x.eu[0]
	global := x.startLoad("eu-quorum-during-growth", plainClient(t, x.eu[1], "QUORUM"), true)
	for i := range dcNodes {
		o := x.Options
		o.Named, o.Flags = true, append(slices.Clone(o.Flags), "--dc", "us")
		x.us = append(x.us, x.Join(t, fmt.Sprint("us", i+1), o))
	}
	x.delay()
	x.status(first, "us1, us2 and us3 wait", "--dc all=")
	time.Sleep(12 * time.Second) // longer than an automatic admission takes
	x.refused("ring plan", "new to this cluster")
	x.refused("ring plan --join all --replicas eu=3,us=3", `"eu" would have no nodes`)
	x.refused("ring plan --join all --replicas us=3", "would take all data")
	x.refused("ring plan --dc all="+strings.Repeat("x", 64), "at most 63 bytes")

	x.must(first, "ring plan --dc all=eu", "ring commit --watch")
	local := x.startLoad("eu-local-during-growth", localClient(t, x.eu), false)
	x.must(first, "ring plan --join all --replicas eu=3,us=3", "ring commit --watch", waitHealthy)
	x.refused("ring plan --dc us1=eu", "LOCAL_QUORUM could miss")
	x.serves(global, 3, func() {})
	x.serves(local, 10, func() {})
	x.finish("ALL", global, local)
	x.wholeKeyspace()
}

// wholeKeyspace checks that a cluster client sees each key and each keyspace event once, although it knows only its datacenter.
func (x *expansion) wholeKeyspace() {
	t, ctx, remote := x.t, x.t.Context(), plainClient(x.t, x.eu[0], "EACH_QUORUM")
	if err := remote.ConfigSet(ctx, "notify-keyspace-events", "K$").Err(); err != nil {
		t.Fatal(err)
	}
	c, keys := localClient(t, x.us), numbered("events", 20)
	subscriptions := make(chan *redis.PubSub, 2*dcNodes)
	var listed atomic.Int64
	err := c.ForEachMaster(ctx, func(ctx context.Context, n *redis.Client) error {
		listed.Add(int64(len(n.Keys(ctx, "*").Val())))
		s := n.PSubscribe(ctx, "__keyspace@0__:dcs:*")
		subscriptions <- s
		_, err := s.Receive(ctx)
		return err
	})
	close(subscriptions)
	if size, want := c.DBSize(ctx).Val(), remote.DBSize(ctx).Val(); err != nil || want == 0 || size != want || listed.Load() != want {
		t.Fatalf("DBSIZE %d and KEYS %d of %d keys: %v", size, listed.Load(), want, err)
	}
	for _, key := range keys {
		if err := remote.Set(ctx, key, 1, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	events := 0
	for s := range subscriptions {
		for _, err := s.ReceiveTimeout(ctx, time.Second); err == nil; _, err = s.ReceiveTimeout(ctx, time.Second) {
			events++
		}
		_ = s.Close() // all is read
	}
	if events != len(keys) {
		t.Errorf("%d events for %d writes", events, len(keys))
	}
}

// blackout makes eu vanish without a goodbye.
func (x *expansion) blackout() {
	x.heal()
	x.heal = x.net.Cut(x.eu, x.us)
	for _, n := range x.eu {
		n.Kill()
	}
}

func (x *expansion) powerOn() {
	x.heal()
	for _, n := range x.eu {
		n.Launch()
	}
}

func (x *expansion) outage() {
	t := x.t
	local := x.startLoad("us-local-during-outage", localClient(t, x.us), false)
	global := x.startLoad("us-quorum-during-outage", plainClient(t, x.us[2], "QUORUM"), true)
	x.serves(global, 3, func() {})
	x.serves(local, 100, x.blackout)
	x.status(x.us[0], "NO QUORUM", "Datacenter eu has lost its local quorum")
	err := plainClient(t, x.us[0], "LOCAL_QUORUM").LMove(t.Context(), "a", "b", "LEFT", "LEFT").Err()
	if !redis.HasErrorPrefix(err, "UNAVAILABLE") {
		t.Errorf("LMOVE over two slots: %v", err)
	}
	local.Stop()
	x.powerOn()
	x.delay()
	x.must(x.us[0], waitHealthy)
	if err := local.missing(t.Context(), plainClient(t, x.eu[0], "LOCAL_ONE")); err != nil {
		t.Errorf("eu has not caught up: %v", err)
	}
	x.serves(global, 3, func() {})
	x.finish("QUORUM", local, global)
}

func (x *expansion) loseMajority() {
	t := x.t
	local := x.startLoad("us-local-during-recovery", localClient(t, x.us), false)
	global := x.startLoad("us-quorum-during-recovery", plainClient(t, x.us[2], "QUORUM"), true)
	doomed := x.startLoad("eu-quorum-until-lost", plainClient(t, x.eu[2], "QUORUM"), true)
	x.serves(doomed, 3, func() {})
	x.serves(local, 50, x.blackout)
	doomed.Stop()
	x.status(x.us[0], "rondo admin ring recover")
	x.must(x.us[0], "ring recover --yes --watch", waitHealthy)
	x.serves(global, 20, func() {})
	x.finish("LINEAR", local, global, doomed)
}

// returnTooLate starts the nodes that were given up, which must do no harm. Then they join with empty directories.
// The links have no delay from here on, which saves two minutes of copying.
func (x *expansion) returnTooLate() {
	t := x.t
	global := x.startLoad("us-quorum-during-return", plainClient(t, x.us[2], "QUORUM"), true)
	x.serves(global, 200, x.powerOn)
	if err := plainClient(t, x.eu[0], "QUORUM").Set(t.Context(), "stale", 1, 0).Err(); err == nil {
		t.Error("a node that was given up accepts a write at QUORUM")
	}
	x.status(x.eu[0], "This node was left behind")
	for _, n := range x.eu {
		n.Kill()
	}
	for i, n := range x.eu {
		n.Dir = filepath.Join(n.Dir, "empty")
		flags := n.Options.Flags
		n.Options.Flags = append(flags[:slices.Index(flags, "--founders")], "--dc", "eu", "--name", fmt.Sprint("eu", i+1), "--join", x.us[0].Gossip)
		n.Launch()
	}
	x.status(x.us[0], "eu1, eu2 and eu3 wait")
	x.must(x.us[0], "ring plan --join all --replicas eu=3,us=3", "ring commit --watch", waitHealthy)
	x.finish("QUORUM", global)
}

// flush checks that the nodes of one datacenter together flush all keys.
func (x *expansion) flush() {
	t := x.t
	err := localClient(t, x.us).ForEachMaster(t.Context(), func(ctx context.Context, n *redis.Client) error { return n.FlushAll(ctx).Err() })
	if err != nil {
		t.Fatal(err)
	}
	if left, err := plainClient(t, x.eu[0], "ALL").DBSize(t.Context()).Result(); err != nil || left != 0 {
		t.Errorf("%d keys are left after FLUSHALL: %v", left, err)
	}
	x.finished = nil
}

func (x *expansion) loseMinority() {
	t := x.t
	local := x.startLoad("us-local-during-removal", localClient(t, x.us), false)
	global := x.startLoad("us-quorum-during-removal", plainClient(t, x.us[2], "QUORUM"), true)
	x.serves(global, 3, func() {})
	x.serves(local, 50, x.blackout)
	x.status(x.us[0], "--replicas us=3 --accept-data-loss")
	x.must(x.us[0], "ring plan --remove eu1,eu2,eu3 --replicas us=3 --accept-data-loss", "ring commit --watch", waitHealthy)
	x.serves(global, 20, func() {})
	x.finish("LINEAR", local, global)
}
