//go:build blackbox

package clients

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const (
	evenWithin  = time.Minute
	shareWindow = 3 * time.Second
)

// requireEvenShares waits until each client sends a node its share of the commands, unless its library keeps away.
// It logs the shares of all clients, at the start and at the end of that wait.
func (tr *traffic) requireEvenShares(ring *harness.Ring, node *harness.Node) {
	shares, stop := monitor(tr.t, ring)
	defer stop()
	uneven := slices.DeleteFunc(slices.Clone(tr.clients), func(c *loadClient) bool { return slices.Contains(c.library.keepsAway, c.keys) })
	var windows []window
	err := harness.Retry(evenWithin, func() error {
		w := tr.measure(shares, len(ring.Nodes), slices.Index(ring.Nodes, node))
		windows = append(windows, w)
		uneven = slices.DeleteFunc(uneven, func(c *loadClient) bool { return Even(w.parts[c], len(ring.Nodes)) })
		return harness.Unless(len(uneven) == 0, "%q do not give %s its share within %v", uneven, node, evenWithin)
	})
	if err != nil {
		tr.t.Error(err)
	}
	if len(windows) > 2 {
		windows = slices.Delete(windows, 1, len(windows)-1)
	}
	tr.t.Logf("the share of commands at %s:\n%s", node, shareTable(tr.clients, windows))
}

// window has the part of each client's commands that one node ran during shareWindow.
type window struct {
	began time.Duration // after the start of the phase
	parts map[*loadClient]float64
}

func (tr *traffic) measure(shares *Shares, nodes, node int) window {
	w := window{began: time.Since(tr.entered), parts: map[*loadClient]float64{}}
	before := map[*loadClient][]int{}
	for _, c := range tr.clients {
		before[c] = shares.Of(c.String(), nodes)
	}
	lasting(shareWindow)
	for _, c := range tr.clients {
		w.parts[c], _ = Between(before[c], shares.Of(c.String(), nodes), node)
	}
	return w
}

func shareTable(clients []*loadClient, windows []window) string {
	header := []string{"Client"}
	for _, w := range windows {
		header = append(header, fmt.Sprintf("After %.0f s", w.began.Seconds()))
	}
	rows := [][]string{header}
	for _, c := range clients {
		row := []string{c.String()}
		for _, w := range windows {
			row = append(row, fmt.Sprintf("%.0f %%", 100*w.parts[c]))
		}
		rows = append(rows, row)
	}
	return markdown(rows)
}

// monitor counts the commands of all nodes with MONITOR, until stop is called.
func monitor(t *testing.T, ring *harness.Ring) (shares *Shares, stop func()) {
	shares = NewShares()
	var conns []*harness.Conn
	var readers sync.WaitGroup
	for i, n := range ring.Nodes {
		c := harness.Dial(t, n.Forward)
		conns = append(conns, c)
		c.Do("MONITOR")
		c.Timeout = harness.Patience
		readers.Go(func() {
			for {
				line, err := c.Receive()
				if err != nil {
					return
				}
				shares.Note(i, len(ring.Nodes), string(line))
			}
		})
	}
	return shares, func() {
		for _, c := range conns {
			c.Close()
		}
		readers.Wait()
	}
}
