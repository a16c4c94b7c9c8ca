//go:build blackbox

package ringwide

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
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
	harness.Until(t, time.Minute, what, done)
}
