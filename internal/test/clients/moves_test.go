//go:build blackbox

package clients

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/load"
)

// Phases of a round in which the ring changes.
const (
	joining = "joining" // from the start of the new node until nothing is moved any more
	leaving = "leaving" // the same for the node that leaves, until it has ended
)

const (
	moveRate = "256kb" // a second, so that clients meet every stage
	ballast  = 5000    // keys to move, beside those of the clients
)

// TestMovesClusterClients has a node join a ring of three under cluster clients, and then the node leave that they were given.
func TestMovesClusterClients(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make clients")
	}
	node := newModules(t.TempDir())
	options := harness.Options{Flags: []string{"--transfer.rate", moveRate}}
	ring := harness.StartRing(t, 3, options)
	fill(t, ring.Nodes[0])
	loads := begin(t, ringClients(node, Cluster), " through moves", ring.Nodes[0])
	enter(loads, steady)
	lasting(steadyFor)
	enter(loads, joining)
	ring.Grow("fourth")
	enter(loads, down)
	lasting(downFor)
	enter(loads, leaving)
	ring.Leave(ring.Nodes[0])
	enter(loads, back)
	lasting(downFor)
	enter(loads, after)
	lasting(afterFor)
	for _, l := range loads {
		l.stop()
	}
	judgeMoves(t, loads)
}

// fill writes keys that nobody looks at.
func fill(t *testing.T, n *harness.Node) {
	t.Helper()
	value := strings.Repeat("v", 200)
	load.Bulk{Count: ballast, Command: func(i int) ([]string, string) { return []string{"SET", fmt.Sprint("ballast:", i), value}, "+OK\r\n" }}.Run(t, n.Forward)
}

// judgeMoves prints what a round with moves showed and fails for what may not be.
func judgeMoves(t *testing.T, loads []*running) {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "\n| client | version | options set | calls | longest call | errors in the join | longest call | errors in the leave | longest call | errors after |\n|%s\n",
		strings.Repeat("---|", 10))
	for _, l := range loads {
		all, joined, left, end := l.ledger.Of(starting, steady, joining, down, leaving, back, after), l.ledger.Of(joining, down), l.ledger.Of(leaving, back), l.ledger.Of(after)
		before := l.ledger.Of(steady)
		fmt.Fprintf(&b, "| %s | %s | %s | %d | %.0f ms | %s | %.0f ms | %s | %.0f ms | %s |\n", l.name, all.Version, cmp.Or(l.options, "none"), all.Calls,
			before.LongestMs, joined.ErrorText(), joined.LongestMs, left.ErrorText(), left.LongestMs, end.ErrorText())
		if early := l.ledger.Of(starting, steady); before.Calls == 0 || early.Failed() > 0 {
			t.Errorf("%s before anything changed: %d calls, %s", l.load, before.Calls, early.ErrorText())
		}
		if len(all.Wrong) > 0 {
			t.Errorf("%s: %d replies that cannot be: %q", l.load, len(all.Wrong), all.Wrong[:min(5, len(all.Wrong))])
		}
		if joined.Refused() > 0 {
			t.Errorf("%s while a node joined: %s", l.load, joined.ErrorText())
		}
		// Connections of the node that leaves end when it does: a command that was just sent may tell of it.
		if left.Refused()*100 > left.Calls {
			t.Errorf("%s while a node left: %d calls, %s", l.load, left.Calls, left.ErrorText())
		}
		if end.Calls < before.Calls/2 || end.Refused() > 0 {
			t.Errorf("%s does not work as before: %d calls, %s", l.load, end.Calls, end.ErrorText())
		}
	}
	t.Log(b.String())
}
