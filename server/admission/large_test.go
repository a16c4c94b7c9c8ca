package admission

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Each large operation takes longer than a stuck one, and all share the processor in turns.
func TestSlowLargeOperationsAdmitNoFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cpu processor
		gates := []*Gate{newGate(), newGate(), newGate()}
		const turns, turn = 30, 10 * ms
		flood := &crowd{gates: gates, clients: 60, places: 500, work: func() {
			for range turns {
				cpu.work(turn)
			}
		}}
		lone := &crowd{gates: gates, clients: 1, places: 1, work: func() { cpu.work(ms / 10) }}
		run(t, time.Minute, flood, lone)
		if done, possible := len(flood.running), int(30*time.Second/(turns*turn)); done < possible*9/10 {
			t.Fatalf("%d of %d possible commands have run", done, possible)
		}
		if running, total := slices.Max(flood.running), slices.Max(lone.total); running > 4*turns*turn || total > 4*turn {
			t.Errorf("a large command has run for %v, and a small command has taken %v", running, total)
		}
		if total := slices.Max(flood.total); total > 61*turns*turn+time.Second {
			t.Errorf("a large command has lost its turn, and taken %v", total)
		}
	})
}

func TestStuckLargeOperationGivesWayBySize(t *testing.T) {
	for _, c := range []struct {
		stuck, next int
		wait        time.Duration
	}{
		{10_000, manyPlaces, timeout / 2},
		{10_000, 4 * firstPlaces, 2 * timeout},
		{4 * firstPlaces, 10_000, 2 * timeout},
		{10_000, 10_000, longestPatience},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGate()
			var stuck, ahead, next Ticket
			g.Enter(&stuck, CostOf(c.stuck, 0), nil)
			if c.next < c.stuck {
				go g.Enter(&ahead, CostOf(c.stuck, 0), nil)
				defer time.Sleep(MaxWait)
			}
			synctest.Wait()
			if waited, ok := g.Enter(&next, CostOf(c.next, 0), nil); !ok || waited < c.wait || waited > c.wait+timeout/4+lookAfter {
				t.Errorf("%+v has waited for %v, and was admitted: %v", c, waited, ok)
			}
		})
	}
}

func TestDistantLargeOperationsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trip = 100 * ms
		var running, most atomic.Int64
		c := &crowd{gates: []*Gate{newGate()}, clients: 10, places: 500, work: func() {
			most.Store(max(most.Load(), running.Add(1)))
			time.Sleep(20 * trip)
			running.Add(-1)
		}}
		c.gates[0].limit.roundTrip = func() time.Duration { return trip }
		run(t, 20*time.Second, c)
		if most.Load() < 3 {
			t.Errorf("%d operations have run at once", most.Load())
		}
	})
}
