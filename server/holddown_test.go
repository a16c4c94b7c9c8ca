package server

import (
	"testing"
	"testing/synctest"
)

func TestLevelThatNeedsAReplicaThatIsHeldDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for held := range 3 {
			w := newTown(t, 3, 3)
			w.held.Store(uint64(held + 1))
			for i, r := range w.servers {
				c, key := r.dialForward(), string(rune('a'+i))
				c.want("OK", "AT", "ALL", "SET", key, "1")
				c.want(":2", "AT", "ALL", "INCR", key)
				c.want(`"2"`, "AT", "ALL", "GET", key)
				c.want(`["2" nil]`, "AT", "ALL", "MGET", key, "missing")
				c.want(":1", "AT", "ALL", "DEL", key)
			}
		}
	})
}
