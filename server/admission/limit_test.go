package admission

import (
	"testing"
	"time"
)

func TestQuickReadsDoNotHideTheBase(t *testing.T) {
	const trip = 25 * time.Millisecond
	l := newLimit(800*time.Millisecond, func() time.Duration { return trip })
	var now time.Duration
	for range 10 {
		l.use(minPlaces)
		l.observe(now+5*trip, 5*trip, minPlaces, false)
		now += 6 * trip
		l.observe(now, trip, 1, false)
	}
	if goal := time.Duration(l.goal()); goal < 5*trip {
		t.Errorf("the goal is %v, which no transaction can meet", goal)
	}
}
