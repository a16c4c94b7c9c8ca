//go:build blackbox

package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

func TestThreeNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.start(t, 0)
	checkForming(t, c)
	c.start(t, 1)
	c.start(t, 2)
	for i := range c.Nodes {
		c.ready(t, i)
	}
	hash := c.ringHash(t, 0)
	if hash == "" || c.ringHash(t, 1) != hash || c.ringHash(t, 2) != hash {
		t.Fatal("three nodes, several rings")
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "SET hello world"), "+OK") })
	eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "GET hello"), "world") })
	killOne(t, c)
	if c.ringHash(t, 2) != hash {
		t.Error("another ring after the restart")
	}

	code, out, _ := command(t, nil, "admin", "ring", "status", "--addr", c.Nodes[1].Admin)
	if code != 0 || !strings.Contains(out, "3 nodes, 3 alive") || !strings.Contains(out, "16 partitions of 1024 slots: 16 with all copies") {
		t.Errorf("ring status: %d\n%s", code, out)
	}
	for i := range c.Nodes {
		c.stop(t, i)
	}
	// A single node of the ring serves the levels that need one replica, since it has the ring on its disk.
	c.start(t, 2)
	c.ready(t, 2)
	eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "AT ONE GET hello"), "again") })
	if got := say(t, c.Nodes[2].Forward, "GET hello"); !strings.HasPrefix(got, "-UNAVAILABLE need 2 of 3 replicas, 1 reachable") {
		t.Errorf("QUORUM alone: %s", got)
	}
}

// checkForming checks that clients learn why they wait while founders are missing, and that the node is healthy but not ready.
func checkForming(t *testing.T, c *testCluster) {
	t.Helper()
	eventually(t, func() error {
		for addr, want := range map[string]string{
			c.Nodes[0].Clients: "-CLUSTERDOWN The cluster is forming: waiting for ",
			c.Nodes[0].Forward: "-LOADING The cluster is forming: waiting for ",
		} {
			if got := say(t, addr, "GET x"); !strings.HasPrefix(got, want) || !strings.Contains(got, c.Nodes[2].Gossip) {
				return fmt.Errorf("%s", got)
			}
		}
		res, err := http.Get("http://" + c.Nodes[0].Admin + "/readyz")
		if err != nil {
			return err
		}
		defer func() { _ = res.Body.Close() }()
		if body, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusServiceUnavailable || !bytes.Contains(body, []byte("waiting for")) {
			return fmt.Errorf("readyz: %s %s", res.Status, body)
		}
		_, err = adminapi.Client{Addr: c.Nodes[0].Admin}.Get(t.Context(), "/healthz")
		return err
	})
}

// killOne kills the third node, writes without it, and starts it again with neither the list of founders nor the other nodes
// running.
func killOne(t *testing.T, c *testCluster) {
	t.Helper()
	if err := c.running[2].Process.Kill(); err != nil {
		t.Fatal(err)
	}
	c.end(t, 2)
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "AT ALL SET hello never"), "-UNAVAILABLE") })
	for k := range 40 {
		eventually(t, func() error { return expect(say(t, c.Nodes[k%2].Forward, fmt.Sprintf("SET key%d %d", k, k)), "+OK") })
	}
	checkKeyInfo(t, c)
	list := listNodes(t, c.Nodes[0].Admin)
	if down := list.Nodes; len(down) != 3 {
		t.Errorf("%d nodes are listed", len(down))
	}

	c.Nodes[2].Command = withoutFlag(c.Nodes[2].Command, "--founders")
	c.start(t, 2)
	c.ready(t, 2)
	for k := range 40 {
		eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, fmt.Sprintf("GET key%d", k)), fmt.Sprint(k)) })
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "AT ALL SET hello again"), "+OK") })
}

