//go:build blackbox && linux

package scale

import (
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// TestRates measures the CPU time of background work for each row, on three nodes that all hold all rows.
func TestRates(t *testing.T) {
	if testing.Short() {
		t.Skip("make rates runs it")
	}
	keys := harness.Number(t, "KEYS", 200_000, 0)
	c := startCluster(t, 3, harness.Number(t, "VALUE", 1000, 0),
		"--partition.slots", "1024", // so that rows cost more than partitions do, as on a large node
		"--memory.limit", "256mb", "--repair.interval", "off", "--transfer.rate", "off", "--scrub.rate", "off", "--hints.window", "1s")
	first, last := c.Nodes[0], c.Nodes[2]
	c.write(first, keys, 1)
	c.moveRowsToTables()
	rowBytes := c.Sum("rondo_maxmemory_data_bytes", first) / float64(keys)
	t.Logf("%d rows of %.0f bytes, %.0f bytes in tables", keys, rowBytes, c.Sum("rondo_store_table_bytes", first)/float64(keys))
	row := func(what string, rows int, cpu, took time.Duration) {
		t.Helper()
		each := cpu.Seconds() / float64(rows)
		t.Logf("%-28s %8.2f us a row %7.2f ms a MB, %5.2f s of CPU in %5.1f s, load %s", what, each*1e6, each/rowBytes*1e9, cpu.Seconds(), took.Seconds(), loadAverage())
	}
	// measure counts the CPU time of the present nodes, with the work that they put off.
	measure := func(what string, rows int, work func()) {
		t.Helper()
		nodes := c.Nodes
		before, began := c.CPU(nodes...), time.Now()
		work()
		took := time.Since(began)
		c.quiet()
		row(what, rows, c.CPU(nodes...)-before, took)
	}
	repair := func() { c.Admin("repair", "--watch") }

	measure("scrub", 3*keys, func() { c.Admin("scrub", "--watch") })
	measure("audit", 3*keys, func() { c.Admin("audit", "--watch") })
	harness.AwaitPurgeWindow(time.Now()) // so that the rows are old when they move, as on a large node
	measure("repair after the load", 3*keys, repair)
	measure("repair without changes", 3*keys, repair)

	// The first writes use up hints.window. So the paused node gets the second ones by repair only.
	differing := keys / 100
	last.Signal(syscall.SIGSTOP)
	c.write(first, differing, 2)
	<-time.After(2 * time.Second)
	c.write(first, differing, 3)
	measure("repair, for a differing row", differing, func() {
		last.Signal(syscall.SIGCONT)
		c.AwaitStable()
		repair()
	})
	t.Logf("%.0f rows were sent for %d that differed", c.Sum("rondo_core_moved_in_rows_total"), differing)
	c.check(last, "ONE", differing, 3)
	c.write(first, differing, 1)
	c.quiet()

	old, before := c.Nodes, c.CPU()
	added := c.Join(t, "added", c.Options)
	c.Add(added)
	c.AwaitStatus(old[0], "a plan", func(v *adminapi.Ring) bool { return len(v.Members) == len(c.Nodes) })
	began := time.Now()
	c.AwaitStable()
	took := time.Since(began)
	c.AwaitStatus(old[0], "the end of the move", func(v *adminapi.Ring) bool { return v.Cleared })
	c.quiet()
	moved := int(c.Sum("rondo_core_moved_in_rows_total", added))
	row("move, the new node", moved, c.CPU(added), took)
	row("move, sources and clearing", moved, c.CPU(old...)-before, time.Since(began))
	t.Logf("%d rows of %.0f bytes were moved", moved, c.Sum("rondo_core_moved_in_bytes_total", added)/float64(moved))
	c.check(added, "QUORUM", keys/10, 1)
}

// quiet waits until the nodes have done the work that they put off.
func (c *cluster) quiet() {
	c.t.Helper()
	const span, idle = time.Second, 20 * time.Millisecond
	c.Eventually("idle nodes", func() error {
		before := c.CPU()
		<-time.After(span)
		used := c.CPU() - before
		return harness.Unless(used <= idle*time.Duration(len(c.Nodes)), "they use %v a second", used)
	})
}
