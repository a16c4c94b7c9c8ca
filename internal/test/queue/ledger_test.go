package queue

import (
	"fmt"
	"testing"
	"time"
)

func TestJobText(t *testing.T) {
	j := Job{7, time.Unix(3, 5)}
	if got, err := ParseJob(j.String()); err != nil || got != j {
		t.Errorf("%v: %v", got, err)
	}
	for _, bad := range []string{"", "7", "x@1", "7@"} {
		if j, err := ParseJob(bad); err == nil {
			t.Errorf("%q is %v", bad, j)
		}
	}
}

func TestOutcome(t *testing.T) {
	l := NewLedger()
	start := time.Unix(100, 0)
	for i := range 5 {
		l.Acked(Job{Number: i})
	}
	for _, i := range []int{0, 1, 1, 1, 3, 9} { // nobody knows whether the push of 9 has succeeded
		l.Done(Job{i, start.Add(time.Duration(i) * time.Second)}, start.Add(time.Duration(10*i)*time.Second))
	}
	o := l.Outcome()
	if got := fmt.Sprint(o.Acked, o.Done, o.Again, o.Open, len(o.Took)); got != "5 4 1 [2 4] 4" {
		t.Error(got)
	}
	if p := Percentile(o.Took, 0.99, start, start.Add(4*time.Second)); p != 27*time.Second {
		t.Errorf("%v", p)
	}
	if p := Percentile(o.Took, 0.5, start.Add(-time.Second), start); p != 0 {
		t.Errorf("%v of nothing", p)
	}
}
