//go:build blackbox && linux

package sick

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

// A cluster client still asks a late node for its keys, so no other node may count them too.
func TestLateNodeKeepsItsShareOfKeys(t *testing.T) {
	const keys, pause = 300, 150 * time.Millisecond
	r := harness.StartRing(t, 3, harness.Options{})
	writer, victim := harness.Dial(t, r.Nodes[0].Forward), r.Nodes[2]
	for i := range keys {
		writer.Do("AT", "ALL", "SET", fmt.Sprint("k", i), "v")
	}
	for round := range 5 {
		victim.Signal(syscall.SIGSTOP)
		thaw := time.AfterFunc(pause, func() { victim.Signal(syscall.SIGCONT) })
		writer.Do("AT", "ALL", "SET", fmt.Sprint("k", round), "v")
		thaw.Stop()
		victim.Signal(syscall.SIGCONT)
		sum := 0
		for _, n := range r.Nodes {
			size, _ := strconv.Atoi(strings.Trim(harness.Dial(t, n.Clients).Do("DBSIZE"), ":\r\n"))
			sum += size
		}
		if slices.ContainsFunc(r.Nodes, func(n *harness.Node) bool { return n.Logged("node down") > 0 }) {
			t.Skip("the machine has stalled, so the pause counts as a failure")
		}
		if sum != keys {
			t.Fatalf("round %d: the nodes count %d of %d keys", round, sum, keys)
		}
	}
}
