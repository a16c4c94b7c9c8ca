package turn

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// A queue is ordered by how long each waiter has waited, and only its first waiter is woken. Each type has a queue of its own.
func TestOrder(t *testing.T) {
	var q Queues
	var woken []string
	join := func(name string, since object.HLC, reachable bool, id uint64, queues ...string) *Place {
		p := &Place{Since: since, Queues: queues, Wake: func() bool { woken = append(woken, name); return reachable }}
		if id != 0 {
			p.ID = ID{Node: 2, N: id}
			p.Left = func() { woken = append(woken, name+" left") }
		}
		if !q.Add(p) {
			t.Errorf("%s has no place", name)
		}
		return p
	}
	late := join("late", 30, true, 0, "k")
	first := join("first", 10, true, 0, "k", "other")
	join("dead", 5, false, 8, "k")
	join("ranked", 7, true, 0, NameOf([]byte("k"), object.TypeSortedSet))
	away := join("away", 20, true, 9, "k")
	write := func() { q.Written([]byte("k")) }
	for i, step := range []struct {
		do   func()
		want string
	}{
		{write, "[ranked dead dead left first]"},
		{write, "[ranked first]"},
		{func() { q.Written([]byte("none")) }, "[]"},
		{func() { q.Refresh(late) }, "[]"},
		{func() { q.Refresh(first) }, "[first]"},
		{func() { q.Leave(first, true) }, "[away]"},
		{func() { q.Written([]byte("other")) }, "[]"},
		{write, "[ranked]"}, // away knows already, and keeps its turn
		{func() { q.Refresh(away) }, "[]"},
		{write, "[ranked away]"},
		{func() { away = join("again", 20, true, 10, "k") }, "[away left]"}, // as an older node asks
		{write, "[ranked again]"},
		{func() { q.LeaveAway(away.ID, nil) }, "[again left late]"},
	} {
		woken = nil
		step.do()
		if got := fmt.Sprint(woken); got != step.want {
			t.Errorf("step %d woke %s, want %s", i, got, step.want)
		}
	}
	if q.Len() != 2 {
		t.Errorf("%d keys are waited for", q.Len())
	}
}
