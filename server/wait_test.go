package server

import (
	"strconv"
	"testing"
	"testing/synctest"
)

// WAIT covers all writes since the last WAIT, whichever node was asked, and never reports more replicas than there are.
func TestWaitOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		homes, other := w.replicasOf("k")
		for _, node := range []int{other, homes[0], homes[2]} {
			c := w.servers[node].dialForward()
			c.want(":0", "WAIT", "3", "100") // there was no write
			c.want("OK", "SET", "k", "v")
			c.want(":3", "WAIT", "3", "1000")
			c.want(":3", "WAIT", "99", "1000")
			c.want("OK", "MSET", "a", "1", "b", "2", "c", "3", "d", "4")
			c.want(":3", "WAIT", "3", "1000")
			c.want("OK", "MULTI")
			c.want("QUEUED", "INCR", "n")
			c.want("QUEUED", "SET", "k", "w")
			if got := show(c.do("EXEC")); got[0] != '[' {
				t.Errorf("EXEC: %s", got)
			}
			c.want(":3", "WAIT", "3", "1000")
		}

		c := w.servers[other].dialForward()
		w.kill(homes[1], 2)
		c.want("OK", "SET", "k", "x")
		c.want(":2", "WAIT", "3", "100")
		c.want("OK", "AT", "ONE", "SET", "k", "x")
		c.want(":1", "WAIT", "1", "100") // the number of replicas that acknowledged the write
		c.want("OK", "SET", "{k}2", "x")
		c.want(":2", "WAIT", "3", "100") // the writes before the last WAIT do not count any more
		// The write with the fewest replicas counts, even if another one is on all three.
		whole := ""
		for i := 0; whole == ""; i++ {
			key := "w" + strconv.Itoa(i)
			all, _ := w.replicasOf(key)
			if all[0] != homes[1] && all[1] != homes[1] && all[2] != homes[1] {
				whole = key
			}
		}
		c.want("OK", "SET", "k", "y")
		c.want("OK", "SET", whole, "y")
		c.want(":2", "WAIT", "3", "100")
		own := w.servers[other].dialForward()
		own.want("OK", "SET", whole, "z")
		own.want(":3", "WAIT", "3", "100")
	})
}
