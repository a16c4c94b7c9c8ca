package archive

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func flushAt(seconds int64, db uint8) Flush {
	at := second(0, seconds)
	return Flush{Period{at, at}, object.DBSetOf(db)}
}

func TestFlushHasTheUsersOfItsTimeAndDatabases(t *testing.T) {
	a, b := NewReport("ring", 1), NewReport("ring", 2)
	a.NoteFlusher(Flusher{flushAt(10, 0), "ann"})
	a.NoteFlusher(Flusher{flushAt(11, 0), "ann"})
	a.NoteFlusher(Flusher{flushAt(11, 1), "cat"})
	a.NoteFlusher(Flusher{flushAt(20, 0), "dan"})
	b.NoteFlusher(Flusher{flushAt(10, 0), "bob"})
	b.NoteFlusher(Flusher{flushAt(10, 0), "ann"})
	timeline := NewTimeline([]*Report{a.Clone(), b})
	for f, want := range map[Flush]string{flushAt(10, 0): "ann bob", flushAt(12, 0): "ann", flushAt(11, 1): "cat", flushAt(15, 0): ""} {
		if got := strings.Join(timeline.UsersOf(f), " "); got != want {
			t.Errorf("%+v has the users %q, want %q", f, got, want)
		}
	}
	if len(a.Flushers) != 3 {
		t.Errorf("a series is not joined: %+v", a.Flushers)
	}
	for i := range 2 * maxFlushes {
		a.NoteFlusher(Flusher{flushAt(30, 0), strconv.Itoa(i)})
	}
	if len(a.Flushers) != maxFlushes || a.Flushers[0].User != strconv.Itoa(maxFlushes) {
		t.Errorf("%d flushers from %+v on", len(a.Flushers), a.Flushers[0])
	}
}
