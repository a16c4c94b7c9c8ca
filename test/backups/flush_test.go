//go:build blackbox

package backups

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// A cluster flushes its partitions one by one, so the feed's last flush entry has a stamp at which most keys are gone.
func TestRestoreToTheStampOfAFlush(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(3, harness.Options{Flags: []string{"--feed.db", "15", "--partition.slots", "64"}})
	var sets []string
	for i := range 1000 {
		sets = append(sets, fmt.Sprint("SET key:", i, " v"))
	}
	harness.Must(t, a.pipeline(harness.Dial(t, a.nodes[0].Forward), sets...))
	from := a.beginRange("base")
	a.do("+OK", "FLUSHALL")
	a.awaitRange(from, instant())
	stamp, c := "", harness.Dial(t, a.nodes[0].Forward)
	c.Do("SELECT", "15")
	for _, stream := range leaves(t, c.Do("KEYS", "*")) {
		entry := leaves(t, c.Do("XREVRANGE", stream, "+", "-", "COUNT", "1"))
		if slices.Contains(entry, "flush") {
			stamp = max(stamp, entry[slices.Index(entry, "stamp")+1])
		}
	}
	target := a.cluster(1, harness.Options{})
	restoreKeys := func(at string) *command {
		return a.start("backup", "restore-keys", "--at", at, "--from", a.location, "--prefix", "key:", "--to", "redis://"+target.nodes[0].Forward)
	}
	_, flushes := a.listed()
	restoreKeys("latest").expect(1, "Later writes are left out", "To undo that flush, give --at "+timeText(flushes[0]), " at 20")
	restoreKeys(stamp).expect(0, "is within a flush", "Keys restored: 1000.")
	a.adminRestore(0, "--at", stamp, "--replace").expect(0, "is within a flush")
	a.ring.AwaitAll()
	a.do("*1000\r\n", "KEYS", "*")
}
