package admission

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// All tests run in virtual time.

const (
	ms      = time.Millisecond
	timeout = 800 * ms
)

func newGate() *Gate {
	began := time.Now()
	return New(Options{Timeout: timeout, MaxBytes: 1 << 20, Now: func() time.Duration { return time.Since(began) }})
}

// processor does the work of all nodes, in the order of arrival.
type processor struct {
	mu   sync.Mutex
	free time.Time
}

func (p *processor) work(d time.Duration) {
	p.mu.Lock()
	if now := time.Now(); p.free.Before(now) {
		p.free = now
	}
	p.free = p.free.Add(d)
	left := time.Until(p.free)
	p.mu.Unlock()
	time.Sleep(left)
}

// crowd is a number of clients that repeat one kind of work.
type crowd struct {
	gates           []*Gate
	user            string
	clients, places int
	work            func()
	fails           bool

	mu             sync.Mutex
	running, total []time.Duration // of the work that has ended in the second half of the run; total includes the wait
}

func run(t *testing.T, d time.Duration, crowds ...*crowd) {
	t.Helper()
	var wg sync.WaitGroup
	start := time.Now()
	for _, c := range crowds {
		for i := range c.clients {
			wg.Go(func() {
				ticket := Ticket{User: c.user}
				for g := c.gates[i%len(c.gates)]; time.Since(start) < d; {
					began := time.Now()
					waited, ok := g.Enter(&ticket, CostOf(c.places, 0), nil)
					if !ok {
						t.Error("refused")
						return
					}
					c.work()
					g.Leave(&ticket, c.fails)
					if at := time.Since(start); at > d/2 && at <= d {
						c.mu.Lock()
						c.running, c.total = append(c.running, time.Since(began)-waited), append(c.total, time.Since(began))
						c.mu.Unlock()
					}
				}
			})
		}
	}
	wg.Wait()
}

// Three nodes share one processor. They keep it busy, no operation nears its deadline, and clients with short requests overtake the pipelines.
func TestOverloadWaitsOutside(t *testing.T) {
	for _, each := range []time.Duration{ms / 10, ms / 2} {
		synctest.Test(t, func(t *testing.T) {
			var cpu processor
			gates := []*Gate{newGate(), newGate(), newGate()}
			flood := &crowd{gates: gates, clients: 600, places: 16, work: func() { cpu.work(16 * each) }}
			lone := &crowd{gates: gates, clients: 1, places: 1, work: func() { cpu.work(each) }}
			short := &crowd{gates: gates, clients: 1, places: 4, work: func() { cpu.work(4 * each) }}
			run(t, time.Minute, flood, lone, short)
			if done, possible := len(flood.running), int(30*time.Second/(16*each)); done < possible*9/10 {
				t.Errorf("%v each: %d of %d possible pipelines have run", each, done, possible)
			}
			if running, total := slices.Max(flood.running), slices.Max(append(lone.total, short.total...)); running > timeout/4 || total > timeout/4 {
				t.Errorf("%v each: a pipeline has run for %v, and a short request has taken %v", each, running, total)
			}
		})
	}
}

// A light user meets neither the queue of another user's flood, nor 50 ms of its admitted work. The flood still keeps the processor busy.
func TestLightUserBesideAFlood(t *testing.T) {
	const each = ms / 50
	for _, places := range []int{1, 100} {
		synctest.Test(t, func(t *testing.T) {
			var cpu processor
			gates := []*Gate{newGate()}
			flood := &crowd{gates: gates, user: "batch", clients: 5000 / places, places: places, work: func() { cpu.work(time.Duration(places) * each) }}
			light := &crowd{gates: gates, user: "app", clients: 4, places: 1, work: func() { cpu.work(each) }}
			run(t, 2*time.Second, flood, light)
			if took := slices.Max(light.total); took > 2*sharedTarget {
				t.Errorf("beside pipelines of %d, a command has taken %v", places, took)
			}
			if done, possible := len(flood.total)*places, int(time.Second/each); done < possible*9/10 {
				t.Errorf("in pipelines of %d, %d of %d possible commands have run", places, done, possible)
			}
		})
	}
}

