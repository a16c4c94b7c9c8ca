//go:build blackbox

package backups

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestArchiveKeepsTheLastWrites(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	eachSize(t, func(t *testing.T, size int) {
		a := newArchived(t).launch(size, harness.Options{})
		write := func(value string) {
			for i := range 20 {
				a.do("+OK", "SET", strconv.Itoa(i), value)
			}
			a.do("+OK", "MSET", "a", value, "b", value)
		}
		from := a.beginRange("first")
		a.awaitRange(from, from)
		write("before the restore")
		last := instant()
		a.restoreAll(a.site, from)
		a.startRestoreKeys(a.site, instant()).expect(1, "was restored")
		a.awaitRangeState("missing", "new writes cannot be restored") // an empty cluster makes no backup
		a.restoreAll(a.site, last)
		a.do("before the restore", "GET", "b")

		from = a.beginRange("second")
		if out := a.repository("list").expect(0).out.String(); strings.Contains(out, "needs a backup") {
			t.Error(out)
		}
		a.awaitRangeState("", "continuous backup: lag")
		mount := a.unmount()
		a.await("the status shows the outage", func() bool {
			out, _ := a.nodes[0].Run("status")
			if strings.Contains(string(out), a.location) {
				t.Fatalf("the status reveals the repository: %s", out)
			}
			return strings.Contains(string(out), "to upload the continuous backup")
		})
		a.awaitRangeState("", "to upload")
		mount()
		write("before the setting")
		last = instant()
		a.do("+OK", "CONFIG", "SET", "backup.continuous", "no")
		a.awaitRange(from, last)

		a.do("+OK", "CONFIG", "SET", "backup.continuous", "yes")
		from = a.beginRange("third")
		write("before the stop")
		last = instant()
		for _, n := range a.nodes {
			n.Stop()
		}
		a.awaitRange(from, last)
	})
}

func TestKeysOfBackupOmitTheFeed(t *testing.T) {
	t.Parallel()
	a := newArchived(t)
	a.site = a.cluster(1, harness.Options{Flags: []string{"--feed.db", "15", "--feed.keep", "7d"}})
	a.do(":1", "EVAL", "for i = 1, 5000 do redis.call('SET', KEYS[1], i) end return 1", "1", "k")
	a.await("the feed has the events", func() bool {
		delivered, err := a.nodes[0].Metric("rondo_outbox_delivered_records_total", "feed")
		return err == nil && delivered > 0
	})
	a.beginRange("base")
	a.start("backup", "restore-keys", "latest", "--from", a.location, "--all", "--to", a.nodes[0].Clients).expect(0)
	file := filepath.Join(t.TempDir(), "dump.rdb")
	a.start("export", "--backup", "latest", "--from", a.location, file).expect(0)
	if dump, err := os.ReadFile(file); err != nil || strings.Contains(string(dump), "rondo:feed:") {
		t.Errorf("the export has the feed, or is unreadable: %v", err)
	}
}
