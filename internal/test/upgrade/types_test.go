//go:build blackbox

package upgrade

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
)

// creators returns each command that can make the first JSON document or Bloom filter, without its key.
func creators(t *testing.T) [][]any {
	ctx, c := t.Context(), connect(t, harness.StartRondo(t, harness.Options{}), 0)
	must(t, c.JSONSet(ctx, "document", "$", "{}").Err())
	must(t, c.BFAdd(ctx, "filter", "x").Err())
	chunk, err := c.BFScanDump(ctx, "filter", 0).Result()
	must(t, err)
	return [][]any{
		{"JSON.SET", "$", "{}"}, {"JSON.MSET", "$", "{}"}, {"JSON.MERGE", "$", "{}"},
		{"BF.ADD", "x"}, {"BF.MADD", "x"}, {"BF.INSERT", "ITEMS", "x"}, {"BF.RESERVE", 0.01, 100}, {"BF.LOADCHUNK", chunk.Iter, chunk.Data},
		{"RESTORE", 0, c.Dump(ctx, "document").Val()}, {"RESTORE-ASKING", 0, c.Dump(ctx, "filter").Val()},
	}
}

// create runs each command on new keys: by itself, in a transaction, and in a script. The keys have various primaries.
func create(t *testing.T, n *harness.Node, commands [][]any, check func(way string, err error)) {
	ctx, c := t.Context(), connect(t, n, 0)
	for i, command := range commands {
		on := func(way string) []any {
			return slices.Insert(slices.Clone(command), 1, any(fmt.Sprint(way, n.Forward, ":", i)))
		}
		check("plain", c.Do(ctx, on("plain")...).Err())
		_, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Do(ctx, on("MULTI")...).Err() })
		check("MULTI", err)
		args := on("script")
		check("script", c.Eval(ctx, "return redis.call(unpack(ARGV))", []string{fmt.Sprint(args[1])}, args...).Err())
	}
}

func TestNewTypesWaitForTheUpgrade(t *testing.T) {
	skipIfShort(t)
	commands := creators(t)
	for _, r := range []release{lastRelease(), releaseOfLevel3()} {
		t.Run(r.commit, func(t *testing.T) {
			old := r.binary(t)
			ring := harness.StartRing(t, 3, harness.Options{Binary: old})
			for i, n := range ring.Nodes {
				if i > 0 {
					checkTypesAreRefused(t, ring.Nodes, i, commands)
				}
				n.Stop()
				if i == 2 { // the older member may come back
					checkTypesAreRefused(t, ring.Nodes[:1], 1, commands)
				}
				n.Upgrade()
				for _, each := range ring.Nodes {
					ring.AwaitWhole(t, each)
				}
			}
			checkSwitch(t, ring, true)
			for _, n := range ring.Nodes {
				create(t, n, commands, func(_ string, err error) { must(t, err) })
			}
			checkOlderBuildRefuses(t, ring.Nodes[2], old)

			// The third member is down, so neither a restarted node nor a new node has a handshake with it.
			ring.Nodes[0].Stop()
			ring.Nodes[0].Start()
			for _, n := range []*harness.Node{ring.Nodes[0], ring.Join(t, "new", harness.Options{Flags: []string{"--replace", ring.Nodes[2].Clients}})} {
				c := connect(t, n, 0)
				eventually(t, "a write of a document", func() error { return c.JSONSet(t.Context(), "document", "$", "{}").Err() })
			}
		})
	}
}

// checkTypesAreRefused tries all commands at all nodes. The first nodes are upgraded.
func checkTypesAreRefused(t *testing.T, nodes []*harness.Node, upgraded int, commands [][]any) {
	for i, n := range nodes {
		create(t, n, commands, func(way string, err error) {
			explains := i < upgraded && way != "script" // a script may run on an older node, which has its own errors
			if err == nil || explains && !strings.Contains(err.Error(), "until all nodes of the cluster are upgraded") {
				t.Fatalf("node %d, with %d upgraded, %s: %v", i+1, upgraded, way, err)
			}
		})
	}
	keys, err := connect(t, nodes[0], 0).Keys(t.Context(), "*").Result()
	if err != nil || len(keys) > 0 {
		t.Fatalf("the refused commands have left %q: %v", keys, err)
	}
}

// checkOlderBuildRefuses gives a node's backup and its data directory to an older build. It leaves the node stopped.
func checkOlderBuildRefuses(t *testing.T, n *harness.Node, old string) {
	_, err := n.Run("admin", "backup", "monday")
	must(t, err)
	backup, dir := filepath.Join(n.Dir, "backups", "monday"), filepath.Join(t.TempDir(), "data")
	out, err := exec.CommandContext(t.Context(), old, "restore", backup, "--dir", dir).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "newer version of rondo") {
		t.Fatalf("the restore by the older build: %v\n%s", err, out)
	}
	n.Stop()
	n.SetBinary(old)
	if err := n.TryStart(); err == nil {
		t.Fatal("the older build has opened an upgraded data directory")
	}
	awaitLog(t, n, "has format 11")
}
