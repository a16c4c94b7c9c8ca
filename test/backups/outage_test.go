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

func TestArchiveOutlastsOutageOfS3(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	s3 := harness.StartS3(t)
	a := &archived{site: &site{T: t, s3: s3, location: s3.Location("ring"), env: s3.Env()}}
	ts := a.launch(3, harness.Options{}).startTellers()
	from := a.beginRange("base")
	var ages []time.Duration
	for range 30 {
		ages = append(ages, time.Since(a.awaitRange(from, from).To))
		ts.work(100)
	}
	slices.Sort(ages)
	t.Logf("the age of the newest restorable time: median %v, at most %v", ages[len(ages)/2], slices.Max(ages))

	s3.Kill()
	stopped := instant()
	for time.Since(stopped) < 2*time.Minute {
		ts.work(100)
	}
	a.awaitRangeState("", "behind on")
	back := instant()
	s3.Start()
	to := ts.work(100)
	a.awaitRange(from, to)
	t.Logf("the range has caught up %v after the start of the server", time.Since(back))
	ts.noneFailed()

	a.nodes[2].Stop()
	a.nodes[2].StartWith("--backup.secret-key", "mistyped")
	lockedOut := ts.work(500)
	a.awaitRange(from, lockedOut) // its peers upload its writes

	middle := stopped.Add(time.Minute)
	target := ts.checkTimes(stopped, middle, to, lockedOut)
	a.restoreAll(target, middle)
	ts.check(target, middle)
}

// unmount leaves an empty directory in place of the repository, until mount is called.
func (a *archived) unmount() (mount func()) {
	harness.Must(a, os.Rename(a.location, a.location+".unmounted"))
	harness.Must(a, os.MkdirAll(a.location, 0o700))
	return func() {
		harness.Must(a, os.RemoveAll(a.location))
		harness.Must(a, os.Rename(a.location+".unmounted", a.location))
	}
}

// awaitRangeState waits until the metrics of all nodes show only a state, or none. The status must then have a text.
func (a *archived) awaitRangeState(want, text string) {
	a.Helper()
	for _, n := range a.nodes {
		for _, state := range []string{"missing", "ended"} {
			a.await("the state of the range is "+want, func() bool {
				value, err := n.Metric("rondo_outbox_range_"+state, "archive")
				return err == nil && (value == 1) == (state == want)
			})
		}
	}
	out, err := a.nodes[0].Run("status")
	if a.Logf("%s", out); !strings.Contains(string(out), text) {
		a.Fatalf("the status lacks %q: %v", text, err)
	}
}

func TestArchiveWithFullOutbox(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	eachSize(t, func(t *testing.T, size int) {
		a := newArchived(t).launch(size, harness.Options{})
		a.do("+OK", "CONFIG", "SET", "outbox.max-bytes", "2mb")
		ts := a.startTellers()
		a.awaitAutomatic(time.Time{})
		from, early := instant(), ts.work(100)
		a.awaitRange(from, early)
		mount := a.unmount()
		dropped := ts.work(100)
		for i := range 40 {
			a.do("+OK", "SET", "ballast", bulk(i))
		}
		a.do(":1", "DEL", "ballast")
		for _, n := range a.nodes {
			n.AwaitLog("the outbox is full")
		}
		a.awaitRangeState("ended", "range has ended")
		ts.work(300)
		ts.noneFailed()
		files := filepath.Join(a.location, "files")
		harness.Must(t, os.Rename(filepath.Join(a.location+".unmounted", "files"), a.location+".files"))
		harness.Must(t, os.WriteFile(filepath.Join(a.location+".unmounted", "files"), nil, 0o600)) // so backups fail, while the archive works
		mount()
		a.nodes[0].Stop()
		a.nodes[0].Start()
		a.awaitRangeState("ended", "range has ended")
		a.awaitStatus("The automatic backup has failed")
		baseless := ts.work(300)
		harness.Must(t, os.Remove(files))
		harness.Must(t, os.Rename(a.location+".files", files))
		a.awaitAutomatic(dropped)
		from, late := instant(), ts.work(100)
		a.awaitRange(from, late)
		a.awaitRangeState("", "continuous backup: lag")
		target := ts.checkTimes(early, from, late)
		a.refuses(target, dropped, outsideRanges)
		a.refuses(target, baseless, outsideRanges)
	})
}

func TestArchiveOfNodeThatMissesTheRepository(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(3, forKills())
	ts, n := a.startTellers(), a.nodes[2]
	from := a.beginRange("base")
	a.awaitRange(from, ts.work(100))

	n.Stop()
	mount := a.unmount()
	n.Start() // it must not create a repository in the mount point
	unmounted := ts.work(1000)
	mount()
	a.awaitRange(from, unmounted)

	n.Stop()
	n.Options.Flags = append(n.Options.Flags, "--backup.to", t.TempDir())
	n.Start()
	elsewhere := ts.work(500)
	a.awaitRange(from, elsewhere)
	ts.checkTimes(unmounted, elsewhere)
}
