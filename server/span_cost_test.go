package server

import (
	"fmt"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
)

// No step is an operation, and no leader begins a round.
func TestSpanRunsByMultiSteps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{3, 5} {
			w := newTown(t, nodes, 3)
			c, runs := w.servers[0].dialForward(), 0
			run := func() {
				runs++
				c.want("OK", "MULTI")
				for i := range nodes {
					c.want("QUEUED", "INCR", w.tagAt(i))
				}
				if got := c.do("EXEC"); len(got.Elems) != nodes || show(got.Elems[nodes-1]) != fmt.Sprint(":", runs) {
					t.Fatalf("run %d: %s", runs, show(got))
				}
				synctest.Wait()
				for i, n := range w.nodes {
					if n.Stats().Commits < uint64(runs) {
						t.Errorf("run %d: node %d has not applied the entry", runs, i)
					}
					c.want(fmt.Sprintf(`"%d"`, runs), "AT", "ALL", "GET", w.tagAt(i))
				}
			}
			run() // it takes the ballots
			reads := 2 * nodes
			w.wantCost(t, reads, 0, run, peerwire.KindWrite, peerwire.KindAccept)
		}
	})
}
