//go:build blackbox

package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/java"
	"github.com/rondokv/rondo/test/testenv"
)

// TestCachesShowOwnWrites lets each library write a key, and read it twice with its client-side cache on. No read may return an old value.
func TestCachesShowOwnWrites(t *testing.T) {
	rounds := 10_000
	if testing.Short() {
		rounds = 500
	}
	node := newModules(t.TempDir())
	libraries := []struct {
		name    string
		command func(*testing.T) []string
	}{
		{"Jedis", func(t *testing.T) []string {
			return java.Compile(t, java.Jedis, "testdata/ownwrite/OwnWrite.java").Command("OwnWrite")
		}},
		{"redis-py", func(t *testing.T) []string {
			return []string{testenv.Server(t, "REDIS_PYTHON"), "testdata/ownwrite/ownwrite.py"}
		}},
		{"node-redis", func(t *testing.T) []string {
			harness.Tool(t, "npm")
			dir, err := node()
			harness.Must(t, err)
			return []string{harness.Tool(t, "node"), dir + "/ownwrite.js"}
		}},
	}
	alone, five := []*harness.Node{harness.StartRondo(t, harness.Options{})}, harness.StartRing(t, 5, harness.Options{}).Nodes
	for _, n := range five {
		n.AwaitLog("all members run this release")
	}
	for _, l := range libraries {
		t.Run(l.name, func(t *testing.T) {
			command := l.command(t)
			t.Run("standalone", func(t *testing.T) { readOwnWrites(t, command, alone, Forward, rounds) })
			t.Run("forwarding port", func(t *testing.T) { readOwnWrites(t, command, five, Forward, rounds) })
			t.Run("cluster port", func(t *testing.T) { readOwnWrites(t, command, five, Cluster, rounds) })
		})
	}
}

// readOwnWrites runs a program at the first node. The program prints {"version": "1.2.3", "stale": 0}.
func readOwnWrites(t *testing.T, command []string, nodes []*harness.Node, port Port, rounds int) {
	address := nodes[0].Forward
	if port == Cluster {
		address = nodes[0].Clients
	}
	host, number := harness.HostPort(t, address)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], slices.Concat(command[1:], []string{string(port), host, fmt.Sprint(number), fmt.Sprint(rounds)})...)
	cmd.Stderr = t.Output()
	before := servedGets(t, nodes)
	out, err := cmd.Output()
	harness.Must(t, err)
	var result struct {
		Version string
		Stale   int
	}
	harness.Must(t, json.Unmarshal(out, &result))
	hits := 2*rounds - (servedGets(t, nodes) - before)
	t.Logf("version %s: %d writes, %d old values, %d of %d second reads from the cache", result.Version, rounds, result.Stale, hits, rounds)
	if result.Stale > 0 || hits <= 0 {
		t.Error("want no old value, and some reads from the cache")
	}
}

// servedGets returns how many GET commands the nodes have answered.
func servedGets(t *testing.T, nodes []*harness.Node) (sum int) {
	calls := regexp.MustCompile(`cmdstat_get:calls=(\d+)`)
	for _, n := range nodes {
		if found := calls.FindStringSubmatch(harness.Dial(t, n.Forward).Do("INFO", "commandstats")); found != nil {
			count, err := strconv.Atoi(found[1])
			harness.Must(t, err)
			sum += count
		}
	}
	return sum
}
