//go:build blackbox

package ringwide

import (
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// patient makes nodes small, and keeps a busy machine from causing TIMEOUT.
func patient(flags ...string) harness.Options {
	return harness.Options{Flags: append(flags, "--partition.slots", "1024", "--operation-timeout", "3s")}
}

// want sends a command, and expects a reply that contains a text.
func want(t *testing.T, c *harness.Conn, text string, command ...string) {
	t.Helper()
	if got := c.Do(command...); !strings.Contains(got, text) {
		t.Fatalf("%q at %s = %q; want %q", command, c.RemoteAddr(), got, text)
	}
}

// login returns a connection to the forwarding port that has sent AUTH.
func login(t *testing.T, n *harness.Node, credentials ...string) *harness.Conn {
	t.Helper()
	c := harness.Dial(t, n.Forward)
	want(t, c, "+OK", append([]string{"AUTH"}, credentials...)...)
	return c
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); !done(); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatalf("waited a minute until %s", what)
		}
	}
}

// startAll starts nodes together, so that none waits for a majority in vain.
func startAll(t *testing.T, nodes ...*harness.Node) {
	t.Helper()
	var starting sync.WaitGroup
	for _, n := range nodes {
		starting.Go(func() {
			if err := n.TryStart(); err != nil {
				t.Error(err)
			}
		})
	}
	if starting.Wait(); t.Failed() {
		t.FailNow()
	}
}

func logged(t *testing.T, n *harness.Node, text string) bool {
	t.Helper()
	log, err := os.ReadFile(n.Log)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(string(log), text)
}
