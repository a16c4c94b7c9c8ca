//go:build blackbox

package upgrade

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) {
	// The parallel tests mostly wait for repairs and backups. The command line overrides this default.
	if err := flag.Set("test.parallel", "6"); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
	logging.Disable() // go-redis would log each attempt to reach a stopped node
	os.Exit(harness.Main(m))
}

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("long: run it without -short")
	}
}

// connect returns a client of a node's forwarding port. The client never repeats a command.
func connect(t *testing.T, n *harness.Node, db int) *redis.Client {
	o := &redis.Options{Addr: n.Forward, DB: db, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute, PoolSize: 64}
	if testing.Short() {
		o.DialerRetries = 1 // each further attempt to reach a stopped node takes 100 ms
	}
	c := redis.NewClient(o)
	t.Cleanup(func() { _ = c.Close() }) // no command is in flight
	return c
}

// connectAt returns a client whose connections have a consistency level.
func connectAt(t *testing.T, n *harness.Node, level string) *redis.Client {
	o := &redis.Options{Addr: n.Forward, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute, PoolSize: 64}
	o.OnConnect = func(ctx context.Context, conn *redis.Conn) error { return conn.Do(ctx, "CONSISTENCY", level).Err() }
	c := redis.NewClient(o)
	t.Cleanup(func() { _ = c.Close() }) // no command is in flight
	return c
}

// Parts of the messages of a node.
const (
	allOnLastRelease = "feature_level=9"
	allUpgraded      = `all members run this release; older nodes can no longer join" feature_level=10`
	advice           = "restart all nodes with this release"
)

const (
	holdFlag   = "--upgrade.finish=manual"
	acceptFlag = "--upgrade.accept=0.10"
)

// patient are the flags of a cluster. With the default timeout, a busy machine could cause TIMEOUT.
func patient() []string { return []string{"--operation-timeout", "10s"} }

// startLastRelease starts a cluster of release 0.9 whose stores have format 16.
func startLastRelease(t *testing.T, size int, flags ...string) *harness.Ring {
	ring := harness.StartRing(t, size, harness.Options{Binary: harness.LastRelease(t), Flags: append(patient(), flags...)})
	for _, n := range ring.Nodes {
		n.AwaitLog(allOnLastRelease)
	}
	return ring
}

// stopAll stops the nodes that run.
func stopAll(nodes []*harness.Node) {
	for _, n := range nodes {
		if n.Running() {
			n.Stop()
		}
	}
}

// startWith starts stopped nodes together. An empty binary is this build.
func startWith(binary string, nodes ...*harness.Node) {
	for _, n := range nodes {
		n.SetBinary(binary)
	}
	harness.StartAll(nodes...)
}

// killAll signals all nodes before it waits for any, so that no node outlives another for long.
func killAll(nodes []*harness.Node) {
	for _, n := range nodes {
		n.Signal(os.Kill)
	}
	for _, n := range nodes {
		<-n.Exited()
	}
}

func awaitWhole(t *testing.T, ring *harness.Ring) {
	t.Helper()
	for _, n := range ring.Nodes {
		ring.AwaitWhole(t, n)
	}
}

// awaitHints waits until a node has delivered all its hints.
func awaitHints(t *testing.T, n *harness.Node) {
	t.Helper()
	harness.Eventually(t, harness.Patience, "the hints of "+n.Clients, func() error {
		hints, err := n.Metric("rondo_hint_bytes", "")
		if hints > 0 {
			return fmt.Errorf("%v bytes are left", hints)
		}
		return err
	})
}

// checkSwitch checks that all nodes have logged the end of the upgrade, or that none has.
func checkSwitch(t *testing.T, ring *harness.Ring, want bool) {
	t.Helper()
	for i, n := range ring.Nodes {
		if want {
			n.AwaitLog(allUpgraded)
		} else if n.Logged(allUpgraded) > 0 {
			t.Errorf("node %d has ended the upgrade without all members", i+1)
		}
	}
}

// awaitData checks the records through a node, as soon as that node has a majority.
func awaitData(t *testing.T, n *harness.Node, data *records) {
	t.Helper()
	c := connect(t, n, 0)
	harness.Eventually(t, harness.Patience, "the data at "+n.String(), func() error {
		err := data.verifyAll(t.Context(), c)
		if errors.Is(err, errWrong) {
			t.Fatal(err)
		}
		return err
	})
}

// wantReply expects a text in the reply to a command.
func wantReply(t *testing.T, n *harness.Node, text string, command ...string) {
	t.Helper()
	if got := harness.Dial(t, n.Forward).Do(command...); !strings.Contains(got, text) {
		t.Fatalf("%q = %q; want %q", command, got, text)
	}
}

// checkOutput runs a command of rondo at a node, and looks for a text in its output or its error.
func checkOutput(n *harness.Node, command, text string) error {
	out, err := n.Run(strings.Fields(command)...)
	return harness.Unless(strings.Contains(fmt.Sprint(string(out), err), text), "rondo %s does not say %q: %v\n%s", command, text, err, out)
}

// awaitOutput repeats checkOutput until it succeeds.
func awaitOutput(t *testing.T, n *harness.Node, command, text string) {
	t.Helper()
	harness.Eventually(t, harness.Patience, "the output of "+n.String(), func() error { return checkOutput(n, command, text) })
}

// mustRun runs a command of rondo at a node.
func mustRun(t *testing.T, n *harness.Node, args ...string) {
	t.Helper()
	if out, err := n.RunWithin(harness.Patience, args...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// runTool runs a command that names no node.
func runTool(t *testing.T, binary string, args ...string) error {
	out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
	return harness.Unless(err == nil, "%s %s: %v\n%s", binary, strings.Join(args, " "), err, out)
}

func thisBuild() string { return os.Getenv("RONDO_BIN") }

// wantRefusal expects a binary to exit on the directory of a stopped node with a message, and to change no file.
func wantRefusal(t *testing.T, n *harness.Node, binary, message string) {
	t.Helper()
	copied, before := t.TempDir(), n.Logged(message)
	harness.Must(t, os.CopyFS(copied, os.DirFS(n.Dir)))
	n.SetBinary(binary)
	if err := n.TryStart(); err == nil || n.Logged(message) == before {
		t.Fatalf("%s should exit with %q: %v", n, message, err)
	}
	harness.Must(t, runTool(t, "diff", "-r", "--exclude=LOCK", copied, n.Dir))
}
