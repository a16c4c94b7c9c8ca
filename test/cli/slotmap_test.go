//go:build blackbox

package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// replicaReader reads a key with a library.
type replicaReader func(ctx context.Context, key string) (string, error)

// replicaReaders returns libraries that read from replicas, by their client names. Neither reloads its map on a timer during a test.
func replicaReaders(t *testing.T, seed string) map[string]replicaReader {
	g := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{seed}, ClientName: "go-redis", ReadOnly: true, ClusterStateReloadInterval: time.Hour})
	t.Cleanup(func() { _ = g.Close() })
	r, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{seed}, ClientName: "rueidis", SendToReplicas: func(c rueidis.Completed) bool { return c.IsReadOnly() },
	})
	harness.Must(t, err)
	t.Cleanup(r.Close)
	return map[string]replicaReader{
		"go-redis": func(ctx context.Context, key string) (string, error) { return g.Get(ctx, key).Result() },
		"rueidis": func(ctx context.Context, key string) (string, error) {
			return r.Do(ctx, r.B().Get().Key(key).Build()).ToString()
		},
	}
}

const replicaPartitionSlots = 1024

// replicaKeys returns one key of each partition.
func replicaKeys() (keys []string) {
	for i := 0; len(keys) < harness.Slots/replicaPartitionSlots; i++ {
		if key := strconv.Itoa(i); harness.SlotOf(key)/replicaPartitionSlots == len(keys) {
			keys = append(keys, key)
		}
	}
	return keys
}

// readAll continues after an error, as an application with many keys does.
func (read replicaReader) readAll(t *testing.T) (failure error) {
	for _, key := range replicaKeys() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		got, err := read(ctx, key)
		cancel()
		if got != "value" {
			failure = fmt.Errorf("key %s is %q: %w", key, got, err)
		}
	}
	return failure
}

// hasReadAtReplica reports whether a client has a connection for reads to the node's replica port.
func hasReadAtReplica(n *harness.Node, c *harness.Conn, name string) bool {
	return slices.ContainsFunc(strings.Split(c.Do("CLIENT", "LIST"), "\n"), func(line string) bool {
		fields := strings.Fields(line)
		return slices.Contains(fields, "name="+name) && slices.Contains(fields, "cmd=get") && !slices.Contains(fields, "laddr="+n.Clients)
	})
}

func TestLibrariesReadFromReplicas(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 4, harness.Options{Flags: []string{
		"--cluster.list-replicas", "--cluster.replica-listen", "127.0.0.1:0", "--partition.slots", strconv.Itoa(replicaPartitionSlots),
	}})
	ring.Patience = time.Minute
	writer := harness.Dial(t, ring.Nodes[0].Forward)
	for _, key := range replicaKeys() {
		wantInReply(t, writer, "+OK", "SET", key, "value")
	}
	readers := replicaReaders(t, ring.Nodes[0].Clients)
	awaitReads := func(when string) {
		for _, n := range ring.Running() {
			c := harness.Dial(t, n.Forward)
			for name, read := range readers {
				ring.Eventually(name+" reads from replicas "+when, func() error {
					err := read.readAll(t)
					return harness.Unless(err == nil && hasReadAtReplica(n, c, name), "at %s: %v", n, err)
				})
			}
		}
		t.Log("all replica ports serve", when)
	}
	awaitReads("at first")
	ring.Nodes[3].Kill()
	awaitReads("after a death")
	if testing.Short() {
		testenv.SkipPart(t, "a return and a join", "runs only without -short")
		return
	}
	ring.Revive()
	awaitReads("after a return")
	ring.Grow("rondo5")
	awaitReads("after a join")
	if n := ring.Nodes[0].Logged("another value of a setting"); n > 0 {
		t.Errorf("%d warnings although all nodes have the same settings", n)
	}
	ring.Nodes[0].Stop()
	ring.Nodes[0].Options.Flags = slices.Concat(ring.Nodes[0].Options.Flags, []string{"--cluster.list-replicas=false", "--cluster.replica-listen="})
	ring.Nodes[0].Start()
	awaitWarning(ring.Nodes, "cluster.list-replicas")
}

// awaitWarning waits until all nodes have logged that a member has another value of a setting.
func awaitWarning(nodes []*harness.Node, setting string) {
	for _, n := range nodes {
		n.AwaitLog("setting=" + setting)
	}
}

func TestToolsWithoutClusterCommands(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 2, harness.Options{Flags: []string{"--partition.slots", "1024"}})
	first, second, file := "redis://"+ring.Nodes[0].Clients, "redis://"+ring.Nodes[1].Clients, filepath.Join(t.TempDir(), "dump.rdb")
	wantAdvice := func(want bool) {
		code, _, errs := command(t, nil, "import", file, "--to", first, "--flush")
		if code != 0 || strings.Contains(errs, "cluster.commands") != want {
			t.Errorf("import: status %d, want advice: %t\n%s", code, want, errs)
		}
	}
	wantInReply(t, harness.Dial(t, ring.Nodes[0].Forward), "+OK", "MSET", "a", "1", "b", "2")
	if code, _, errs := command(t, nil, "export", "--from", first, file); code != 0 {
		t.Fatal(errs)
	}
	wantAdvice(true)
	for _, n := range ring.Nodes {
		n.Stop()
		n.StartWith("--cluster.commands=false")
		awaitWarning(ring.Nodes, "cluster.commands")
	}
	ring.AwaitStable()
	wantAdvice(false)
	_, _, errs := command(t, nil, "import", first, "--to", second, "--flush", "--state", t.TempDir())
	if !strings.Contains(errs, "the same Rondo") {
		t.Errorf("an import of a cluster into itself: %s", errs)
	}
	wantInReply(t, harness.Dial(t, ring.Nodes[1].Clients), ":2", "DBSIZE")
}
