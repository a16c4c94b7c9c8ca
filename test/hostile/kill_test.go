//go:build blackbox

package hostile

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// Clients kill each other all at once, and some are killed while a pause holds them back: everybody is answered or sees the end,
// and the process stops as soon as it is told to.
func TestKill(t *testing.T) {
	n := harness.StartRondo(t, harness.Options{})
	boss := harness.Dial(t, n.Clients)
	const pairs = 300
	conns := make([]*harness.Conn, 2*pairs)
	ids := make([]string, 2*pairs)
	for i := range conns {
		conns[i] = harness.Dial(t, n.Clients)
		ids[i] = strings.Trim(conns[i].Do("CLIENT", "ID"), ":\r\n")
	}
	wantReply(t, boss, "+OK\r\n", "CLIENT", "PAUSE", "3600000", "ALL")
	for i, c := range conns {
		if err := c.Send(harness.AppendCommand(nil, "CLIENT", "KILL", "ID", ids[i^1])); err != nil {
			t.Fatal(err)
		}
	}
	wantReply(t, boss, "+OK\r\n", "CLIENT", "UNPAUSE")
	ended := 0
	for _, c := range conns {
		if _, err := c.Receive(); err != nil {
			if !closedByPeer(err) {
				t.Fatalf("neither a reply nor the end: %v", err)
			}
			ended++
		}
	}
	t.Logf("%d of %d were killed", ended, len(conns))

	wantReply(t, boss, "+OK\r\n", "CLIENT", "PAUSE", "3600000", "WRITE")
	held := harness.Dial(t, n.Clients)
	id := strings.Trim(held.Do("CLIENT", "ID"), ":\r\n")
	for _, c := range []*harness.Conn{held, harness.Dial(t, n.Clients)} { // the other is still held back when the process stops
		if err := c.Send(harness.AppendCommand(nil, "SET", "k", "v")); err != nil {
			t.Fatal(err)
		}
	}
	poll(t, "both are held back", func() bool { return infoNumber(t, boss, "blocked_clients") == 2 })
	begin := time.Now()
	wantReply(t, boss, ":1\r\n", "CLIENT", "KILL", "ID", id)
	poll(t, "one is gone", func() bool { return infoNumber(t, boss, "blocked_clients") == 1 })
	killed := time.Since(begin)
	n.Stop()
	t.Logf("a client that was held back was gone after %v; the process had stopped %v later", killed, time.Since(begin)-killed)
}

func wantReply(t *testing.T, c *harness.Conn, want string, args ...string) {
	t.Helper()
	if got := c.Do(args...); got != want {
		t.Fatalf("%q: %q, want %q", args, got, want)
	}
}
