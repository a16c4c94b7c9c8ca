package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/internal/sweep"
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
				c := newTown(t, tc.nodes, tc.nodes)
				b := c.primaryOf("h")
				e := b.node.Expirer()
				wantDelay := func(want bool) {
					t.Helper()
					synctest.Wait()
					for i, n := range c.nodes {
						if delay := n.Expirer().Delay(); delay > 0 != want {
							t.Errorf("node %d delays writers by %v", i, delay)
						}
					}
				}
				e.turn <- struct{}{}
				b.expiring("h", 2*sweepBatch+1, 2*sweepBatch+1)
				time.Sleep(7 * time.Second)
				e.pass(t.Context())
				if lag := e.Lag(); lag < time.Second {
					t.Errorf("the lag is %v", lag)
				}
				for i, left := 0, tc.writes; left > 0; i++ {
					if name := fmt.Sprint("new", i); b.node.view.IsPrimary(slotOf(name)) {
						b.expiring(name, 1000, 1000)
						left -= 1000
					}
				}
				c.cutOff(b, tc.cutOff)
				e.pass(t.Context())
				wantDelay(tc.wait)
				<-e.turn
				time.Sleep(2 * time.Second)
				wantDelay(false)
			})
		})
	}
}

func TestDelayOfASilentNodeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTown(t, 1, 1).nodes[0].Expirer()
		e.delays.set(7, time.Second)
		time.Sleep(delayLease / 2)
		e.delays.set(8, time.Millisecond)
		for _, want := range []time.Duration{time.Second, time.Millisecond, 0} {
			if got := e.Delay(); got != want {
				t.Errorf("the delay is %v, want %v", got, want)
			}
			time.Sleep(delayLease / 2)
		}
	})
}

// Peers learn of a new delay once in an interval, and of its end at once.
func TestDelaysAreSentRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTown(t, 2, 2)
		e := c.nodes[0].Expirer()
		e.turn <- struct{}{}
		defer func() { <-e.turn }()
		for i, step := range []struct{ pause, delay, want time.Duration }{{time.Second, 1, 1}, {0, 2, 1}, {sweep.Interval, 3, 3}, {0, 0, 0}} {
			time.Sleep(step.pause)
			e.delays.announce(step.delay)
			synctest.Wait()
			if own, peer := e.Delay(), c.nodes[1].Expirer().Delay(); own != step.delay || peer != step.want {
				t.Errorf("step %d: the delays are %v and %v, want %v and %v", i, own, peer, step.delay, step.want)
			}
		}
	})
}
