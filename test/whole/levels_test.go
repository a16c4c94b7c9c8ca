package whole_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// TestLevelsWithOneDead checks which levels work on two of three nodes, and the errors of the other levels.
func TestLevelsWithOneDead(t *testing.T) {
	const keys = 32 // so that the dead node is the primary of some keys
	whole.Run(t, whole.Options{}, func(c *whole.Cluster) {
		c.Node(2).Kill()
		time.Sleep(untilDead)
		for _, m := range c.Running() {
			forwarded, direct := c.NewClient("forwarded", m), c.NewClient("direct", m)
			direct.Port = whole.ClusterPort
			for i := range keys {
				levelsOfAKey(c, forwarded, direct, fmt.Sprint(m, ":", i))
				forwarded.Close() // WAIT covers all writes of a connection
			}
			expectReply(c, direct, "ERR", "AT FOUR GET k")
		}
	})
}

func levelsOfAKey(c *whole.Cluster, forwarded, direct *whole.Client, key string) {
	const refusal = "UNAVAILABLE need 3 of 3 replicas, 2 reachable"
	expectReply(c, forwarded, "OK", "SET "+key+" first")
	expectReply(c, forwarded, "1", "WAIT 2 100")
	for _, level := range []string{"ONE", "ANY", "TWO", "QUORUM"} {
		expectReply(c, forwarded, "OK", "AT "+level+" SET "+key+" "+level)
		expectReply(c, forwarded, level, "AT "+level+" GET "+key)
	}
	for _, level := range []string{"ALL", "THREE"} {
		write := "AT " + level + " SET " + key + " never"
		expectReply(c, forwarded, refusal, write)
		expectReply(c, forwarded, refusal, "AT "+level+" GET "+key)
		if got := replyTo(c, direct, write); !beginsWith(got, refusal) && !beginsWith(got, "MOVED") {
			c.Failf("%s at the cluster port has returned %q", write, got)
		}
	}
	expectReply(c, forwarded, "QUORUM", "AT ONE GET "+key)
	expectReply(c, forwarded, "OK", "AT ONE SET "+key+" last")
	if got := replyTo(c, forwarded, "WAIT 2 100"); got != "0" && got != "1" { // WAIT may undercount
		c.Failf("WAIT after a write at ONE has returned %q", got)
	}
}
