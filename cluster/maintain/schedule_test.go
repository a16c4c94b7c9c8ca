package maintain

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/datatype/object"
)

func TestSchedulesSurviveWrongClocks(t *testing.T) {
	const week = 7 * 24 * time.Hour
	now := time.Now().Add(-10 * week) // this node's wall clock is ahead
	o := AuditOptions{Interval: week, NowMillis: now.UnixMilli}
	for ago, want := range map[time.Duration]bool{2 * week: true, time.Hour: false, -time.Second: false, -52 * week: true} {
		last := now.Add(-ago).UnixMilli()
		if got := o.scheduled(&repair.AuditStatus{Ended: object.LastEra.At(last)}); got != want {
			t.Errorf("%v after an audit, the next audit is due: %t", ago, got)
		}
		if wait := (scrubRecord{SinceMs: last, Scrubbed: true}).wait(now, week); wait > week {
			t.Errorf("%v after a scrub, the next scrub waits for %v", ago, wait)
		}
	}
}