// Users get equal time within a factor of two, whatever their numbers of connections and their kinds of work.
func TestUsersShareTheTime(t *testing.T) {
	const each = ms / 4
	for name, crowds := range map[string][]struct{ clients, places int }{
		"connections": {{500, 1}, {30, 1}},
		"pipelines":   {{100, 100}, {2, 100}},
		"kinds":       {{100, 16}, {100, 4}, {100, 1}},
		"depths":      {{50, 100}, {200, 1}},
		"many users":  slices.Repeat([]struct{ clients, places int }{{3, 4}}, 60),
	} {
		synctest.Test(t, func(t *testing.T) {
			var cpu processor
			var all []*crowd
			gates := []*Gate{newGate()}
			for i, c := range crowds {
				work := func() { cpu.work(time.Duration(c.places) * each) }
				all = append(all, &crowd{gates: gates, user: strconv.Itoa(i), clients: c.clients, places: c.places, work: work})
			}
			run(t, 6*time.Second, all...)
			var done []int
			for _, c := range all {
				done = append(done, len(c.total)*c.places)
			}
			if slices.Max(done) > 2*slices.Min(done) {
				t.Errorf("%s: the users have run %v commands", name, done)
			}
		})
	}
}

func TestGoalReturnsWhenOneUserIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cpu processor
		g := newGate()
		visitor := Ticket{User: "visitor"}
		g.Enter(&visitor, CostOf(1, 0), nil)
		g.Leave(&visitor, false)
		flood := &crowd{gates: []*Gate{g}, clients: 500, places: 4, work: func() { cpu.work(ms) }}
		run(t, 6*activeFor, flood)
		if least := slices.Min(flood.running); least < longestTarget/2 || len(g.users) != 1 || len(g.byName) != 1 {
			t.Errorf("an operation has run for %v, and %d users are active", least, len(g.users))
		}
	})
}

// The lowest limits of all nodes together already miss the goal. Each node takes the load of the others for its base.
func TestNodesDoNotRaiseEachOthersGoalsWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cpu processor
		c := &crowd{gates: []*Gate{newGate(), newGate(), newGate()}, clients: 1500, places: 1, work: func() { cpu.work(5 * ms) }}
		run(t, 2*time.Minute, c)
		if longest := slices.Max(c.running); longest > timeout*3/4 {
			t.Errorf("an operation has run for %v", longest)
		}
	})
}

// A delay that does not come from load must not limit the number of operations.
func TestDistanceIsNoLoad(t *testing.T) {
	for _, trip := range []time.Duration{60 * ms, 130 * ms, 350 * ms} {
		synctest.Test(t, func(t *testing.T) {
			c := &crowd{gates: []*Gate{newGate()}, clients: 300, places: 1, work: func() { time.Sleep(trip) }}
			if trip > timeout/6 { // a slow disk or tier may take up to that time
				c.gates[0].limit.roundTrip = func() time.Duration { return trip / 4 }
			}
			run(t, 100*trip, c)
			if took := slices.Max(c.total); took > trip {
				t.Errorf("with a round trip of %v, a command has taken %v", trip, took)
			}
		})
	}
}

// The lower goal of several users must not limit the operations either.
func TestSlowDiskIsNoLoadForSeveralUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sync = 15 * ms
		gates := []*Gate{newGate()}
		busy := &crowd{gates: gates, user: "a", clients: 300, places: 1, work: func() { time.Sleep(sync) }}
		other := &crowd{gates: gates, user: "b", clients: 1, places: 1, work: func() { time.Sleep(sync) }}
		run(t, 100*sync, busy, other)
		if took := slices.Max(busy.total); took > sync {
			t.Errorf("a command has taken %v", took)
		}
	})
}

// Clients whose keys are on a dead node, or locked, do not keep the places from the other clients.
func TestStuckOperationsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gates := []*Gate{newGate()}
		stuck := &crowd{gates: gates, clients: 500, places: 1, work: func() { time.Sleep(4 * time.Second) }, fails: true}
		healthy := &crowd{gates: gates, clients: 20, places: 1, work: func() { time.Sleep(5 * ms) }}
		run(t, 20*time.Second, stuck, healthy)
		if done, possible := len(healthy.total), 20*int(10*time.Second/(5*ms)); done < possible/2 {
			t.Errorf("%d of %d possible commands have run", done, possible)
		}
	})
}

// While a replica pauses, the quick reads of another client do not open the gate for all waiting pipelines.
func TestPauseAdmitsNoFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gates, most := []*Gate{newGate()}, 0
		paused := &crowd{gates: gates, clients: 50, places: 16, work: func() { time.Sleep(350 * ms) }}
		reader := &crowd{gates: gates, clients: 1, places: 1, work: func() { time.Sleep(ms / 10); most = max(most, gates[0].Stats().Running) }}
		var wg sync.WaitGroup
		wg.Go(func() { run(t, 300*ms, paused) })
		run(t, 300*ms, reader)
		wg.Wait()
		if most > firstPlaces+16 {
			t.Errorf("%d places were taken", most)
		}
	})
}

