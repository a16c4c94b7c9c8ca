//go:build blackbox

package sentinel

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

// replicasAt returns the addresses of the replicas that a Sentinel lists with these flags.
func replicasAt(sentinel, flags string) (all []string) {
	entry := regexp.MustCompile(`\nname\r\n\S+\r\n(\S+)\r\n(?s:.*?)\nflags\r\n\S+\r\n(\S+)`)
	for _, found := range entry.FindAllStringSubmatch(ask(sentinel, "SENTINEL REPLICAS mymaster"), -1) {
		if found[2] == flags {
			all = append(all, found[1])
		}
	}
	return all
}

func TestReplicas(t *testing.T) {
	t.Parallel()
	nodes := harness.StartRing(t, 3, withSentinel()).Nodes
	master, addr := agreed(t, nodes)
	at := sentinelOf(t, master)
	await(t, "three replicas", func() bool { return len(replicasAt(at, "slave")) == 3 })
	data := harness.Dial(t, addr)
	expect(t, data, "ROLE", "master")
	expect(t, data, "SET k v", "+OK")
	_, port, _ := net.SplitHostPort(addr)
	for _, replica := range replicasAt(at, "slave") {
		c := harness.Dial(t, replica)
		expect(t, c, "ROLE", "slave\r\n$9\r\n127.0.0.1\r\n:"+port)
		expect(t, c, "INFO replication", "role:slave\r\nmaster_host:127.0.0.1\r\nmaster_port:"+port+"\r\nmaster_link_status:up")
		expect(t, c, "GET k", "v")
	}
	reader := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{at}, ReplicaOnly: true})
	defer reader.Close()
	if got, err := reader.Do(t.Context(), "ROLE").Slice(); err != nil || got[0] != "slave" {
		t.Fatalf("go-redis with ReplicaOnly: %v, %v", got, err)
	}

	events, victim := harness.Dial(t, at), without(nodes, master)[0]
	expect(t, events, "PSUBSCRIBE [-+]sdown", "psubscribe")
	victim.Kill()
	expectEvent(t, events, `\+sdown\r\n\S+\r\nslave \S+ 127.0.0.1 \d+ @ mymaster 127.0.0.1 `+port)
	if up, down := replicasAt(at, "slave"), replicasAt(at, "s_down,slave,disconnected"); len(up) != 2 || len(down) != 1 {
		t.Fatalf("replicas %v are up, and %v are down", up, down)
	}
	victim.Start()
	expectEvent(t, events, `\n-sdown\r\n\S+\r\nslave `)
}

func expectEvent(t *testing.T, c *harness.Conn, pattern string) {
	t.Helper()
	for event := regexp.MustCompile(pattern); ; {
		got, err := c.Receive()
		if err != nil {
			t.Fatalf("no event %s: %v", pattern, err)
		}
		if event.Match(got) {
			return
		}
	}
}

func TestNodeStartsWithoutItsDefaultReplicaPort(t *testing.T) {
	t.Parallel()
	n := harness.StartRondo(t, withSentinel("--sentinel-data-advertise", "outside:1"))
	expect(t, harness.Dial(t, sentinelOf(t, n)), "SENTINEL REPLICAS mymaster", "*0")
	if log, err := os.ReadFile(n.Log); !strings.Contains(string(log), "sentinel-replica-advertise must be set") {
		t.Errorf("the log has no reason: %s, %v", log, err)
	}
}

// dialDataPorts connects to the data port of each node. It asks a Sentinel from one loopback address after another.
func dialDataPorts(t *testing.T, sentinel string, nodes int) (all []*harness.Conn) {
	t.Helper()
	var found []string
	for i := 1; len(found) < nodes && i < 255; i++ {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(i))}}
		c := redis.NewSentinelClient(&redis.Options{Addr: sentinel, Dialer: dialer.DialContext})
		at, err := c.GetMasterAddrByName(t.Context(), "mymaster").Result()
		_ = c.Close() // the answer has arrived
		if err != nil {
			t.Fatal(err)
		}
		if addr := net.JoinHostPort(at[0], at[1]); !slices.Contains(found, addr) {
			found, all = append(found, addr), append(all, harness.Dial(t, addr))
		}
	}
	return all
}

func TestMasterShowsTheClientsOfAllNodes(t *testing.T) {
	t.Parallel()
	nodes := harness.StartRing(t, 3, withSentinel()).Nodes
	master, addr := agreed(t, nodes)
	admin, workers := harness.Dial(t, addr), dialDataPorts(t, sentinelOf(t, master), 3)
	listed := func() int { return strings.Count(admin.Do("CLIENT", "LIST"), " name=worker ") }
	for _, w := range workers {
		expect(t, w, "CLIENT SETNAME worker", "+OK")
	}
	await(t, "three workers", func() bool { return listed() == 3 })
	for _, w := range workers {
		id := strings.Trim(w.Do("CLIENT", "ID"), ":\r\n")
		expect(t, admin, "CLIENT LIST ID "+id, "name=worker")
	}
	without(nodes, master)[0].Kill()
	await(t, "two workers", func() bool { return listed() == 2 })
	expect(t, admin, "CLIENT KILL NAME worker", "connections closed on the other nodes: 2")
	for _, w := range workers {
		expectClosed(t, w)
	}
}

func TestSentinelPortHasItsOwnLimit(t *testing.T) {
	t.Parallel()
	const limit = 10
	n := harness.StartRondo(t, withSentinel("--maxclients", fmt.Sprint(limit)))
	at := sentinelOf(t, n)
	admin := harness.Dial(t, at)
	expect(t, admin, "CLIENT INFO", " cmd=client|info user=default ")
	var leaked []*harness.Conn
	for range limit - 1 {
		c := harness.Dial(t, at)
		expect(t, c, "CLIENT SETINFO LIB-NAME leaky", "+OK")
		leaked = append(leaked, c)
	}
	if got, err := harness.Dial(t, at).Receive(); !strings.Contains(string(got), "max number of clients") {
		t.Fatalf("a client of the full port: %q, %v", got, err)
	}
	expect(t, harness.Dial(t, n.Forward), "PING", "PONG")
	if got := admin.Do("CLIENT", "LIST"); strings.Count(got, " lib-name=leaky ") != len(leaked) {
		t.Fatalf("CLIENT LIST: %s", got)
	}
	expect(t, admin, "CLIENT KILL LIB-NAME leaky", fmt.Sprint(":", len(leaked)))
	for _, c := range leaked {
		expectClosed(t, c)
	}
	await(t, "a free slot", func() bool { return masterAt(at) != "" })
	expect(t, admin, "CLIENT KILL ID 1 SKIPME no", ":1")
	expectClosed(t, admin)
}
