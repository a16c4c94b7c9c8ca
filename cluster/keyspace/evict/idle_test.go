package evict

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

func TestSinceUse(t *testing.T) {
	const then = 1 << 30
	u := newUses(1, false, 0)
	u.Touch(1, then)
	for now, want := range map[int64]int64{then: 0, then + 80: 80, then - 3: 0} {
		if got, known := u.SinceUse(1, now); !known || got != want {
			t.Errorf("%d ticks later: %d, %v", now-then, got, known)
		}
	}
	if _, known := u.SinceUse(2, then); known {
		t.Error("a key that was never used has an idle time")
	}
}

// An unused key never looks used again, whether the years pass slowly or in steps of the clock.
func TestUsesPastTheirWraps(t *testing.T) {
	const then = 1<<34 - 7
	for _, step := range []int64{ticksPerHour/2 + 1, 6*ticksPerDay + 11, 400 * ticksPerDay} {
		lru, lfu := &Uses{lines: make([]line, 1)}, &Uses{lines: make([]line, 1), frequent: true}
		lru.Touch(1, then)
		lfu.Touch(1, then)
		for now := int64(then); now < then+10*365*ticksPerDay; now += step {
			lru.Touch(2, now)
			lru.Age(now)
			lfu.Age(now)
			idle, want := lru.Idle(1, now), min(now-then, maxIdle)
			if max(idle-want, want-idle) > ticksPerMinute || lru.Idle(2, now) != 0 || now > then && lfu.Counter(1, now) != 0 {
				t.Fatalf("after %d ticks in steps of %d: idle for %d and %d, counter %d", now-then, step, idle, lru.Idle(2, now), lfu.Counter(1, now))
			}
		}
	}
}

func TestIdleTimeRunsAfterClockStepsBack(t *testing.T) {
	const then, now = 1 << 34, 1<<34 - 40*ticksPerDay
	u := newUses(1, false, 0)
	u.Touch(1, then)
	u.Age(then)
	u.Age(now)
	if idle := u.Idle(1, now+80); idle != 80 {
		t.Errorf("idle for %d ticks, want 80", idle)
	}
}

func TestRunAgesUses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const week = 7 * 24 * time.Hour
		now := func() object.HLC { return object.HLCOf(time.Now().UnixMilli()) }
		e, key := New(Options{Now: now, Exempt: noDatabases}), make([]byte, object.ScanKeyLen)
		e.uses.Store(newUses(1, false, 0))
		e.Changed(key, true, now())
		go e.Run(t.Context())
		time.Sleep(week)
		if idle, _ := e.IdleTime(key, now()); idle != week.Milliseconds() {
			t.Errorf("after a week the key is idle for %d ms", idle)
		}
	})
}
