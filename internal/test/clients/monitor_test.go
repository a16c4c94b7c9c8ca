//go:build blackbox

package clients

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	evenWithin  = time.Minute
	shareWindow = 3 * time.Second
)

// requireEvenShares waits until each client sends a node its share of the commands. The nodes count them with MONITOR.
func requireEvenShares(t *testing.T, ring *harness.Ring, node *harness.Node, clients []*loadClient) {
	shares, size := NewShares(), len(ring.Nodes)
	var readers sync.WaitGroup
	defer readers.Wait()
	for i, n := range ring.Nodes {
		c := harness.Dial(t, n.Forward)
		defer c.Close()
		c.Do("MONITOR")
		c.Timeout = harness.Patience
		readers.Go(func() {
			for {
				line, err := c.Receive()
				if err != nil {
					return
				}
				shares.Note(i, size, string(line))
			}
		})
	}
	uneven := slices.DeleteFunc(slices.Clone(clients), func(c *loadClient) bool { return slices.Contains(c.library.keepsAway, c.keys) })
	err := harness.Retry(evenWithin, func() error {
		before := map[*loadClient][]int{}
		for _, c := range uneven {
			before[c] = shares.Of(c.String(), size)
		}
		lasting(shareWindow)
		uneven = slices.DeleteFunc(uneven, func(c *loadClient) bool {
			part, _ := Between(before[c], shares.Of(c.String(), size), slices.Index(ring.Nodes, node))
			return Even(part, size)
		})
		return harness.Unless(len(uneven) == 0, "%q do not give %s its share within %v", uneven, node, evenWithin)
	})
	if err != nil {
		t.Error(err)
	}
}
