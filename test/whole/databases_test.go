package whole_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// TestManyDatabases follows keys and flushes of high databases through a node's absence, a join and restarts.
func TestManyDatabases(t *testing.T) {
	const keys = 20
	whole.Run(t, whole.Options{Settings: map[string]string{"databases.count": "101"}}, func(c *whole.Cluster) {
		client := c.NewClient("client", c.Node(0))
		for _, db := range []int{0, 16, 63, 64, 100} {
			client.Must("SELECT", db)
			for i := range keys {
				client.Must("AT", "ALL", "SET", i, db)
			}
		}
		for _, command := range []string{"SELECT 101", "MOVE 0 101", "COPY 0 0 DB 101"} {
			expectReply(c, client, "ERR DB index is out of range", command)
		}
		expectReply(c, client, "ERR", "CONFIG SET feed.db 101")
		expectReply(c, client, "1", "COPY 0 0 DB 99")
		client.Must("EVAL", "redis.call('select', 99) return redis.call('move', KEYS[1], 98)", 1, 0)

		c.Node(2).Kill()
		time.Sleep(untilDead)
		client.Must("SELECT", 64)
		client.Must("FLUSHDB")
		c.Node(2).Start()
		c.AwaitHealthy()
		c.Join(1)
		c.AwaitHealthy()
		for _, m := range c.Nodes() {
			m.Kill()
			time.Sleep(untilDead)
			m.Start()
			c.AwaitHealthy()
		}
		time.Sleep(untilDead) // peers may suspect a node once more just after its restart

		expectSizes := func(sizes map[int]int) {
			for _, m := range c.Nodes() {
				reader := c.NewClient("reader", m)
				for db, size := range sizes {
					reader.Must("SELECT", db)
					expectReply(c, reader, fmt.Sprint(size), "AT ALL DBSIZE")
					expectReply(c, reader, fmt.Sprint(min(size, 1)), "AT ALL EXISTS 0")
				}
			}
		}
		expectSizes(map[int]int{0: keys, 16: keys, 63: keys, 64: 0, 98: 1, 99: 0, 100: keys})
		c.NewClient("flusher", c.Node(3)).Must("FLUSHALL")
		expectSizes(map[int]int{0: 0, 16: 0, 63: 0, 98: 0, 100: 0})
	})
}
