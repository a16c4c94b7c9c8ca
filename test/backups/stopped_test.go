//go:build blackbox

package backups

import (
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

func TestKeysOfAStoppedRangeReplaceNothing(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(1, harness.Options{})
	replace := func() *command {
		return a.start("backup", "restore-keys", "--at", "now", "--from", a.location, "--prefix", "stock", "--replace", "--to", a.nodes[0].Forward)
	}
	from := a.beginRange("base")
	a.awaitRange(from, from)
	a.do("+OK", "SET", "stock", "old")
	replace().expect(0, "Keys restored: 1.")
	a.do("+OK", "CONFIG", "SET", "backup.continuous", "no")
	a.await("the uploads have ended", func() bool {
		ring, err := a.nodes[0].Status()
		return err == nil && ring.Members[0].Outbox(adminapi.ArchiveReader).State != adminapi.ReaderOn
	})
	a.do("+OK", "SET", "stock", "new")
	replace().expect(1, "may have newer writes", "The cluster is unchanged")
	a.do("new", "GET", "stock")
}