// The limit that cheap commands have earned does not admit a later burst of costly commands.
func TestLimitEndsWithItsLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate()
		run(t, 200*ms, &crowd{gates: []*Gate{g}, clients: 1000, places: 1, work: func() { time.Sleep(10 * ms) }})
		if s := g.Stats(); s.Limit < 1000 {
			t.Fatalf("under load: %+v", s)
		}
		time.Sleep(time.Second)
		var ticket Ticket
		g.Enter(&ticket, CostOf(1, 0), nil)
		if s := g.Stats(); s.Limit != firstPlaces {
			t.Errorf("after a pause: %+v", s)
		}
	})
}

// Slot 0 is healthy, slot 1 stalls for three seconds, and slot 2 for ever.
func TestLargeValuesWaitForAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, end := newGate(), time.Now().Add(3*time.Second)
		g.stalled = func(slot object.Slot) bool { return slot == 2 || slot == 1 && time.Now().Before(end) }
		var wg sync.WaitGroup
		for _, c := range []struct {
			cost  Cost
			slots []object.Slot
			wait  time.Duration
		}{
			{CostOf(1, bulkBytes), []object.Slot{2}, MaxWait},
			{CostOf(1, bulkBytes), []object.Slot{1}, 3 * time.Second},
			{CostOf(2, bulkBytes), []object.Slot{0, 1}, 3 * time.Second},
			{CostOf(1, bulkBytes), []object.Slot{0}, 0},
			{CostOf(1, 100), []object.Slot{1}, 0},
			{CostOf(50, 5000), []object.Slot{1}, 0},
		} {
			wg.Go(func() {
				ticket := Ticket{Slots: c.slots}
				waited, ok := g.Enter(&ticket, c.cost, nil)
				if ok != (c.wait < MaxWait) || waited < c.wait || waited > c.wait+c.wait/10 {
					t.Errorf("%+v has waited for %v, and was admitted: %v", c, waited, ok)
				}
			})
			synctest.Wait()
		}
		wg.Wait()
	})
}

func TestBytesOrderAndRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate()
		var huge [2]Ticket
		for i := range huge {
			if _, ok := g.Enter(&huge[i], CostOf(1, 1<<30), nil); !ok {
				t.Fatal("one large command shuts out the next")
			}
		}
		var order []int
		var refused atomic.Int64
		enter := func(i int) {
			var ticket Ticket
			waited, ok := g.Enter(&ticket, CostOf(1, 1<<30), nil)
			if ok {
				order = append(order, i)
				g.Leave(&ticket, false)
			} else if waited >= MaxWait && waited < MaxWait+timeout && !ticket.Held() {
				refused.Add(1)
			}
		}
		for i := range 4 {
			go enter(i)
			time.Sleep(MaxWait / 3)
		}
		synctest.Wait() // the second command is refused at this instant
		if s := g.Stats(); s.Waiting+int(refused.Load()) != 4 || s.Wait < MaxWait*2/3 || s.Running != 0 || s.Bytes != 1<<20 {
			t.Errorf("while the bytes are taken: %+v", s)
		}
		time.Sleep(time.Second)
		g.Leave(&huge[0], false)
		synctest.Wait()
		if refused.Load() != 2 || !slices.Equal(order, []int{2, 3}) {
			t.Errorf("%d refused, and %v admitted", refused.Load(), order)
		}
	})
}

func TestLatePeerFreesAllPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var verdicts atomic.Uint64
		began := time.Now()
		g := New(Options{Timeout: timeout, MaxBytes: 1 << 20, Now: func() time.Duration { return time.Since(began) }, Lateness: verdicts.Load})
		stuck := make([]Ticket, firstPlaces)
		for i := range stuck {
			g.Enter(&stuck[i], CostOf(1, 0), nil)
		}
		time.AfterFunc(25*ms, func() { verdicts.Add(1) })
		var next Ticket
		if waited, _ := g.Enter(&next, CostOf(1, 0), nil); waited < 25*ms || waited > 25*ms+lookAfter {
			t.Errorf("the next command has waited for %v", waited)
		}
		time.Sleep(200 * ms)
		for i := range stuck {
			g.Leave(&stuck[i], false)
		}
		if s := g.Stats(); s.Running != 1 || s.Limit != firstPlaces {
			t.Errorf("the commands for the late peer have left %+v", s)
		}
	})
}
