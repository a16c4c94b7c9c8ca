//go:build blackbox

package ringwide

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestSettings(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 3, patient("--maxmemory", "1gb", "--rebalance", "manual", "--transfer.rate", "64kb"))
	var at []*harness.Conn
	for _, n := range ring.Nodes {
		at = append(at, harness.Dial(t, n.Forward))
	}

	t.Log("one CONFIG SET turns on the events of all nodes, as Spring Session expects")
	subscriber := harness.Dial(t, ring.Nodes[2].Forward)
	want(t, subscriber, "subscribe", "SUBSCRIBE", "__keyevent@0__:set")
	want(t, at[0], "+OK", "CONFIG", "SET", "notify-keyspace-events", "E$", "maxmemory", "2gb", "maxclients", "77")
	for i := range 30 { // every node is the primary of some of these keys
		key := fmt.Sprint("key", i)
		want(t, at[1], "+OK", "SET", key, "v")
		if event, err := subscriber.Receive(); err != nil || !strings.HasSuffix(string(event), key+"\r\n") {
			t.Fatalf("the event of %s: %q, %v", key, event, err)
		}
	}
	want(t, at[1], "ring", "CONFIG", "SOURCE", "maxmemory")
	want(t, at[0], "node", "CONFIG", "SOURCE", "maxclients")
	want(t, at[1], "default", "CONFIG", "SOURCE", "maxclients")
	want(t, at[2], "+OK", "CONFIG", "UNSET", "maxmemory")
	want(t, at[0], "1073741824", "CONFIG", "GET", "maxmemory")
	want(t, at[0], "--maxmemory", "CONFIG", "SOURCE", "maxmemory")

	t.Log("rules and levels apply to open connections, also when they are set in MULTI")
	want(t, at[0], "+OK", "MULTI")
	want(t, at[0], "+QUEUED", "CONFIG", "SET", "consistency.read", "ONE", "consistency.write", "ALL",
		"keyspaces", `[{prefix: "lock:", level: LINEAR}, {prefix: "page:", cache: 1h}, {prefix: "cart:", conflict: siblings}]`)
	want(t, at[0], "*1\r\n+OK", "EXEC")
	for i, c := range at {
		want(t, c, "read\r\n$3\r\nONE\r\n$5\r\nwrite\r\n$3\r\nALL", "CONSISTENCY")
		want(t, c, "only at LINEAR", "AT", "QUORUM", "SET", fmt.Sprint("lock:", i), "v")
		want(t, c, "+OK", "SET", fmt.Sprint("lock:", i), "v")
		want(t, c, "+OK", "SET", fmt.Sprint("page:", i), "v")
		want(t, c, ":3", "TTL", fmt.Sprint("page:", i))
		want(t, c, "-ERR", "INCR", fmt.Sprint("cart:", i))
	}
	want(t, at[1], "would discard its siblings", "CONFIG", "SET", "maxmemory", "3gb", "keyspaces", "")
	want(t, at[1], "1073741824", "CONFIG", "GET", "maxmemory")

	t.Log("a new node gets the settings, and its running transfer follows transfer.rate")
	for i := range 120 { // the new node's share takes about 2 minutes at the first rate
		want(t, at[0], "+OK", "SET", fmt.Sprint("big", i), strings.Repeat("v", 100<<10))
	}
	late := join(t, ring, patient("--transfer.rate", "64kb"))
	c := harness.Dial(t, late.Forward)
	want(t, c, "$E\r\n", "CONFIG", "GET", "notify-keyspace-events")
	want(t, c, "cart:", "CONSISTENCY")
	stable := func() bool {
		status, _ := late.Run("admin", "ring", "status", "--json")
		return strings.Contains(string(status), `"stage": "stable"`)
	}
	if stable() {
		t.Fatal("the transfer has ended before its rate was raised")
	}
	want(t, at[0], "+OK", "CONFIG", "SET", "transfer.rate", "off")
	await(t, "the transfer has ended", stable)
}

func TestRepairsBeginWithoutRestart(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 2, patient("--repair.interval", "off"))
	want(t, harness.Dial(t, ring.Nodes[0].Forward), "+OK", "CONFIG", "SET", "repair.interval", "1s")
	await(t, "the other node has completed a repair", func() bool {
		done, _ := ring.Nodes[1].Metric("rondo_core_repairs_complete_total", "")
		return done > 0
	})
}

// join starts a node, has the ring admit it, and waits until it serves.
func join(t *testing.T, ring *harness.Ring, o harness.Options, adminFlags ...string) *harness.Node {
	t.Helper()
	n := ring.Join(t, "late", o)
	await(t, "the ring has admitted the new node", func() bool {
		_, err := ring.Nodes[0].Run(append([]string{"admin", "ring", "plan"}, adminFlags...)...)
		if err == nil {
			_, err = ring.Nodes[0].Run(append([]string{"admin", "ring", "commit"}, adminFlags...)...)
		}
		return err == nil
	})
	n.Await()
	return n
}
