//go:build blackbox

package backups

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// archived is a site with a continuous backup.
type archived struct {
	*site
	keyFlags []string // for encryption
	tellers  uint64   // how many were started, so that later tellers get other receipts
}

func newArchived(t *testing.T) *archived {
	return &archived{site: &site{T: t, location: filepath.Join(t.TempDir(), "repository")}}
}

func fullOnly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED: it waits for many uploads; run make backups")
	}
}

// cluster starts an empty cluster with the same repository. One node is standalone.
func (a *archived) cluster(size int, o harness.Options) *site {
	s := &site{T: a.T, location: a.location, env: a.env, s3: a.s3}
	o.Env = slices.Concat(o.Env, a.env)
	o.Flags = slices.Concat([]string{"--backup.to", a.location, "--partition.slots", "1024", "--operation-timeout", "10s", "--transfer.rate", "off"}, a.keyFlags, o.Flags)
	if size == 1 {
		s.nodes = []*harness.Node{harness.StartRondo(s, o)}
	} else {
		s.ring = harness.StartRing(s, size, o)
		s.nodes = s.ring.Nodes
	}
	return s
}

// forKills has a short timeout, because the decision of a killed coordinator holds up the range for five timeouts.
func forKills() harness.Options { return harness.Options{Flags: []string{"--operation-timeout", "2s"}} }

// launch starts the site's own nodes, and turns the archive on.
func (a *archived) launch(size int, o harness.Options) *archived {
	a.site = a.cluster(size, o)
	a.do("+OK", "CONFIG", "SET", "backup.continuous", "yes")
	return a
}

// beginRange makes a backup, and returns a time that its range must have.
func (a *archived) beginRange(name string) time.Time {
	a.Helper()
	var c *command
	a.await("no decision of a stopped coordinator holds up the backup", func() bool {
		c = a.backUp(name, "--json")
		<-c.ended
		return !strings.Contains(c.err.String(), "still had open transactions")
	})
	c.expect(0)
	return instant()
}

// instant returns a whole millisecond between the call and its return.
func instant() time.Time {
	at := time.Now().Add(3 * time.Millisecond).Truncate(time.Millisecond)
	<-time.After(time.Until(at))
	return at
}

func timeText(at time.Time) string { return at.UTC().Format("2006-01-02T15:04:05.000Z07:00") }

type timeRange struct{ From, To time.Time }

func (r timeRange) has(at time.Time) bool { return !at.Before(r.From) && !at.After(r.To) }

// listed returns the restorable ranges and the flushes of all backups.
func (a *archived) listed() (ranges []timeRange, flushes []time.Time) {
	a.Helper()
	type listing struct {
		Backups []struct {
			Restorable []timeRange
			Flushes    []struct{ At time.Time }
		}
	}
	for _, b := range decode[listing](a.T, a.repository("list", "--json").expect(0).out.Bytes()).Backups {
		ranges = append(ranges, b.Restorable...)
		for _, f := range b.Flushes {
			flushes = append(flushes, f.At)
		}
	}
	return ranges, flushes
}

// awaitRange waits until one range has both times, and returns that range.
func (a *archived) awaitRange(from, to time.Time) (found timeRange) {
	a.Helper()
	harness.Eventually(a, 90*time.Second, "a range from "+timeText(from)+" to "+timeText(to), func() error {
		ranges, _ := a.listed()
		i := slices.IndexFunc(ranges, func(r timeRange) bool { return r.has(from) && r.has(to) })
		if i >= 0 {
			found = ranges[i]
		} else {
			<-time.After(500 * time.Millisecond) // each look starts a process
		}
		return harness.Unless(i >= 0, "the ranges are %v", ranges)
	})
	return found
}

func (a *archived) startRestoreKeys(target *site, at time.Time) *command {
	return a.start(append([]string{"backup", "restore-keys", "--at", timeText(at), "--from", a.location, "--all", "--to", "redis://" + target.nodes[0].Forward}, a.keyFlags...)...)
}

func (a *archived) startRestore(target *site, at time.Time) *command {
	return a.start("admin", "restore", "--addr", target.nodes[0].Admin, "--at", timeText(at), "--from", a.location, "--replace")
}

// restoreKeys replaces the keys of target with rondo backup restore-keys.
func (a *archived) restoreKeys(target *site, at time.Time) {
	a.Helper()
	target.do("+OK", "FLUSHALL")
	a.startRestoreKeys(target, at).expect(0)
}

// restoreAll does the same with rondo admin restore.
func (a *archived) restoreAll(target *site, at time.Time) {
	a.Helper()
	a.startRestore(target, at).expect(0)
	if target.ring != nil {
		target.ring.AwaitAll()
	}
}

// refuses checks that both kinds of restore fail with some texts, and change nothing.
func (a *archived) refuses(target *site, at time.Time, texts ...string) {
	a.Helper()
	target.do("+OK", "FLUSHALL")
	target.do("+OK", "SET", "account:0", "untouched")
	a.startRestoreKeys(target, at).expect(1, texts...)
	a.startRestore(target, at).expect(1, texts...)
	target.do("*1\r\n", "KEYS", "*")
	target.do("untouched", "GET", "account:0")
}

// leaves returns the strings and numbers in a reply of RESP2. A null is empty, and an error ends the test.
func leaves(t testing.TB, reply string) (all []string) {
	t.Helper()
	for reply != "" {
		var line string
		line, reply, _ = strings.Cut(reply, "\r\n")
		switch n, _ := strconv.Atoi(line[1:]); {
		case line[0] == '-':
			t.Fatal(line)
		case line[0] == '*':
		case line[0] != '$':
			all = append(all, line[1:])
		case n < 0:
			all = append(all, "")
		default:
			all, reply = append(all, reply[:n]), reply[n+2:]
		}
	}
	return all
}