// The status says why a node does not meet each founder or seed, and follows the changes.
func TestStatusNamesUnmetNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	awaitReason := func(node int, want string) {
		t.Helper()
		eventually(t, func() error {
			body, err := adminapi.Client{Addr: c.Nodes[node].Admin}.Get(t.Context(), "/admin/ring")
			var p adminapi.Ring
			if err == nil {
				err = json.Unmarshal(body, &p)
			}
			if got := strings.Join(p.Health.Reasons, " "); err == nil && !strings.Contains(got, want) {
				return fmt.Errorf("the status says %q, want %q", got, want)
			}
			return err
		})
	}
	c.start(t, 0)
	awaitReason(0, "Founder "+c.Nodes[1].Gossip+": not running")
	c.start(t, 1, "--gossip-key", strings.Repeat("ab", 32))
	awaitReason(0, "Founder "+c.Nodes[1].Gossip+": running, but refuses gossip")

	c.Nodes[2].Command = withoutFlag(c.Nodes[2].Command, "--founders")
	c.start(t, 2, "--join", c.Nodes[1].Clients+","+c.Nodes[0].Forward, "--cluster.name", "other")
	awaitReason(2, "Seed "+c.Nodes[0].Forward+": running, but refuses gossip")
	c.stop(t, 1)
	awaitReason(2, "Seed "+c.Nodes[1].Clients+": not running")
}

// A founder with other settings is refused, and both sides name the reason. The other founders form the ring after it has been
// corrected.
func TestFounderIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.start(t, 0)
	c.start(t, 1)
	c.start(t, 2, "--replicas", "2")
	code, log := c.end(t, 2)
	if code != 1 || !strings.Contains(log, "has --replicas 3, here 2") || !strings.Contains(log, "rondo: the founders do not agree") {
		t.Errorf("exit status %d:\n%s", code, log)
	}
	eventually(t, func() error {
		for i := range 2 {
			if log := c.log(t, i); !strings.Contains(log, c.Nodes[2].Gossip+" has --replicas 2, here 3") {
				return fmt.Errorf("node %d does not name it:\n%s", i+1, log)
			}
		}
		return nil
	})
	// The directory was made for the same list, so it can be used.
	c.start(t, 2)
	for i := range c.Nodes {
		c.ready(t, i)
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "SET a b"), "+OK") })

	// A member keeps its ring, whatever list it is given later, since deployments change the list when they grow.
	c.stop(t, 2)
	c.start(t, 2, "--founders", c.Nodes[0].Gossip+","+c.Nodes[2].Gossip, "--replicas", "2")
	c.ready(t, 2)
	eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "AT ALL GET a"), "b") })
	for _, setting := range []string{"setting=founders", "setting=replicas"} {
		if log := c.log(t, 2); !strings.Contains(log, setting) {
			t.Errorf("it does not say that %s is not looked at:\n%s", setting, log)
		}
	}
}

func TestFounderSettings(t *testing.T) {
	t.Parallel()
	standalone := harness.StartRondo(t, harness.Options{})
	standalone.Stop()
	dir := standalone.Dir
	layout := newCluster(t, 1).Nodes[0]
	for name, tc := range map[string]struct{ args, wants []string }{
		"not on the list":         {[]string{"--founders", "10.9.8.7:1,10.9.8.6:1"}, []string{"not among --founders", "10.9.8.6:1"}},
		"a directory of its own":  {[]string{"--dir", dir}, []string{dir, "was made for a node that was alone"}},
		"off loopback":            {[]string{"--peer", "0.0.0.0:0"}, []string{"setting gossip-key", "setting peer-tls", "--insecure"}},
		"no certificates":         {[]string{"--peer-tls", dir}, []string{"setting peer-tls", "node.crt"}},
		"a level that is unknown": {[]string{"--consistency.read", "MOST"}, []string{"setting consistency.read"}},
	} {
		args := append([]string{}, layout.Command[1:]...)
		if name != "a directory of its own" {
			args = append(args, "--dir", t.TempDir())
		}
		code, _, errs := command(t, nil, append(args, tc.args...)...)
		if code != 1 {
			t.Errorf("%s: exit status %d: %s", name, code, errs)
		}
		for _, want := range tc.wants {
			if !strings.Contains(errs, want) {
				t.Errorf("%s: does not say %q: %s", name, want, errs)
			}
		}
	}
}
