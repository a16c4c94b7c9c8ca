//go:build blackbox

package tiers

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestBackups shows that no backup depends on the tier, and that restores use the tier.
func TestBackups(t *testing.T) {
	if testing.Short() {
		t.Parallel()
	}
	server := startStorage(t)
	run := func(name string, story func(*testing.T, *storage)) {
		t.Run(name, func(t *testing.T) { story(t, server.another(t)) })
	}
	run("a standalone node after the loss of the tier", restoreStandalone)
	testenv.FullOnly(t, "further restores and faults", func() {
		run("a cluster after the loss of the tier", restoreCluster)
		run("a copy beside its original", restoreBesideOriginal)
		run("a backup larger than the disk", restoreToSmallDisk)
		run("an outage and damage", backUpThroughFaults)
	})
}

// saved returns a data set of so many MiB.
func saved(mebibytes int) dataset {
	return dataset{prefix: "saved", keys: 32 * mebibytes, valueBytes: 32 << 10}
}

// startSaved starts a node with a repository, and waits until a part of d is in the tier.
func startSaved(t *testing.T, s *storage, d dataset) (n *harness.Node, repository string) {
	repository = filepath.Join(t.TempDir(), "repository")
	n = harness.StartRondo(t, s.small("--backup.to", repository, "--transfer.rate", "off"))
	d.load(t, n.Forward)
	awaitRemote(t, n, d.bytes()/4)
	return n, repository
}

func runAdmin(t *testing.T, n *harness.Node, args ...string) {
	t.Helper()
	if out, err := n.Run(append([]string{"admin"}, args...)...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func refusesAdmin(t *testing.T, n *harness.Node, want string, args ...string) {
	t.Helper()
	out, err := n.Run(append([]string{"admin"}, args...)...)
	if err == nil || !strings.Contains(string(out)+err.Error(), want) {
		t.Fatalf("%q: %v; want an error with %q\n%s", args, err, want, out)
	}
	t.Logf("%s%v", out, err)
}

// startRestored runs rondo restore with the settings of a node, and starts that node.
func startRestored(t *testing.T, o harness.Options, args ...string) *harness.Node {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	cmd := exec.CommandContext(t.Context(), os.Getenv("RONDO_BIN"), slices.Concat([]string{"restore", "--dir", o.Dir}, args, o.Flags)...)
	cmd.Env = append([]string{"HOME=" + t.TempDir()}, o.Env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("rondo restore: %v\n%s", err, out)
	}
	return harness.StartRondo(t, o)
}

func restoreStandalone(t *testing.T, s *storage) {
	d := saved(12)
	n, repository := startSaved(t, s, d)
	runAdmin(t, n, "backup", "remote")
	runAdmin(t, n, "backup", "local", "--to", "local")
	n.Kill()
	s.wipe()
	d.check(t, startRestored(t, s.small(), "remote", "--from", repository).Forward)
	if testing.Short() {
		testenv.SkipPart(t, "further restores", "runs only without -short")
		return
	}
	d.check(t, startRestored(t, harness.Options{}, "remote", "--from", repository).Forward)
	d.check(t, startRestored(t, s.small(), filepath.Join(n.Dir, "backups", "local")).Forward)
	d.check(t, startRestored(t, harness.Options{}, filepath.Join(n.Dir, "backups", "local")).Forward)
}

func restoreCluster(t *testing.T, s *storage) {
	d := saved(12)
	o := s.small("--backup.to", filepath.Join(t.TempDir(), "repository"), "--partition.slots", "1024", "--operation-timeout", "20s")
	nodes := harness.StartRing(t, 3, o).Nodes
	d.load(t, nodes[0].Forward)
	for _, n := range nodes {
		awaitRemote(t, n, d.bytes()/4)
	}
	runAdmin(t, nodes[0], "backup", "monday")
	for _, n := range nodes {
		n.Kill()
	}
	s.wipe()
	nodes = harness.StartRing(t, 3, o).Nodes
	for range 2 { // the second restore replaces stores that have objects
		runAdmin(t, nodes[0], "ring", "wait", "--healthy")
		runAdmin(t, nodes[0], "restore", "monday", "--replace")
		s.awaitExact(nodes...)
		d.check(t, nodes[0].Forward)
		runAdmin(t, nodes[0], "scrub")
	}
}

func restoreBesideOriginal(t *testing.T, s *storage) {
	d := saved(12)
	original, repository := startSaved(t, s, d)
	runAdmin(t, original, "backup", "monday")
	older := original
	for range 2 { // first the original deletes its objects, and then a copy
		before := s.objects("tables")
		newer := startRestored(t, s.small(), "monday", "--from", repository)
		s.awaitExact(older, newer)
		d.check(t, older.Forward)
		runAdmin(t, older, "tier", "recall")
		s.awaitExact(newer)
		for key := range s.objects("tables") {
			if _, shared := before[key]; shared {
				t.Errorf("both nodes have used %s", key)
			}
		}
		d.check(t, newer.Forward)
		older = newer
	}
}

func restoreToSmallDisk(t *testing.T, s *storage) {
	d, disk := saved(120), t.TempDir()
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=96m", "tmpfs", disk).CombinedOutput(); err != nil {
		harness.Missing(t, "the right to mount a small disk: "+string(out))
	}
	t.Cleanup(func() { must(t, exec.Command("umount", disk).Run()) })
	original, repository := startSaved(t, s, d)
	runAdmin(t, original, "backup", "monday")
	original.Kill()
	s.wipe()
	o := s.small("--disk.reserve", "8mb")
	o.Dir = disk
	n := startRestored(t, o, "monday", "--from", repository)
	d.sample(t, n.Forward, 100, 8)
	refusesAdmin(t, n, "back up to a repository", "backup", "--to", "local")
	runAdmin(t, n, "restore", "monday", "--from", repository, "--replace")
	s.awaitExact(n)
	d.sample(t, n.Forward, 300, 8)
	runAdmin(t, n, "scrub")
}

func backUpThroughFaults(t *testing.T, s *storage) {
	n, repository := startSaved(t, s, saved(12))
	targets := []string{"local", repository}
	s.setDown(true)
	for _, to := range targets {
		refusesAdmin(t, n, "when the tier is back", "backup", "--to", to)
	}
	s.setDown(false)
	await(t, "the outage has ended", func() bool { return figure(t, n, "unreachable") == 0 })
	runAdmin(t, n, "backup", "first")
	s.setDown(true)
	runAdmin(t, n, "backup", "second") // it needs no object
	s.setDown(false)
	await(t, "the outage has ended", func() bool { return figure(t, n, "unreachable") == 0 })
	s.awaitExact(n) // the outages may have interrupted uploads
	targets[1] = filepath.Join(t.TempDir(), "empty")
	for _, fault := range []func(string){s.damage, s.remove} {
		for key := range s.objects("tables") {
			fault(key)
		}
		for _, to := range targets {
			refusesAdmin(t, n, "rondo admin scrub", "backup", "--to", to)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(n.Dir, "backups", "*", "rows")); len(left) > 0 {
		t.Errorf("failed backups have left %q", left)
	}
}
