package usage

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
)

// feed gives a window its readings.
type feed struct {
	window
	now reading
}

func newFeed(length time.Duration) *feed {
	return &feed{window{length: length}, reading{at: time.Unix(1000, 0), operations: []uint64{0, 0}, epoch: 1}}
}

// run keeps so many of two cores busy for n intervals.
func (f *feed) run(n int, cores float64) cluster.Usage {
	for range n {
		f.now.at = f.now.at.Add(f.interval())
		f.now.busy += time.Duration(cores * float64(f.interval()))
		f.now.operations = []uint64{f.now.operations[0] + 30, f.now.operations[1] + 70}
		f.now.overloaded++
		f.add(f.now)
	}
	u := cluster.Usage{Cores: 2}
	f.report(&u)
	return u
}

func TestUsageWindow(t *testing.T) {
	f := newFeed(5 * time.Minute)
	f.run(35, 0.1)
	f.run(1, 1)
	f.now.wait, f.now.diskLimit = 2*longWait, true
	want := cluster.Usage{
		Cores: 2, WindowMillis: 300_000, FullWindowMillis: 300_000, BusyMille: 65, PeakMille: 500, Operations: 3000, Overloaded: 30,
		BacklogMille: 200, DiskLimitMille: 200, HotPartition: 1, HotOperations: 2100,
	}
	if got := f.run(6, 0.1); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// The advice removes no node before nine tenths of the window.
func TestWindowsFill(t *testing.T) {
	for length := 20 * time.Second; length <= time.Hour; length += length / 3 {
		if u := newFeed(length).run(370, 1); u.WindowMillis <= u.FullWindowMillis*9/10 || u.WindowMillis > u.FullWindowMillis {
			t.Errorf("a window of %v covers %d ms", length, u.WindowMillis)
		}
	}
}

func TestStartsAndMovesDoNotCount(t *testing.T) {
	f := newFeed(30 * time.Second)
	check := func(after string, moved uint64) {
		f.run(2, 2)
		if u := f.run(3, 0.1); u.WindowMillis != 6000 || u.PeakMille != 50 || u.AfterMove != moved {
			t.Errorf("after %s: %+v", after, u)
		}
	}
	check("the start", 0)
	f.now.epoch++
	check("a change between two readings", 1)
	f.now.moving = true
	f.run(20, 2)
	f.now.moving = false
	check("a long move", 1)
}

func TestStrainIsRememberedForADay(t *testing.T) {
	f := newFeed(time.Minute)
	f.now.wait = 2 * longWait
	f.run(10, 0.5)
	f.now.wait, f.now.epoch = 0, 2
	if u := f.run(30, 0.1); u.StrainMillicores != 500 {
		t.Errorf("after a move: %+v", u)
	}
	f.now.at = f.now.at.Add(strainMemory)
	if u := f.run(1, 0.1); u.StrainMillicores != 0 {
		t.Errorf("after a day: %+v", u)
	}
}
