package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/internal/expiry"
)

// One primary is seconds behind. Writers wait on all nodes, but only if they outrun its sweep, and only until it has caught up.
func TestWritersWaitForTheSweep(t *testing.T) {
	for _, tc := range []struct {
		name          string
		nodes, writes int
		cutOff, wait  bool
	}{
		{name: "standalone", nodes: 1, writes: 14_000, wait: true},
		{name: "cluster", nodes: 2, writes: 14_000, wait: true},
		{name: "light traffic", nodes: 1, writes: 1000},
		{name: "no quorum", nodes: 2, writes: 14_000, cutOff: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if testing.Short() && tc.nodes == 1 && tc.wait {
				t.Skip("runs only without -short")
			}
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, tc.nodes, tc.nodes)
				b := c.primaryOf("h")
				s := b.node.sweeper
				wantDelay := func(want bool) {
					t.Helper()
					synctest.Wait()
					for i, n := range c.nodes {
						if delay := n.Expirer().Delay(); delay > 0 != want {
							t.Errorf("node %d delays writers by %v", i, delay)
						}
					}
				}
				s.Lock()
				b.expiring("h", 2*expiry.PassRows+1, 2*expiry.PassRows+1)
				time.Sleep(7 * time.Second)
				s.Pass(t.Context())
				if lag := s.Expirer.Lag(); lag < time.Second {
					t.Errorf("the lag is %v", lag)
				}
				for i, left := 0, tc.writes; left > 0; i++ {
					if name := fmt.Sprint("new", i); b.node.view.IsPrimary(slotOf(name)) {
						b.expiring(name, 1000, 1000)
						left -= 1000
					}
				}
				c.cutOff(b, tc.cutOff)
				s.Pass(t.Context())
				wantDelay(tc.wait)
				s.Unlock()
				time.Sleep(2 * time.Second)
				wantDelay(false)
			})
		})
	}
}

// Peers learn of a new delay once in an interval, and of its end at once.
func TestDelaysAreSentRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2, 2)
		s := c.nodes[0].sweeper
		s.Lock()
		defer s.Unlock()
		for i, step := range []struct{ pause, delay, want time.Duration }{{time.Second, 1, 1}, {0, 2, 1}, {expiry.Interval, 3, 3}, {0, 0, 0}} {
			time.Sleep(step.pause)
			s.Delays.Announce(step.delay)
			synctest.Wait()
			if own, peer := s.Expirer.Delay(), c.nodes[1].Expirer().Delay(); own != step.delay || peer != step.want {
				t.Errorf("step %d: the delays are %v and %v, want %v and %v", i, own, peer, step.delay, step.want)
			}
		}
	})
}
