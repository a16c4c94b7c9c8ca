//go:build blackbox

package backups

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func TestArchiveOfTransfers(t *testing.T) {
	t.Parallel()
	a := newArchived(t).launch(3, forKills())
	ts, writes := a.startTellers(), harness.Number(t, "ARCHIVE_WRITES", 1000, 50)
	from := a.beginRange("base")
	ts.work(writes)
	a.nodes[1].Kill()
	killed := instant()
	ts.work(writes)
	a.ring.Revive()
	ts.work(writes)
	a.ring.Grow("fourth")
	ts.work(writes)
	ts.flush()
	to := ts.work(writes)
	ts.work(20)
	ts.stop()
	whole := a.awaitRange(from, to)
	_, flushes := a.listed()
	if len(flushes) == 0 || !ts.flushed.has(flushes[0]) {
		t.Fatalf("the listed flushes are %v; want one in %v", flushes, ts.flushed)
	}

	times := ts.randomTimes(harness.Number(t, "ARCHIVE_TIMES", 20, 2), timeRange{from, to})
	targets := []*site{ts.checkTimes(append(times, whole.From, killed, whole.To)...)}
	if !testing.Short() {
		targets = append(targets, a.cluster(3, harness.Options{}), a.cluster(2, harness.Options{Flags: []string{"--replicas", "1"}}))
		for i, at := range times {
			a.restoreAll(targets[i%3], at)
			ts.check(targets[i%3], at)
		}
		targets = []*site{a.site, a.site} // the second restore meets the result of the first
	}
	for _, target := range targets {
		a.restoreAll(target, flushes[0])
		ts.check(target, flushes[0])
	}
}

// The lost node never vouches again, so the range has a gap if a joining or leaving node is silent for a moment.
func TestArchiveAcrossRingChanges(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t)
	a.keyFlags = encryptionFlags(t)
	ts := a.launch(3, forKills()).startTellers()
	from := a.beginRange("base")
	a.awaitRange(from, ts.work(300))
	ts.work(300)
	gone := a.nodes[2]
	gone.Kill()
	lost := instant()
	a.awaitRange(from, ts.work(100))
	t.Logf("the range has passed the loss of a node after %v", time.Since(lost))

	joiners := []*harness.Node{a.ring.Join(t, "fourth", a.ring.Options), a.ring.Join(t, "fifth", a.ring.Options)}
	ts.work(300)
	a.ring.Remove(gone)
	a.ring.Admin("node", "remove", gone.Clients)
	for _, n := range joiners {
		n.Await()
		a.ring.Add(n)
	}
	a.ring.AwaitStable()
	a.ring.Leave(a.nodes[1])
	left := ts.work(100)
	joiners[0].Kill() // so the range needs all other nodes
	to := ts.work(100)
	ts.stop()
	a.awaitRange(from, to)
	target := ts.checkTimes(append(ts.randomTimes(8, timeRange{from, to}), lost, left)...)
	a.restoreAll(target, to)
	ts.check(target, to)
}

func TestArchiveOfStandaloneNodeThatGrows(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t)
	a.ring = harness.StartRing(t, 1, harness.Options{Flags: []string{"--backup.to", a.location, "--partition.slots", "1024"}})
	a.nodes = a.ring.Nodes
	a.do("+OK", "CONFIG", "SET", "backup.continuous", "yes")
	ts, from := a.startTellers(), a.beginRange("base")
	a.ring.Grow("second")
	a.ring.Grow("third")
	to := ts.work(100)
	a.nodes[0].Kill()
	a.awaitRange(from, to)
	ts.checkTimes(append(ts.randomTimes(6, timeRange{from, to}), to)...)
}

func TestArchiveAcrossCorrectedClock(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	binary, err := harness.Build(t.TempDir(), "-tags", "clockoffset")
	harness.Must(t, err)
	eachSize(t, func(t *testing.T, size int) {
		file := filepath.Join(t.TempDir(), "offset")
		a := newArchived(t).launch(size, harness.Options{Binary: binary, Env: []string{"CLOCK_OFFSET_FILE=" + file}})
		ts := a.startTellers()
		from, before := a.beginRange("base"), ts.work(100)
		ts.work(100)
		harness.Must(t, os.WriteFile(file, []byte("1h"), 0o600))
		a.awaitRange(from, ts.work(100).Add(time.Hour))
		harness.Must(t, os.WriteFile(file, []byte("0s"), 0o600))
		a.await("the corrected clock has a range of its own", func() bool {
			ts.work(100)
			ranges, _ := a.listed()
			return len(ranges) > 1
		})
		after := ts.work(300)
		a.await("that range grows", func() bool {
			ts.work(100)
			ranges, _ := a.listed()
			return slices.ContainsFunc(ranges, func(r timeRange) bool { return r.From.After(before) && r.has(after) })
		})
		target := ts.checkTimes(before, after)
		a.restoreAll(target, after)
		ts.check(target, after)
		target.do("+OK", "SET", "account:0", "later")
		target.do("later", "GET", "account:0")
	})
}

