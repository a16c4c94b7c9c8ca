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
			fast, slow  int  // reads in each sample
			preempted   bool // the disk answers the slow reads at once, and they wait for a processor
			least, most float64
			limit       bool
		}{
			{"fast reads", time.Minute, 100, 0, false, 1, 1, false},
			{"a few slow reads", time.Minute, 300, fewSlowReads + 1, false, 1, 1, false},
			{"a busy processor", time.Minute, 50, 50, true, 1, 1, false},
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
			if duty, queued := c.Duty(), c.Queued(); duty < step.least || duty > step.most || queued > 0.5 != step.limit {
				t.Errorf("after %s, the duty is %.2f, and reads have queued for %.2f of the time", step.name, duty, queued)
			}
		}
	})
}

func TestOnlyALastingQueueSaturatesADisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c DiskCongestion
		c.Saturated()
		for _, step := range []struct {
			name    string
			samples int
			waits   time.Duration // in each sample
			want    bool
		}{
			{"some slow reads", 20, sampleEvery / 4, false},
			{"a moment's queue", lastingQueue - 1, sampleEvery, false},
			{"a lasting queue", 1, sampleEvery, true},
			{"no queue", 1, 0, false},
		} {
			for range step.samples {
				c.WatchBackground(func() { <-time.After(step.waits) }, func() bool { return true })
				<-time.After(sampleEvery - step.waits)
				c.Saturated()
			}
			if got, duty := c.Saturated(), c.Duty(); got != step.want || duty != 1 {
				t.Errorf("after %s, Saturated is %v, and the duty %v", step.name, got, duty)
			}
		}
	})
}
