//go:build blackbox

package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// TestUnattendedCluster has six nodes in three racks. Nobody runs a backup or a prune.
func TestUnattendedCluster(t *testing.T) {
	fullOnly(t)
	s3 := harness.StartS3(t)
	a := &archived{site: &site{T: t, s3: s3, location: s3.Location("ring"), env: s3.Env()}}
	o := forKills()
	o.FlagsOf = func(number int) []string { return []string{"--rack", fmt.Sprint("rack", number%3)} }
	a.launch(6, o).do("+OK", "CONFIG", "SET", "backup.schedule", "10s", "backup.keep", "90s")
	ts := a.startTellers()
	first := a.awaitAutomatic(time.Time{})
	var rack []*harness.Node

	a.step("the rack of the leading node is down", func() {
		ring, err := a.nodes[0].Status()
		harness.Must(a, err)
		leader := a.ring.Find(slices.MinFunc(ring.Members, func(a, b adminapi.Member) int { return cmp.Compare(a.ID, b.ID) }).Client)
		rack = []*harness.Node{leader, a.nodes[(leader.Number+2)%6]}
		for _, n := range rack {
			n.Kill()
		}
		killed, at := instant(), ts.work(200)
		if b := a.awaitAutomatic(killed); len(b.Missing) != 2 {
			a.Errorf("the backup during the outage is %+v", b)
		}
		a.awaitRange(at, at)
		ts.gate.Lock() // so the record is complete
		defer ts.gate.Unlock()
		target := a.cluster(1, harness.Options{})
		a.restoreKeys(target, at)
		ts.check(target, at)
	})

	a.step("one node returns, and the other is replaced", func() {
		dead := rack[0]
		rack[1].Start()
		a.ring.Remove(dead)
		o := a.ring.Options
		o.FlagsOf = func(int) []string { return a.ring.Options.FlagsOf(dead.Number) }
		heir := a.ring.Join(t, "heir", o)
		a.ring.AwaitStatus(a.ring.Nodes[0], "the new node waits", func(r *adminapi.Ring) bool { return len(r.Waiting) > 0 })
		a.ring.Admin("node", "replace", dead.Clients, heir.Clients)
		a.ring.Admitted(heir)
		a.nodes = a.ring.Nodes
	})

	a.step("a FLUSHALL is undone", func() {
		ts.work(100)
		ts.flush()
		end := ts.work(20)
		ts.stop()
		a.awaitRange(end, end)
		_, flushes := a.listed()
		if len(flushes) == 0 || !ts.flushed.has(flushes[0]) {
			a.Fatalf("the listed flushes are %v; want one in %v", flushes, ts.flushed)
		}
		a.restoreAll(a.site, flushes[0])
		ts.check(a.site, flushes[0])
	})

	a.step("more writes, and a second restore", func() {
		kept, restored := ts.restored(), instant()
		ts = a.startTellers()
		a.awaitAutomatic(restored)
		at, end := ts.work(200), ts.work(100)
		ts.stop()
		ts.record = append(ts.record, kept...)
		a.awaitRange(at, end)
		a.restoreAll(a.site, at)
		ts.check(a.site, at)
	})

	a.step("the repository levels off", func() {
		restored := instant()
		a.do("+OK", "CONFIG", "SET", "backup.keep", "10s")
		own := a.awaitAutomatic(restored)
		peak, _ := a.storedBytes()
		all := a.awaitBackups("all earlier backups expire", func(all []listedBackup) bool { return all[0].Began.After(own.Began) })
		if len(all) > 4 || own.Ring == first.Ring {
			a.Errorf("the backups are %+v", all)
		}
		a.await("the repository shrinks", func() bool {
			<-time.After(time.Second)
			backups, archive := a.storedBytes()
			a.Logf("%d backups take %d bytes, after %d bytes; the archive takes %d bytes", len(all), backups, peak, archive)
			return backups < peak
		})
	})
}

// restored returns the transfers whose receipts the cluster has.
func (ts *tellers) restored() (kept []transfer) {
	keys := leaves(ts.a, harness.Dial(ts.a, ts.a.nodes[0].Forward).Do("KEYS", "*"))
	for _, w := range ts.written() {
		if w.err = nil; slices.Contains(keys, w.receipt) {
			w.answered = w.sent // even if its reply came late, every later restore must have it
			kept = append(kept, w)
		}
	}
	return kept
}

// storedBytes has the archive apart, because a prune spares the last five minutes of a former cluster's archive.
func (a *archived) storedBytes() (backups, archive int64) {
	for key, size := range a.s3.Objects("ring/") {
		if strings.HasPrefix(key, "ring/segments/") {
			archive += size
		} else {
			backups += size
		}
	}
	return backups, archive
}
