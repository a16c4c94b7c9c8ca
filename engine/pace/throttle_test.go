package pace

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDutyFollowsWaitingCommands(t *testing.T) {
	var before reading
	for name, c := range map[string]struct {
		passed     time.Duration
		operations int64
		late       uint64 // of 1,000
		want       float64
	}{
		"commands wait":             {sampleEvery, 1000, 50, 0.25},
		"a rare wait":               {recovery / 4, 10_000, 1, 0.75},
		"a long calm":               {time.Minute, 1e6, 0, 1},
		"only background work runs": {sampleEvery, 3, 500, 1},
	} {
		now := reading{at: before.at.Add(c.passed), operations: c.operations, ready: 1000, late: c.late}
		if got := nextDuty(0.5, before, now); got != c.want {
			t.Errorf("%s: the duty goes from 0.5 to %v, want %v", name, got, c.want)
		}
	}
}

func TestThrottledWorkerGetsItsDuty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const steps, step = 10, time.Millisecond
		w := new(Pacer).Throttled(1, &Throttle{Duty: func() float64 { return 0.25 }})
		began := time.Now()
		for range steps {
			<-time.After(step)
			w.Yield()
		}
		if took := time.Since(began); took != 4*steps*step {
			t.Errorf("%v of work took %v at a quarter of the time", steps*step, took)
		}
	})
}

// However many workers a team has, together they keep their duty while commands wait.
func TestTeamSharesItsDuty(t *testing.T) {
	for _, c := range []struct {
		workers, processors int
		duty, want          float64 // want is in processors
	}{{1, 1, 0.25, 0.25}, {12, 1, 0.25, 0.25}, {12, 4, 0.25, 1}, {2, 16, 0.25, 0.5}, {12, 1, 1, 12}} {
		synctest.Test(t, func(t *testing.T) {
			const period, turn = 10 * time.Second, time.Millisecond
			throttle := Throttle{Duty: func() float64 { return c.duty }, Team: NewTeam(c.processors)}
			var turns atomic.Int64
			var workers sync.WaitGroup
			for range c.workers {
				workers.Go(func() {
					for began := time.Now(); time.Since(began) < period; turns.Add(1) {
						time.Sleep(turn)
						time.Sleep(throttle.rest(turn))
					}
				})
			}
			workers.Wait()
			if got := float64(turns.Load()) * turn.Seconds() / period.Seconds(); got < c.want*0.98 || got > c.want*1.02 {
				t.Errorf("%+v: the workers took %.2f processors", c, got)
			}
		})
	}
}
