package machine

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"
)

func TestPolicy(t *testing.T) {
	const ms = time.Millisecond
	var p policy
	for _, phase := range []struct {
		name  string
		lasts time.Duration
		load  float64
		each  sample
		one   bool
	}{
		{"idle", time.Minute, 0.01, sample{}, false},
		{"light load", 250 * ms, 0.3, sample{}, true},
		{"a pause", 900 * ms, 0, sample{}, true},
		{"load between the thresholds, from below", time.Minute, 0.8, sample{}, true},
		{"a full core", 40 * ms, 1, sample{}, false},
		{"load between the thresholds, from above", time.Minute, 0.8, sample{}, false},
		{"many cores", time.Minute, 7, sample{}, false},
		{"a short dip", 750 * ms, 0.1, sample{}, false},
		{"a long dip", 250 * ms, 0.1, sample{}, true},
		{"a sudden flood", 200 * ms, 1, sample{}, false},
		{"calm after the flood", time.Second, 0.3, sample{}, true},
		{"a busy moment of the machine", 100 * ms, 0.3, sample{waited: 30 * ms}, true},
		{"a long command", ms, 1, sample{waited: 30 * ms}, false},
		{"calm after the command", time.Second, 0.3, sample{}, true},
		{"a starved thread", starvedFor, 0.3, sample{waited: 30 * ms}, false},
		{"repeated long work", time.Minute, 0.3, sample{longWork: true}, false},
		{"calm after long work", time.Second, 0.3, sample{}, true},
		{"idle again", 2 * time.Second, 0, sample{}, false},
	} {
		for s, left := phase.each, phase.lasts; left > 0; left -= s.took {
			s.took = p.interval() + s.waited
			s.used = time.Duration(phase.load * float64(s.took))
			p.observe(s)
		}
		if p.one != phase.one {
			t.Fatalf("%s: one core is %v, at a load of %.2f", phase.name, p.one, p.load)
		}
	}
}

// onOneCore returns how many cores the process has otherwise.
func onOneCore(t *testing.T) (all int) {
	runtime.SetDefaultGOMAXPROCS()
	if all = runtime.GOMAXPROCS(0); all == 1 {
		t.Skip("the machine has one core")
	}
	process.longWork.Store(false)
	process.use(true)
	if got := runtime.GOMAXPROCS(0); got != 1 || LimitCores() != all {
		t.Fatalf("%d cores are in use and the limit is %d, want 1 and %d", got, LimitCores(), all)
	}
	return all
}

func TestLongWorkGetsAllCoresAtOnce(t *testing.T) {
	all := onOneCore(t)
	UseAllCores()
	process.use(true) // by a sample from before the call
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("%d cores are in use, want %d", got, all)
	}
}

func TestGovernLeavesAllCores(t *testing.T) {
	all := onOneCore(t)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { GovernCores(ctx) })
	stop()
	running.Wait()
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("%d cores are in use, want %d", got, all)
	}
}
