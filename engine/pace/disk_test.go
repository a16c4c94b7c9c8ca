package pace

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDiskDutyFollowsWaitingReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c DiskCongestion
		c.Duty()
		for _, step := range []struct {
			name        string
			lasts       time.Duration
			fast, slow  int // reads in each sample
			preempted   bool // the disk answers the slow reads at once, and they wait for a processor
			least, most float64
			limit       bool
		}{
			{"fast reads", time.Minute, 100, 0, false, 1, 1, false},
			{"a few slow reads", time.Minute, 300, fewSlowReads + 1, false, 1, 1, false},
			{"a busy processor", time.Minute, 50, 50, true, 1, 1, false},
			{"a moment's queue", 2 * sampleEvery, 50, 50, false, 0.2, 0.3, false},
			{"a short queue", time.Second, 50, 50, false, 0, 0.1, false},
			{"a lasting queue", time.Minute, 50, 50, false, 0, 0.01, true},
			{"fast reads again", diskRecovery / 2, 100, 0, false, 0.4, 0.6, false},
			{"no reads", time.Second, 0, 0, false, 1, 1, false},
		} {
			for range step.lasts / sampleEvery {
				for range step.fast {
					c.Watch(func() {}, func() bool { return true })
				}
				for range step.slow {
					go c.Watch(func() { <-time.After(2 * slowRead) }, func() bool { return !step.preempted })
				}
				<-time.After(sampleEvery)
				c.Duty()
			}
			if want := step.most <= 0.1; c.Saturated() != want {
				t.Errorf("after %s, Saturated is not %v", step.name, want)
			}
			if duty, queued := c.Duty(), c.Queued(); duty < step.least || duty > step.most || queued > 0.5 != step.limit {
				t.Errorf("after %s, the duty is %.2f, and reads have queued for %.2f of the time", step.name, duty, queued)
			}
		}
	})
}
