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

// release is a commit that writes a store format.
type release struct {
	format int
	commit string
}

// lastRelease is the oldest release that can share a cluster with this build.
func lastRelease() release { return release{8, "010f5807"} }

// releaseOfLevel3 has today's protocol, but neither JSON documents nor Bloom filters.
func releaseOfLevel3() release { return release{10, "2aeb5f17"} }

// refusedRelease is the release before lastRelease.
func refusedRelease() release { return release{3, "c0c2524"} }

// binary returns the path of the release's build, which is kept in bin/releases for the next run.
func (r release) binary(t *testing.T) string {
	t.Helper()
	variable := fmt.Sprintf("UPGRADE_FORMAT%d", r.format)
	if path := os.Getenv(variable); path != "" {
		return path
	}
	const root = "../../.."
	kept, err := filepath.Abs(filepath.Join(root, "bin", "releases", "rondo-"+r.commit))
	must(t, err)
	_, err = os.Stat(kept)
	if err == nil {
		return kept
	}
	dir := t.TempDir()
	run := func(in string, argv ...string) {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Dir = in
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("cannot build %s (%s can name a binary): %v: %v\n%s", r.commit, variable, argv, err, out)
		}
	}
	run(root, "git", "archive", "--output", filepath.Join(dir, "source.tar"), r.commit)
	run(dir, "tar", "-xf", "source.tar")
	partial := fmt.Sprint(kept, ".", os.Getpid())                      // the next run must not find an interrupted build
	run(dir, "go", "build", "-trimpath", "-o", partial, "./cmd/rondo") // -trimpath lets releases share the build cache
	must(t, os.Rename(partial, kept))
	return kept
}

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("long: run make upgrade")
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

// eventually polls check until it returns nil.
func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
