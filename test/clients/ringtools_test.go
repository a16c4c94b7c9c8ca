//go:build blackbox

package clients

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// startSteadyRing starts a cluster for a test without faults. A slow machine does not reach its operation timeout.
func startSteadyRing(t *testing.T, size int) *harness.Ring {
	t.Helper()
	return harness.StartRing(t, size, harness.Options{Flags: []string{"--operation-timeout", "1m"}})
}

// TestRingSteps takes the steps of every client on a steady ring: those that know of clusters on the cluster port, the others
// on the forwarding port of one node.
func TestRingSteps(t *testing.T) {
	t.Parallel()
	node := newModules(t.TempDir())
	for _, size := range ringSizes() {
		t.Run(fmt.Sprintf("%d_nodes", size), func(t *testing.T) {
			ring := startSteadyRing(t, size)
			addrs := map[Port]string{Forward: ring.Nodes[0].Forward, Cluster: ring.Nodes[0].Clients}
			var results []Result
			for _, c := range allClients(node) {
				for _, port := range c.ports {
					if port == Cluster && !knowsClusters(c.name) || c.name == "rueidis" && c.options == "" {
						continue
					}
					name := strings.NewReplacer(" ", "_", ",", "").Replace(c.name + "/" + string(port))
					t.Run(name, func(t *testing.T) {
						if c.npm && testing.Short() {
							t.Skip("runs only without -short, because npm downloads the library")
						}
						r := Result{Client: c.name, Port: port, Nodes: size, Options: c.options, Errors: map[string]error{}}
						defer func() { results = append(results, r) }()
						r.Version = c.run(t, &probe{addr: addrs[port], name: name, errors: r.Errors})
						for _, step := range slices.Sorted(maps.Keys(r.Errors)) {
							if r.cell(step) == "FAILED" {
								t.Errorf("%s: %v", step, r.Errors[step])
							}
						}
					})
				}
			}
			t.Logf("\n%s", Table(results))
		})
	}
}

// knowsClusters says whether a client of the table follows a cluster's map or its redirections.
func knowsClusters(name string) bool {
	return slices.Contains([]string{"redis-cli -c", "redis-benchmark --cluster", "go-redis ClusterClient", "rueidis", "ioredis Cluster",
		"node-redis cluster", "redis-py RedisCluster"}, name)
}

// TestRingTools is what redis-cli and redis-benchmark say of a steady ring, and what MOVED there is.
func TestRingTools(t *testing.T) {
	t.Parallel()
	path := harness.Tool(t, "redis-cli")
	for _, size := range ringSizes() {
		t.Run(fmt.Sprintf("%d_nodes", size), func(t *testing.T) {
			ring := startSteadyRing(t, size)
			addr := ring.Nodes[0].Clients
			c := cli{path: path}
			check, err := c.output("", "--cluster", "check", addr)
			wantWords(t, "check", err, check, "[OK] All nodes agree about slots configuration.", "[OK] All 16384 slots covered.")
			info, err := c.output("", "--cluster", "info", addr)
			wantWords(t, "info", err, info, fmt.Sprintf("keys in %d masters", size))
			if n := strings.Count(info, " slots | "); n != size {
				t.Errorf("--cluster info names %d nodes:\n%s", n, info)
			}
			t.Logf("redis-cli --cluster info:\n%s", info)
			followed(t, addr)
			movedFrom(t, ring, size)
			sizes(t, addr)
			benchmarkCluster(t, addr)
		})
	}
}

// TestToolsAfterARollingRestart checks that cluster tools still work, and that a plain client still fails. Each step of the restart hands
// out a slot map.
func TestToolsAfterARollingRestart(t *testing.T) {
	t.Parallel()
	ring := startSteadyRing(t, 3)
	for _, n := range ring.Nodes {
		n.Stop()
		for _, other := range ring.Except(n) {
			harness.Dial(t, other.Clients).Do("CLUSTER", "SLOTS")
		}
		n.Start()
		ring.AwaitAll()
	}
	for _, n := range ring.Nodes {
		followed(t, n.Clients)
	}
	benchmarkCluster(t, ring.Nodes[0].Clients)
	movedFrom(t, ring, 3)
}

