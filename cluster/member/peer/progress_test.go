package peer

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func (n *node) slowDown(takes time.Duration, hold chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.takes, n.hold = takes, hold
}

// A ping waits behind 30 seconds of work, and one read alone takes seconds.
func TestBacklogIsNoFailure(t *testing.T) {
	for _, both := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			_, nodes := inMemory(t, 2, Limits{})
			a, b := nodes[0], nodes[1]
			a.slowDown(10*time.Millisecond, nil)
			b.slowDown(10*time.Millisecond, nil)
			for i := range uint64(3000) {
				a.links.Send(2, request(i, 0, 100))
				if both {
					b.links.Send(1, request(i, 0, 100))
				}
			}
			time.Sleep(20 * time.Second)
			if !a.links.Busy(2) || !b.links.Busy(1) {
				t.Error("the link is not busy")
			}
			time.Sleep(30 * time.Second)
			if e, f := a.take(), b.take(); e != "[]" || f != "[]" || b.count() != 3000 || a.links.Busy(2) {
				t.Errorf("both ways %v: events %s and %s, %d messages, busy %v", both, e, f, b.count(), a.links.Busy(2))
			}
		})
	}
}

// The handler stops in the middle of a backlog, as it does when the disk hangs. Its node goes on sending.
func TestHandlerThatStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		a, b := nodes[0], nodes[1]
		hold := make(chan struct{})
		defer close(hold)
		b.slowDown(time.Millisecond, nil)
		exchange := func() bool {
			for range 10 {
				a.links.Send(2, request(0, 0, 1000))
			}
			b.links.Send(1, request(0, 0, 100))
			return strings.Contains(a.take(), "down 2")
		}
		for range 200 {
			if down := exchange(); down {
				t.Fatal("down while the handler works")
			}
			time.Sleep(5 * time.Millisecond)
		}
		b.slowDown(0, hold)
		within(t, time.Second, "down", exchange)
	})
}

func TestPatienceFollowsDelays(t *testing.T) {
	const began = time.Minute
	for name, c := range map[string]struct {
		lag, gap peak
		probe    time.Duration
		want     time.Duration
	}{
		"no load":         {want: 700 * time.Millisecond},
		"short delays":    {lag: peak{100 * time.Millisecond, began}, gap: peak{200 * time.Millisecond, began}, want: 700 * time.Millisecond},
		"a slow peer":     {gap: peak{time.Second, began}, want: 3 * time.Second},
		"long ago":        {lag: peak{time.Second, time.Second}, gap: peak{time.Second, time.Second}, want: 700 * time.Millisecond},
		"this node lags":  {lag: peak{time.Second, began + time.Hour}, want: 4 * time.Second},
		"its probe waits": {probe: began, want: time.Minute},
	} {
		k := &link{links: &Links{limits: Limits{}.withDefaults(), lag: lagMeter{peak: c.lag, began: c.probe}}, up: true, gaps: c.gap, ping: ping{at: began, open: true}}
		var waited time.Duration
		for waited < time.Minute && !k.silentLocked(began+waited, 0) {
			waited += 100 * time.Millisecond
		}
		if waited != c.want {
			t.Errorf("%s: down after %v, want %v", name, waited, c.want)
		}
	}
}
