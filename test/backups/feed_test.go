//go:build blackbox

package backups

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// A restore to a time merges the rows into a new store. A restore of a backup copies the node's files.
func TestRestoreResetsTheFeed(t *testing.T) {
	t.Parallel()
	a := newArchived(t).launch(1, harness.Options{Flags: []string{"--feed.db", "15"}})
	hasReset := func() bool {
		c := harness.Dial(t, a.nodes[0].Forward)
		c.Do("SELECT", "15")
		return strings.Contains(c.Do("XRANGE", "rondo:feed:0", "-", "+"), "reset")
	}
	a.do("+OK", "SET", "k", "v")
	from := a.beginRange("base")
	a.awaitRange(from, from)
	if hasReset() {
		t.Fatal("the feed has a reset before the restore")
	}
	a.restoreAll(a.site, from)
	a.await("a reset after the restore to a time", hasReset)
	a.adminRestore(0, "base", "--replace").expect(0)
	a.await("a reset after the restore of a backup", hasReset)
}
