//go:build blackbox

package backups

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// listedBackup is a backup in the JSON of rondo backup list.
type listedBackup struct {
	Name, ID, Ring, State string
	Began                 time.Time
	Missing               []struct{}
}

func (b listedBackup) automatic() bool { return strings.HasPrefix(b.Name, "auto-") }

func (a *archived) backups() []listedBackup {
	a.Helper()
	type listing struct{ Backups []listedBackup }
	return decode[listing](a.T, a.repository("list", "--json").expect(0).out.Bytes()).Backups
}

// awaitBackups waits until the listed backups pass a test. The repository need not exist yet.
func (a *archived) awaitBackups(goal string, wanted func([]listedBackup) bool) (all []listedBackup) {
	a.Helper()
	harness.Eventually(a, 2*time.Minute, goal, func() error {
		<-time.After(time.Second) // each look starts a process
		c := a.repository("list", "--json")
		if <-c.ended; !c.ProcessState.Success() {
			return harness.Unless(false, "%s", &c.err)
		}
		all = decode[struct{ Backups []listedBackup }](a.T, c.out.Bytes()).Backups
		return harness.Unless(wanted(all), "the backups are %+v", all)
	})
	return all
}

// awaitAutomatic returns the first finished automatic backup that began after a time.
func (a *archived) awaitAutomatic(after time.Time) listedBackup {
	a.Helper()
	wanted := func(b listedBackup) bool { return b.automatic() && b.State == "finished" && b.Began.After(after) }
	all := a.awaitBackups("an automatic backup", func(all []listedBackup) bool { return slices.ContainsFunc(all, wanted) })
	return all[slices.IndexFunc(all, wanted)]
}

// beginOnlyRange is beginRange for a test that needs the first range to begin at its own backup.
func (a *archived) beginOnlyRange(name string) time.Time {
	a.Helper()
	from := a.beginRange(name)
	for _, b := range a.backups() {
		if b.automatic() {
			a.repository("prune", b.Name+"@"+b.ID).expect(0)
		}
	}
	return from
}

func (a *archived) awaitStatus(text string) {
	a.Helper()
	harness.Eventually(a, 2*time.Minute, "the status has "+text, func() error {
		<-time.After(500 * time.Millisecond)
		out, _ := a.nodes[0].Run("status")
		if strings.Contains(string(out), a.location) {
			a.Fatalf("the status reveals the repository: %s", out)
		}
		return harness.Unless(strings.Contains(strings.Join(strings.Fields(string(out)), " "), text), "%s", out)
	})
}

func TestStatusWarnsUntilATimeIsRestorable(t *testing.T) {
	t.Parallel()
	a := newArchived(t).launch(1, harness.Options{})
	a.await("a time is restorable", func() bool {
		out, _ := a.nodes[0].Run("status")
		age, err := a.nodes[0].Metric("rondo_outbox_restorable_age_seconds", "archive")
		harness.Must(t, err)
		if age < 0 && !strings.Contains(strings.Join(strings.Fields(string(out)), " "), "new writes cannot be restored") {
			t.Fatalf("the status has no warning: %s", out)
		}
		return age >= 0
	})
}

func TestScheduleAndKeep(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(1, harness.Options{})
	a.do("+OK", "SET", "k", "v")
	first := a.awaitAutomatic(time.Time{})
	a.do("+OK", "CONFIG", "SET", "backup.schedule", "10s")
	last := a.awaitAutomatic(first.Began.Add(20 * time.Second))
	if all := a.backups(); all[0].ID != first.ID {
		t.Fatalf("a backup is deleted without backup.keep: %+v", all)
	}
	a.do("+OK", "CONFIG", "SET", "backup.keep", "10s")
	a.awaitBackups("the first backup expires", func(all []listedBackup) bool { return all[0].ID != first.ID })

	at := instant()
	a.do("+OK", "CONFIG", "SET", "backup.keep", "1h")
	a.awaitRange(at, at)
	a.restoreAll(a.site, at)
	a.do("1h", "CONFIG", "GET", "backup.keep")
	former := a.segments("*")
	for _, file := range former { // a prune spares recent segments
		harness.Must(t, os.Chtimes(file, time.Time{}, at.Add(-time.Hour)))
	}
	a.do("+OK", "CONFIG", "SET", "backup.keep", "10s")
	a.awaitBackups("the former cluster expires", func(all []listedBackup) bool {
		return !slices.ContainsFunc(all, func(b listedBackup) bool { return b.Ring == last.Ring })
	})
	a.await("its segments are deleted", func() bool { return !slices.Contains(a.segments("*"), former[0]) })
}

