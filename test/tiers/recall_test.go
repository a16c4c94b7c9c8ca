//go:build blackbox

package tiers

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// wantAdmin runs an admin command. Its output, with the error if it fails, must contain want.
func wantAdmin(t *testing.T, n *harness.Node, command string, succeeds bool, want string) {
	t.Helper()
	out, err := n.Run(strings.Fields("admin " + command)...)
	text := fmt.Sprintf("rondo admin %s\n%serror: %v", command, out, err)
	if (err == nil) != succeeds || !strings.Contains(text, want) {
		t.Fatalf("%s\nwant success %t, and %q", text, succeeds, want)
	}
	t.Log(text)
}

// TestRecall gives a tier to a cluster that has data, and takes the tier away again. The short form has one node.
func TestRecall(t *testing.T) {
	t.Parallel()
	s, data := startStorage(t), dataset{prefix: "cold", keys: harness.Number(t, "RECALL_KEYS", 5000, 1200), valueBytes: 8 << 10}
	size := 3
	if testing.Short() {
		size = 1
	}
	ring := harness.StartRing(t, size, harness.Options{Named: true, Env: s.env(), Flags: []string{"--memory.limit", "128mb", "--operation-timeout", "30s"}})
	first, last, tiered := ring.Nodes[0], ring.Nodes[size-1], s.options("1mb").Flags
	data.load(t, first.Forward)
	wantNoTier(t, first)
	for _, n := range ring.Nodes {
		n.Stop()
		n.StartWith(tiered...)
	}
	for _, n := range ring.Nodes {
		awaitRemote(t, n, data.bytes()/4)
	}

	last.Stop()
	if err := last.TryStart(); err == nil || !strings.Contains(last.LogTail(), "rondo admin tier recall") {
		t.Fatalf("a start without the tier: %v\n%s", err, last.LogTail())
	}
	if last != first {
		wantAdmin(t, first, "tier resume", false, "rondo3 does not answer")
		wantAdmin(t, first, "tier recall rondo3", false, "rondo3 does not answer")
	}
	last.StartWith(tiered...)
	ring.AwaitWhole(t, first)
	ring.AwaitWhole(t, last)
	wantAdmin(t, first, "advise --min-nodes 4", false, "REMOTE") // the advice to add nodes is an exit status
	wantAdmin(t, first, "tier recall nobody", false, "no member of the ring is named")
	if last != first {
		recallWithFaults(t, s, ring)
	}

	for range 2 {
		wantAdmin(t, first, "tier recall", true, fmt.Sprintf("All data of %d node", size))
	}
	if tables, owners := s.objects("tables"), s.objects("owners"); len(tables)+len(owners) > 0 {
		t.Errorf("left in the tier: %v %v", tables, owners)
	}
	for _, n := range ring.Nodes {
		n.Stop()
	}
	for _, n := range ring.Nodes {
		n.Start()
	}
	ring.AwaitWhole(t, first)
	data.check(t, first.Forward)
	wantNoTier(t, first)
}

// recallWithFaults recalls a single node: with a small disk, in an outage, and across a crash. Then it resumes tiering.
func recallWithFaults(t *testing.T, s *storage, ring *harness.Ring) {
	first, second, tiered := ring.Nodes[0], ring.Nodes[1], s.options("1mb").Flags
	restart := func(flags ...string) {
		second.Stop() // after three crashes the node would count as flapping
		second.StartWith(append(flags, tiered...)...)
	}
	wantAdmin(t, first, "tier --wide", true, "tiering")
	restart("--disk.reserve", "1024gb")
	free, err := second.Metric("rondo_store_disk_free_bytes", "")
	must(t, err)
	if free < 1<<40 { // no reserve can fill a larger disk
		wantAdmin(t, second, "tier recall rondo2", false, "rondo2 refused the command: the recall needs")
	}
	restart()
	ring.AwaitWhole(t, first)

	s.setDown(true)
	wantAdmin(t, first, "tier recall rondo2", false, "rondo2 cannot reach its tier")
	wantAdmin(t, first, "ring status", true, "cannot reach the storage tier")
	if page, err := first.Page("/admin/tier"); err != nil || !strings.Contains(string(page), "give --password") {
		t.Errorf("the cause is not hidden from a visitor: %s, %v", page, err)
	}
	second.Kill()
	second.StartWith(tiered...)
	s.setDown(false)
	await(t, "the recall has continued by itself", func() bool { return figure(t, second, "released") == 1 })
	if figure(t, first, "recalling") != 0 {
		t.Error("the recall of one node has spread to the asked node")
	}
	ring.AwaitWhole(t, first)
	wantAdmin(t, first, "tier resume", true, "tiering")
	awaitRemote(t, second, 1)
	if info := harness.Dial(t, second.Forward).Do("INFO", "everything"); !strings.Contains(info, "\ntier_recalling:0") {
		t.Errorf("INFO lacks the tier:\n%s", info)
	}
}

// wantNoTier checks that a cluster without a tier shows nothing about tiers.
func wantNoTier(t *testing.T, n *harness.Node) {
	t.Helper()
	wantAdmin(t, n, "tier recall", true, "tiered storage is off")
	for path, word := range map[string]string{"/metrics": "rondo_tier_", "/admin/stats": `"tier"`, "/admin/ring": `"tier"`, "/admin/advise": `"tier"`} {
		if page, err := n.Page(path); err != nil || strings.Contains(string(page), word) {
			t.Errorf("%s has %s, or failed: %v", path, word, err)
		}
	}
}
