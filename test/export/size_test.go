//go:build blackbox

package export

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func onEachSize(t *testing.T, test func(t *testing.T, nodes []*harness.Node)) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	t.Run("standalone", func(t *testing.T) { test(t, []*harness.Node{harness.StartRondo(t, harness.Options{})}) })
	t.Run("ring", func(t *testing.T) { test(t, harness.StartRing(t, 3, harness.Options{}).Nodes) })
}

// measured exports the first node, and logs what that costs for each of n things.
func measured(t *testing.T, nodes []*harness.Node, n int) string {
	cpu := func() (sum time.Duration) {
		for _, node := range nodes {
			sum += node.CPU()
		}
		return sum
	}
	peak := func() string {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", nodes[0].PID())) // only Linux has the figure
		return string(regexp.MustCompile(`VmHWM:.*`).Find(status))
	}
	began, used, before := time.Now(), cpu(), peak()
	file := exported(t, "checksum is correct", "--from", nodes[0].Forward)
	t.Logf("%d in %v; CPU of all nodes: %v each; %s before, %s after", n, time.Since(began), (cpu()-used)/time.Duration(n), before, peak())
	return file
}

func TestLargeKeys(t *testing.T) {
	onEachSize(t, func(t *testing.T, nodes []*harness.Node) {
		n := harness.Number(t, "EXPORT_ELEMENTS", 1_000_000, 0)
		send(t, connect(t, nodes[0].Forward, 0), func(do func(...any)) {
			addCollections(do, "large:", n)
			addStream(do, "stream", n/5)
		})
		if loaded := redis7Kit(t).load(t, measured(t, nodes, 4*n+n/5)); !t.Failed() {
			same(t, nodes[0].Forward, loaded)
		}
		underWrites(t, nodes[0].Clients, nodes[len(nodes)-1].Forward, "large:", "stream", n)
	})
}

func TestManyKeys(t *testing.T) {
	onEachSize(t, func(t *testing.T, nodes []*harness.Node) {
		n, value := harness.Number(t, "EXPORT_KEYS", 1_000_000, 0), strings.Repeat("v", 100)
		send(t, connect(t, nodes[0].Forward, 0), func(do func(...any)) {
			for i := range n {
				do("SET", "key:"+strconv.Itoa(i), value)
			}
		})
		if got := connect(t, redis7Kit(t).load(t, measured(t, nodes, n)), 0).DBSize(t.Context()).Val(); got != int64(n) {
			t.Errorf("%d keys of %d", got, n)
		}
	})
}