// TestGrowthRedirectsPlainClients adds two nodes to a standalone node, one at a time.
func TestGrowthRedirectsPlainClients(t *testing.T) {
	t.Parallel()
	ring := startSteadyRing(t, 1)
	first := ring.Nodes[0]
	for _, name := range []string{"second", "third"} {
		added := ring.Grow(name)
		ring.AwaitStable()
		for _, n := range []*harness.Node{first, added} {
			c, moved := harness.Dial(t, n.Clients), 0
			for i := range 100 {
				if strings.HasPrefix(c.Do("SET", fmt.Sprint("key", i), "v"), "-MOVED ") {
					moved++
				}
			}
			t.Logf("with the %s node, %v redirects %d of 100 keys", name, n, moved)
			if moved == 0 {
				t.Error("a plain client is served")
			}
			if status := ring.AdminAt(n, "ring", "status"); name == "second" && !strings.Contains(status, adminapi.PortAdvice) {
				t.Errorf("%v does not warn of the cluster port:\n%s", n, status)
			}
		}
	}
	if n := first.Logged("a standalone node becomes a cluster"); n != 1 {
		t.Errorf("the log has %d warnings of the cluster port", n)
	}
}

// benchmarkCluster runs redis-benchmark --cluster, which must report no error.
func benchmarkCluster(t *testing.T, addr string) {
	t.Helper()
	host, port := harness.HostPort(t, addr)
	requests := "20000"
	if testing.Short() {
		requests = "2000"
	}
	args := []string{"-h", host, "-p", strconv.Itoa(port), "--cluster", "-n", requests, "-r", "10000", "--csv", "-t", "set,get,incr"}
	if err := benchmarked(harness.Tool(t, "redis-benchmark"), args, "SET GET INCR"); err != nil {
		t.Error(err)
	}
}

func wantWords(t *testing.T, what string, err error, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if err != nil || !strings.Contains(text, w) {
			t.Errorf("redis-cli --cluster %s: %v, without %q:\n%s", what, err, w, text)
		}
	}
}

// followed sets and reads keys in every partition with redis-cli -c, which sends all to one node at first.
func followed(t *testing.T, addr string) {
	t.Helper()
	host, port := harness.HostPort(t, addr)
	c := cli{path: harness.Tool(t, "redis-cli"), flags: []string{"-h", host, "-p", strconv.Itoa(port), "-c"}}
	var commands strings.Builder
	keys := EvenKeys()
	for i, k := range keys {
		fmt.Fprintf(&commands, "SET %s %d\nGET %s\n", k, i, k)
	}
	out, err := c.output(commands.String(), "-e")
	if err != nil {
		t.Error(err)
		return
	}
	hops := len(redirections().FindAllString(out, -1))
	replies := redirections().ReplaceAllString(out, "")
	for i, line := range strings.Split(strings.TrimSpace(replies), "\n") {
		if expected := []string{"OK", strconv.Itoa(i / 2)}[i%2]; line != expected {
			t.Errorf("reply %d of redis-cli -c is %q, not %q", i, line, expected)
			return
		}
	}
	t.Logf("redis-cli -c: %d commands, %d redirections, every reply right", 2*len(keys), hops)
}

// movedFrom sends commands on keys of every partition to one node, and counts the MOVED replies. On three nodes, the node redirects the
// partitions of which it is the last replica. On more nodes, it redirects the partitions that it lacks.
func movedFrom(t *testing.T, ring *harness.Ring, size int) {
	t.Helper()
	c := harness.Dial(t, ring.Nodes[1].Clients)
	moved := 0
	for _, k := range EvenKeys() {
		if strings.HasPrefix(c.Do("GET", k), "-MOVED ") {
			moved++
		}
	}
	stats := c.Do("INFO", "errorstats")
	counted := 0
	if m := regexp.MustCompile(`errorstat_MOVED:count=(\d+)`).FindStringSubmatch(stats); m != nil {
		counted, _ = strconv.Atoi(m[1]) // digits
	}
	t.Logf("%d of %d commands to one node were answered with MOVED; INFO errorstats counts %d", moved, partitions, counted)
	want, slack := partitions*(size-3)/size, 1+partitions/50
	if size == 3 {
		want, slack = partitions/3, partitions/10
	}
	if moved < want-slack || moved > want+slack || counted < moved {
		t.Errorf("want about %d, and as many counted", want)
	}
}

// sizes prints how large the maps are.
func sizes(t *testing.T, addr string) {
	t.Helper()
	c := harness.Dial(t, addr)
	for _, what := range []string{"SLOTS", "SHARDS", "NODES"} {
		reply := c.Do("CLUSTER", what)
		rows := ""
		if what == "SLOTS" {
			rows = ", " + strings.TrimSpace(strings.SplitN(reply, "\r\n", 2)[0][1:]) + " rows"
		}
		t.Logf("CLUSTER %s: %d bytes%s", what, len(reply), rows)
	}
}
