//go:build blackbox

package crash

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
	"github.com/rondokv/rondo/test/testenv"
)

// TestAudit removes a row from the store of one of three nodes, and leaves its journal and its counts as they are. An audit repairs the row
// and corrects the counts. The full form first shows that a repair does not find the row, and ends with an unaudited node.
func TestAudit(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 3, harness.Options{Named: true, Flags: []string{
		"--partition.slots", "1024", "--repair.interval", "off", "--scrub.interval", "off", "--operation-timeout", "20s",
	}})
	node, keys := ring.Nodes[2], harness.Number(t, "KEYS", 100_000, 500)
	setAtAll(t, node, keys)
	awaitMetric(t, node, "rondo_audit_partitions_unaudited", 0)
	if !testing.Short() {
		harness.AwaitPurgeWindow(time.Now()) // a missing row counts as lost once it is below the mark
		admin(t, node, "repair", "--watch")
	}
	removeRow(t, ring, node, "row:1")
	if !testing.Short() {
		admin(t, node, "repair", "--watch")
	}

	began, cpu := time.Now(), ring.CPU()
	out, err := node.Run("admin", "audit", "--watch")
	t.Logf("the audit of %d keys took %v, and %v of CPU on all nodes:\n%s", keys, time.Since(began), ring.CPU()-cpu, out)
	for tries := 0; err != nil && strings.Contains(err.Error(), "audit is incomplete") && tries < 5; tries++ {
		out, err = node.Run("admin", "audit", "--watch") // an overloaded machine made a node seem down
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	awaitMetric(t, node, "rondo_audit_keys_repaired_total", 1)
	awaitMetric(t, node, "rondo_audit_wrong_counts_total", 1)
	testenv.FullOnly(t, "lost keys", func() {
		awaitMetric(t, node, "rondo_audit_keys_lost_total", 1)
		node.AwaitLog("the audit has restored a key")

		removeRow(t, ring, node, "row:2", "--accept-data-loss")
		awaitMetric(t, node, "rondo_audit_partitions_unaudited", 16)
		admin(t, node, "repair", "--watch")
		if left := metric(t, node, "rondo_audit_partitions_unaudited"); left != 0 {
			t.Errorf("%v partitions are unaudited after a repair", left)
		}
	})
	ring.Nodes[0].Kill()
	ring.Nodes[1].Kill()
	for _, key := range []string{"row:1", "row:2"} {
		if got := harness.Dial(t, node.Forward).Do("AT", "ONE", "GET", key); !strings.Contains(got, "value") {
			t.Errorf("the node by itself has %s = %q", key, got)
		}
	}
	if out, err := node.Run("admin", "audit", "--watch"); err == nil || !strings.Contains(err.Error(), "audit is incomplete") {
		t.Errorf("an audit without the other nodes: %v\n%s", err, out)
	}
}

func setAtAll(t *testing.T, node *harness.Node, keys int) {
	stress.Bulk{Count: keys, Command: func(i int) ([]string, string) {
		return []string{"AT", "ALL", "SET", fmt.Sprint("row:", i), strings.Repeat("value", 20)}, "+OK\r\n"
	}}.Run(t, node.Forward)
}

// removeRow stops a node, deletes a key's row from its store, and starts it with further flags.
func removeRow(t *testing.T, ring *harness.Ring, node *harness.Node, name string, flags ...string) {
	for _, n := range ring.Nodes {
		n.AwaitLog("all members run this release")
	}
	node.Stop()
	store, err := engine.Open(node.Dir, engine.Options{Durability: engine.Always})
	if err != nil {
		t.Fatal(err)
	}
	_, _, secret := store.Identity()
	key := object.AppendRowKey(nil, secret, object.Slot(harness.SlotOf(name)), object.KeyRef{Name: []byte(name)}, nil)
	if row, err := store.Get(nil, key); row == nil {
		t.Fatalf("the store has no row of %s: %v", name, err)
	}
	commit, err := store.Apply([]object.Write{{Key: key}})
	if err == nil {
		err = commit.Wait()
	}
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	node.StartWith(flags...)
	ring.AwaitAll()
}

// admin runs an admin command, and returns its last three lines.
func admin(t *testing.T, node *harness.Node, args ...string) string {
	t.Helper()
	out, err := node.Run(append([]string{"admin"}, args...)...)
	if err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, node.LogTail())
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return strings.Join(lines[max(0, len(lines)-3):], "\n")
}

func awaitMetric(t *testing.T, node *harness.Node, name string, want float64) {
	t.Helper()
	for end := time.Now().Add(scrubWithin); metric(t, node, name) != want; <-time.After(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s is %v, want %v\n%s", name, metric(t, node, name), want, node.LogTail())
		}
	}
}
