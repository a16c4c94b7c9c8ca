package cluster

import (
	"testing"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

func flushAll(t *testing.T, n *Node) (tombstones int) {
	t.Helper()
	if err := n.Flush(keyspace.All, -1, Level{Level: quorum.Quorum}); err != nil {
		t.Fatal(err)
	}
	n.partitions.eachLocked(func(p *partition) {
		for db := range allDatabases.All() {
			tombstones += one(!p.tombstoneLocked(db).IsZero())
		}
	})
	return tombstones
}

func TestFlushSkipsEmptyPartitions(t *testing.T) {
	c := newTown(t, 3, 3)
	c.must(0, "SET k v", quorum.All, "OK")
	// Background work may keep a few more partitions busy.
	if got, all := flushAll(t, c.nodes[0]), len(c.nodes[0].partitions)*object.DBCount; got > all/2 {
		t.Errorf("a flush of one key has written %d of %d tombstones", got, all)
	}
	c.must(1, "GET k", quorum.All, "")
}

// A key that only one node has is flushed too, whether that node answers the survey or not.
func TestFlushCoversKeysOfOneReplica(t *testing.T) {
	for _, down := range []bool{false, true} {
		c := newTown(t, 3, 3)
		c.Down[2].Store(true)
		c.must(2, "SET k v", quorum.One, "OK")
		if err := c.nodes[0].clock.Observe(c.nodes[2].clock.Read()); err != nil { // the flush is the later write
			t.Fatal(err)
		}
		c.Down[2].Store(down)
		flushAll(t, c.nodes[0])
		c.Down[2].Store(false)
		c.must(0, "GET k", quorum.All, "")
	}
}
