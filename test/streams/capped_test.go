//go:build blackbox && linux

package streams

import (
	"io/fs"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestCappedStream adds entries to a stream that keeps 1,000 of them, as fast as a standalone node takes them.
func TestCappedStream(t *testing.T) {
	node := harness.StartRondo(t, harness.Options{Flags: smallLogs()})
	run := addCapped(t, []*harness.Node{node}, time.Nanosecond)
	t.Run("disk", run.judgeDisk)
}

// TestCappedStreamInCluster does the same on three nodes, where each trimmed entry leaves a tombstone until a repair purges it.
func TestCappedStreamInCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("the first tombstones are purged after minutes: make streams")
	}
	ring := harness.StartRing(t, 3, harness.Options{Flags: append(smallLogs(), "--repair.interval", "30s")})
	run := addCapped(t, ring.Nodes, time.Second*portion/2000)
	if half, end := run[len(run)/2-1], run[len(run)-1]; end.purged < half.added {
		t.Errorf("a node has purged %d tombstones, but the first half of the run left %d", end.purged, half.added)
	}
	t.Run("disk", run.judgeDisk)
}

// smallLogs are flags with which the logs reach their full size early in a run. That size follows from the memory limit.
func smallLogs() []string { return []string{"--memory.limit", "128mb"} }

// tenth describes a tenth of a run. Sizes are the peaks of any node, in MB.
type tenth struct {
	disk
	beside int // all but the logs
	// Since the start: the entries that were added, and the least that a node has purged and has logged.
	added, purged, logged int
}

type tenths [10]tenth

// addCapped adds a portion of entries to a capped stream in each interval, for CAPPED_SECONDS.
func addCapped(t *testing.T, nodes []*harness.Node, interval time.Duration) *tenths {
	c := client{t, harness.Dial(t, nodes[0].Forward), nodes[0].CPU}
	s, run := newStream(c, "capped", shortEntries), new(tenths)
	length := time.Duration(harness.Number(t, "CAPPED_SECONDS", 900, 1)) * time.Second
	tick, start := time.NewTicker(interval), time.Now()
	defer tick.Stop()
	t.Logf("%9s %9s %9s %9s %9s", "added", "purged", "logs MB", "tables MB", "all MB")
	for i := range run {
		part := &run[i]
		for end := start.Add(length * time.Duration(i+1) / time.Duration(len(run))); time.Now().Before(end); {
			for range 10 {
				<-tick.C
				c.pipeline(portion, s.addCapped)
			}
			for _, n := range nodes {
				d := diskOf(n)
				part.logs, part.tables, part.all = max(part.logs, d.logs), max(part.tables, d.tables), max(part.all, d.all)
				part.beside = max(part.beside, d.all-d.logs)
			}
		}
		part.added, part.purged = s.last-shortEntries, least(t, nodes, "rondo_core_forgotten_total")
		part.logged = least(t, nodes, "rondo_store_wal_written_bytes_total") >> 20
		t.Logf("%9d %9d %9d %9d %9d", part.added, part.purged, part.logs, part.tables, part.all)
	}
	for _, n := range nodes { // only the primary knows where the tombstones end
		client{t, harness.Dial(t, n.Forward), n.CPU}.do(integer(shortEntries), "XLEN", s.key)
	}
	t.Logf("CPU of the first node: %v", nodes[0].CPU())
	return run
}

// least returns the least value that any node has of a metric.
func least(t *testing.T, nodes []*harness.Node, metric string) int {
	lowest := math.MaxInt
	for _, n := range nodes {
		value, err := n.Metric(metric, "")
		if err != nil {
			t.Fatal(err)
		}
		lowest = min(lowest, int(value))
	}
	return lowest
}

// judgeDisk fails if the logs far exceed their limit, or if the other files grow in the second half by a quarter of the first half's peak.
// Within their limit, the logs grow whenever a flush is slow.
func (run *tenths) judgeDisk(t *testing.T) {
	const filling = 35 // MB, the most that the logs keep
	first, second := run[:len(run)/2], run[len(run)/2:]
	if logged := first[len(first)-1].logged; logged < filling {
		if testing.Short() {
			t.Skipf("the first half wrote %d MB of logs, and needs %d MB: runs only without -short", logged, filling)
		}
		t.Fatalf("the first half wrote %d MB of logs, and needs %d MB: raise CAPPED_SECONDS", logged, filling)
	}
	early, late := peakOf(first), peakOf(second)
	if logs := max(early.logs, late.logs); logs > 2*filling {
		t.Errorf("the logs took %d MB, though a flush begins at %d MB", logs, filling)
	}
	if late.beside > early.beside+early.all/4 {
		t.Errorf("the files beside the logs grew from %d MB to %d MB in the second half", early.beside, late.beside)
	}
}

func peakOf(parts []tenth) (peak tenth) {
	for _, p := range parts {
		peak.logs, peak.all, peak.beside = max(peak.logs, p.logs), max(peak.all, p.all), max(peak.beside, p.beside)
	}
	return peak
}

// disk is the size of a data directory, in MB.
type disk struct{ logs, tables, all int }

func diskOf(n *harness.Node) disk {
	sizes := map[string]int64{}
	var all int64
	_ = filepath.WalkDir(n.Dir, func(path string, d fs.DirEntry, err error) error { // files come and go meanwhile
		if err != nil {
			return nil
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			sizes[filepath.Ext(path)] += info.Size()
			all += info.Size()
		}
		return nil
	})
	return disk{logs: int(sizes[".log"] >> 20), tables: int(sizes[".sst"] >> 20), all: int(all >> 20)}
}
