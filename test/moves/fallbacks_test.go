//go:build blackbox

package moves

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// outage is a cluster with the nearest fallbacks, whose last node fails.
type outage struct {
	*harness.Ring
	t *testing.T
}

func (o outage) sum(metric string) int { return int(o.Sum("rondo_core_" + metric + "_total")) }

// repair returns how many partitions have purged.
func (o outage) repair() int {
	before := o.sum("repairs_complete")
	if out, err := o.Nodes[0].Run("admin", "repair", "--watch"); err != nil {
		o.t.Logf("%v: %s", err, out) // as expected while a node is down
	}
	return o.sum("repairs_complete") - before
}

// each runs a command with # replaced by each number below count. It repeats a command that fails.
func (o outage) each(n *harness.Node, count int, command, want string) {
	o.t.Helper()
	c := harness.Dial(o.t, n.Forward)
	for i := range count {
		text, got := strings.ReplaceAll(command, "#", strconv.Itoa(i)), ""
		o.Until(text+" succeeds", func() bool {
			got = c.Do(strings.Fields(text)...)
			return !strings.HasPrefix(got, "-")
		})
		if !strings.HasPrefix(got, want) {
			o.t.Fatalf("%s: %q, want %q", text, got, want)
		}
	}
}

// With one of 12 nodes down, the partitions purge of which it is no participant. The node is accepted on its return, and brings no deleted key
// back. An old copy of its directory is refused once its own partitions have purged too.
func TestPurgeWhileANodeIsDown(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for the end of a purge period, which takes up to 131 s")
	}
	const partitions, keys, replicas = 64, 1000, 3
	o := outage{harness.StartRing(t, 12, harness.Options{Flags: []string{"--partition.slots", "256", "--repair.interval", "off"}}), t}
	first, last := o.Nodes[0], o.Nodes[11]
	o.each(first, keys, "AT ALL SET deleted:# v", "+OK")
	o.each(first, keys, "AT ALL SET kept:# v", "+OK")
	advice, _ := first.Run("admin", "advise") // its exit status is its advice
	if !strings.Contains(string(advice), "--fallbacks") {
		t.Errorf("the nearest fallbacks are not recommended:\n%s", advice)
	}
	o.Admin("ring", "plan", "--fallbacks", "nearest")
	o.Admin("ring", "commit", "--watch")
	o.Until("all partitions have purged once", func() bool { return o.repair() == partitions })

	last.Kill()
	old := t.TempDir()
	if err := os.CopyFS(old, os.DirFS(last.Dir)); err != nil {
		t.Fatal(err)
	}
	o.each(first, keys, "DEL deleted:#", ":")
	deleted := time.Now().Add(5 * time.Second) // clocks may be ahead, and all nodes must see the failure
	harness.AwaitPurgeWindow(deleted)
	purged := o.repair()
	if purged < partitions/4 || purged > partitions*3/4 {
		t.Fatalf("%d of %d partitions have purged, want about half", purged, partitions)
	}
	o.Until("their tombstones are purged", func() bool { return o.sum("forgotten") >= keys*replicas*purged/partitions*3/4 })
	t.Logf("with one node down, %d of %d partitions purged %d of %d tombstones", purged, partitions, o.sum("forgotten"), keys*replicas)

	last.Start()
	o.AwaitWhole(t, last)
	o.each(last, keys, "AT ALL EXISTS deleted:#", ":0")
	o.Until("all partitions purge", func() bool { return o.repair() == partitions })
	o.Until("all tombstones are purged", func() bool { return o.sum("forgotten") >= keys*replicas })

	last.Stop()
	present := last.Dir
	last.Dir = old
	if err := last.TryStart(); err == nil || !strings.Contains(last.LogTail(), "is an old copy") {
		t.Fatalf("the old copy starts: %v\n%s", err, last.LogTail())
	}
	last.Dir = present
	last.Start()
	o.each(last, keys, "AT ALL EXISTS deleted:#", ":0")
	o.each(last, keys, "AT ALL EXISTS kept:#", ":1")
}