func eachSize(t *testing.T, test func(t *testing.T, size int)) {
	t.Run("standalone", func(t *testing.T) { t.Parallel(); test(t, 1) })
	t.Run("cluster", func(t *testing.T) { fullOnly(t); t.Parallel(); test(t, 3) })
}

func TestArchiveTurnedOffAndOn(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	eachSize(t, func(t *testing.T, size int) {
		a := newArchived(t).launch(size, forKills())
		ts := a.startTellers()
		from := a.beginRange("first")
		ts.work(100)
		for _, n := range a.nodes {
			n.Kill()
		}
		harness.StartAll(a.nodes...)
		early := ts.work(300)
		a.awaitRange(from, early)
		a.do("+OK", "CONFIG", "SET", "backup.continuous", "no")
		ts.work(500)
		off := ts.work(100)
		a.do("+OK", "CONFIG", "SET", "backup.continuous", "yes")
		baseless := instant() // the automatic backup needs some seconds
		ts.work(100)
		from, late := a.beginRange("second"), ts.work(100)
		a.awaitRange(from, late)
		target := ts.checkTimes(early, from, late)
		a.refuses(target, off, outsideRanges)
		a.refuses(target, baseless, outsideRanges)
	})
}

func TestArchiveIsPruned(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(3, harness.Options{})
	ts := a.startTellers()
	first := a.beginOnlyRange("first")
	for time.Since(first) < 80*time.Second { // a replay begins a minute before its backup
		ts.work(100)
	}
	from, before := a.beginRange("second"), ts.work(100)
	oldest := a.segments("*")[0]
	a.repository("prune", "--keep", "1").expect(0, "Deleted 1 backup")
	if slices.Contains(a.segments("*"), oldest) {
		t.Errorf("the prune has kept %s", oldest)
	}
	after := ts.work(300)
	a.awaitRange(from, after)
	a.refuses(ts.checkTimes(from, before, after), first, outsideRanges)
	a.repository("verify").expect(0, "Nothing is damaged")
}

// outsideRanges is in the refusal of a time that no range has.
const outsideRanges = "restorable"

// segments returns the files of the nodes whose ids match a pattern, in the order of each node's uploads.
func (a *archived) segments(node string) []string {
	files, err := filepath.Glob(filepath.Join(a.location, "segments", "*", node, "*"))
	harness.Must(a, err)
	return files
}

func TestArchiveRefusals(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(3, harness.Options{})
	from := a.beginOnlyRange("base")
	ts, gone := a.startTellers(), a.nodes[2]
	ring, err := gone.Status()
	harness.Must(t, err)
	var id string
	for _, m := range ring.Members {
		if m.Client == gone.Clients {
			id = m.ID
		}
	}
	a.await("the node has segments", func() bool { return len(a.segments(id)) >= 2 })
	reports, _ := filepath.Glob(filepath.Join(a.location, "reports", "*", id+"-*.json")) // the newest sorts first
	stale, err := os.ReadFile(reports[0])
	harness.Must(t, err)
	ts.work(100)
	ts.stop()
	a.awaitRange(from, instant())
	gone.Kill()
	reports, _ = filepath.Glob(filepath.Join(a.location, "reports", "*", id+"*.json"))
	for _, other := range reports[1:] {
		harness.Must(t, os.Remove(other))
	}
	harness.Must(t, os.WriteFile(reports[0], stale, 0o600)) // so only its peers know of its last segment
	to := instant()
	whole, target, files := a.awaitRange(from, to), ts.checkTimes(to), a.segments(id)

	a.refuses(target, whole.From.Add(-time.Millisecond), outsideRanges)
	a.refuses(target, to.Add(time.Hour), outsideRanges)
	for _, file := range []string{files[0], files[1], files[len(files)-1]} {
		content, err := os.ReadFile(file)
		harness.Must(t, err)
		a.flipByte(file[len(a.location):])
		a.refuses(target, to, "damaged", id)
		harness.Must(t, os.Truncate(file, 0))
		a.refuses(target, to, "damaged", id)
		harness.Must(t, os.Remove(file))
		a.refuses(target, to, "missing", id)
		harness.Must(t, os.WriteFile(file, content, 0o600))
	}
	a.restoreAll(target, to)
	ts.check(target, to)
}
