//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// lastCommit is release 0.5, the oldest release that can share a cluster with this build.
const lastCommit = "f3f76b0d"

// lastRelease returns the path of the build of lastCommit, which is kept in bin/releases for the next run.
func lastRelease(t *testing.T) string {
	t.Helper()
	const variable = "UPGRADE_FROM"
	if path := os.Getenv(variable); path != "" {
		return path
	}
	const root = "../../.."
	kept, err := filepath.Abs(filepath.Join(root, "bin", "releases", "rondo-"+lastCommit))
	harness.Must(t, err)
	_, err = os.Stat(kept)
	if err == nil {
		return kept
	}
	dir := t.TempDir()
	run := func(in string, argv ...string) {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Dir = in
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("cannot build %s (%s can name a binary): %v: %v\n%s", lastCommit, variable, argv, err, out)
		}
	}
	run(root, "git", "archive", "--output", filepath.Join(dir, "source.tar"), lastCommit)
	run(dir, "tar", "-xf", "source.tar")
	partial := fmt.Sprint(kept, ".", os.Getpid())                      // the next run must not find an interrupted build
	run(dir, "go", "build", "-trimpath", "-o", partial, "./cmd/rondo") // with -trimpath, the build cache ignores the directory
	harness.Must(t, os.Rename(partial, kept))
	return kept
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

// The ends of the lines that a node logs when all members run 0.5, and when all members run this build.
const (
	allOnLastRelease = "feature_level=5"
	allUpgraded      = "feature_level=6"
)

// patient are the flags of a cluster. With the default timeout, a busy machine could cause TIMEOUT.
func patient() []string { return []string{"--operation-timeout", "10s"} }

// startLastRelease starts a cluster of release 0.5 that is ready for a rolling upgrade.
func startLastRelease(t *testing.T, size int) *harness.Ring {
	ring := harness.StartRing(t, size, harness.Options{Binary: lastRelease(t), Flags: patient()})
	for _, n := range ring.Nodes {
		n.AwaitLog(allOnLastRelease)
	}
	return ring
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