func TestAutomaticBackupGivesWay(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t)
	a.site = a.cluster(3, harness.Options{})
	a.fill(8)
	a.do("+OK", "CONFIG", "SET", "transfer.rate", "64kb", "backup.continuous", "yes")
	a.await("all nodes read their copies slowly", func() bool {
		page, err := a.nodes[0].Page("/admin/backup")
		harness.Must(t, err)
		return !slices.ContainsFunc(decode[status](t, page).Nodes, func(n nodeStatus) bool { return n.Stage != "checking" })
	})
	a.hurry() // the running backup keeps its rate
	a.backUp("manual").expect(0, "is finished")
	if all := a.backups(); len(all) != 2 || all[0].State == "finished" {
		t.Errorf("the automatic backup was not cancelled: %+v", all)
	}
	if failures := a.ring.Sum("rondo_backup_failures_total"); failures != 0 {
		t.Errorf("%v failures are counted", failures)
	}
}

func TestPruneWaitsForAnotherPrune(t *testing.T) {
	t.Parallel()
	a := newArchived(t).launch(1, harness.Options{})
	a.beginRange("base")
	marker := filepath.Join(a.location, "prunes", "0123456789ab")
	harness.Must(t, os.WriteFile(marker, nil, 0o600))
	harness.Must(t, os.Chtimes(marker, time.Time{}, time.Now().Add(-117*time.Second))) // it is valid for 2 minutes
	a.repository("prune", "--keep", "1").expect(0, "Kept 1 backup")
}

func TestEmptyClusterDoesNotHideTheLatestBackup(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	lost := newArchived(t).launch(1, harness.Options{})
	lost.do("+OK", "SET", "k", "precious")
	lost.beginRange("last")
	lost.nodes[0].Stop()
	a := &archived{site: lost.cluster(1, harness.Options{Flags: []string{"--backup.continuous=yes", "--backup.keep", "10s"}})}
	a.awaitStatus("waits until the cluster has a key")
	a.awaitRangeState("missing", "lacks its first backup")
	a.start("admin", "restore", "latest", "--addr", a.nodes[0].Admin).expect(0)
	a.do("precious", "GET", "k")
}

func TestRestoreNeverSurprises(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(1, harness.Options{})
	restore := func(args ...string) *command {
		return a.start(append([]string{"admin", "restore", "--addr", a.nodes[0].Admin, "--replace"}, args...)...)
	}
	a.do("+OK", "SET", "k", "old")
	from := a.beginRange("base")
	a.awaitRange(from, from)
	a.do("+OK", "CONFIG", "SET", "feed.db", "15")
	a.do("+OK", "SET", "k", "mistake")
	var entry []string
	a.await("the feed has the write", func() bool {
		c := harness.Dial(t, a.nodes[0].Forward)
		c.Do("SELECT", "15")
		for _, stream := range leaves(t, c.Do("KEYS", "*")) {
			entry = append(entry, leaves(t, c.Do("XRANGE", stream, "-", "+"))...)
		}
		return slices.Contains(entry, "k")
	})
	entry = entry[slices.Index(entry, "k"):]
	stamp := entry[slices.Index(entry, "stamp")+1]
	a.awaitRange(from, instant())
	restore("--at", stamp, "--dry-run").expect(0, "unchanged")
	a.do("mistake", "GET", "k")
	restore("--at", stamp).expect(0)
	a.do("15", "CONFIG", "GET", "feed.db")
	a.do("old", "GET", "k")

	a.do("+OK", "SET", "k", "new")
	restore("--at", "latest").expect(0, "waiting for the last writes") // and for the first range of the restored cluster
	a.do("new", "GET", "k")

	a.do("+OK", "CONFIG", "SET", "backup.continuous", "no")
	a.do("+OK", "SET", "k", "unprotected")
	asked := time.Now()
	restore("--at", "now").expect(1, "may have newer writes", "backup.continuous is on", "give --at 2")
	if waited := time.Since(asked); waited > 20*time.Second {
		t.Errorf("the refusal took %v", waited)
	}
	a.do("unprotected", "GET", "k")
}
