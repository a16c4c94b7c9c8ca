package view

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

// TestTickerRests checks, in virtual time, when the next tick comes after some needs.
func TestTickerRests(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name  string
		needs []time.Duration
		want  time.Duration
	}{
		{"nothing is needed", nil, maxInterval},
		{"a deadline after the rest", []time.Duration{800 * ms}, maxInterval},
		{"the earliest need counts", []time.Duration{70 * ms, 30 * ms, 50 * ms}, 30 * ms},
		{"a need at once", []time.Duration{30 * ms, 1, 20 * ms}, MinTickInterval},
	} {
		synctest.Test(t, func(t *testing.T) {
			tk := NewTicker(New(Options{}), 128, nil)
			tk.beginRest(tk.view.Time())
			for i, at := range c.needs {
				tk.Arm(63+i, timing.Time(at))
			}
			<-tk.timer.C
			if got := time.Duration(tk.view.Time()); got != c.want {
				t.Errorf("%s: the tick comes after %v, want %v", c.name, got, c.want)
			}
		})
	}
}

// TestTickerVisitsOnlyTimers: a partition stays armed, and ends each new rest in time, for as long as it has a timer. Its timer is not
// read before it can be due.
func TestTickerVisitsOnlyTimers(t *testing.T) { synctest.Test(t, testTickerVisitsOnlyTimers) }

func testTickerVisitsOnlyTimers(t *testing.T) {
	var timers [128]timing.Time
	read := false
	tk := NewTicker(New(Options{}), len(timers), func(i int) timing.Time { read = true; return timers[i] })
	at := 50 * timing.Millisecond
	tk.Arm(70, at)
	for _, c := range []struct {
		now, timer, until timing.Time
		armed             uint64
	}{{0, at, at, 1 << 6}, {at, 2 * at, 2 * at, 1 << 6}, {2 * at, 0, 2*at + timing.Time(maxInterval), 0}} {
		timers[70] = c.timer
		tk.beginRest(c.now)
		tk.EachDue(c.now, func(i int) { t.Errorf("partition %d is due too early", i) })
		if until, armed := timing.Time(tk.restsUntil.Load()), tk.armed[1].Load(); until != c.until || armed != c.armed {
			t.Errorf("timer %d: rests until %d with the bits %b, want %d and %b", c.timer, until, armed, c.until, c.armed)
		}
		if read != (c.now >= at) {
			t.Errorf("at %d: the timer was read: %t", c.now, read)
		}
	}
}

func TestDistantTimerOfANeighbourIsNotRead(t *testing.T) {
	timers := []timing.Time{10, 1000}
	var reads, steps [2]int
	tk := NewTicker(New(Options{}), len(timers), func(i int) timing.Time { reads[i]++; return timers[i] })
	step := func(i int) { steps[i], timers[i] = steps[i]+1, 0 }
	tk.Arm(0, timers[0])
	tk.Arm(1, timers[1])
	tk.EachDue(10, step)
	if reads[1] != 0 || steps != [2]int{1, 0} {
		t.Errorf("at the first timer: reads %v, steps %v", reads, steps)
	}
	tk.EachDue(1000, step)
	if steps != [2]int{1, 1} {
		t.Errorf("at the second timer: steps %v", steps)
	}
}
