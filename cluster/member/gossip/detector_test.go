package gossip

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// A hold-down must never cost a majority: in a ring of three it ends when the third node fails, and two members are not held at once.
func TestHoldDownLeavesAMajority(t *testing.T) {
	now := time.Unix(1000, 0)
	table := newTable(1, DefaultHoldDown())
	link := func(id object.NodeID, up bool) {
		now = now.Add(time.Second)
		table.reported(now, id, up)
		table.judge(now)
	}
	flap := func(id object.NodeID, times int) {
		for range times {
			link(id, false)
			link(id, true)
		}
	}
	want := func(when, used string) {
		t.Helper()
		if got := fmt.Sprint(table.entries[2].state == Alive, table.entries[3].state == Alive); got != used {
			t.Errorf("%s: members 2 and 3 are used: %s, want %s", when, got, used)
		}
	}
	for id := object.NodeID(2); id <= 3; id++ {
		table.rose(now, id, announcement{incarnation: 1}, "")
		link(id, true)
	}
	flap(2, 5)
	want("2 has flapped", "false true")
	link(3, false)
	want("3 is down", "true false")
	table.rose(now, 3, announcement{incarnation: 2}, "")
	table.answered(now, 3, 2, time.Millisecond)
	table.judge(now)
	want("3 has restarted, and has no link yet", "true true")
	link(3, true)
	want("3 is back", "false true")
	flap(3, 6)
	want("3 has flapped more", "true false")
}

// Gossip and the link notice a quick restart in any order, and the link to the new life may fail at first.
func TestRestartIsOneFailure(t *testing.T) {
	for _, c := range []struct {
		events string
		falls  int // for each restart
	}{
		{"down heard met up", 1},
		{"down heard down up met", 1},
		{"heard down up met", 1},
		{"heard up down up met", 1}, // the link to the old life has not timed out yet
		{"down up met heard", 1},
		{"goodbye down heard down up met", 0},
	} {
		now, life := time.Unix(1000, 0), object.Incarnation(1)
		table := newTable(1, DefaultHoldDown())
		play := func(events string) {
			for event := range strings.FieldsSeq(events) {
				now = now.Add(100 * time.Millisecond)
				switch event {
				case "up", "down":
					table.reported(now, 2, event == "up")
				case "met":
					table.linkMet(2, life)
				case "goodbye":
					table.parting(2, life-1)
				case "heard":
					table.rose(now, 2, announcement{incarnation: life}, "")
					table.judge(now)
					table.answered(now, 2, life, time.Millisecond)
				}
				table.judge(now)
			}
		}
		for id := object.NodeID(3); id <= 4; id++ { // without them, this node would blame itself
			table.rose(now, id, announcement{incarnation: 1}, "")
			table.reported(now, id, true)
		}
		play("heard down up met")
		for restarts := 1; restarts <= 3; restarts++ {
			life++
			play(c.events)
			e, want := table.entries[2], restarts*c.falls
			if len(e.falls) != want || (e.doubt == Flapping) != (want == 3) {
				t.Errorf("%s, restart %d: %d failures, want %d; the doubt is %v", c.events, restarts, len(e.falls), want, e.doubt)
			}
		}
	}
}

// Gossip remembers nodes that have left the ring, and hears nodes that wait for admission. They own no partition.
func TestHoldDownIgnoresNodesOutsideTheRing(t *testing.T) {
	now := time.Now()
	falls := slices.Repeat([]time.Time{now}, 4)
	for name, outside := range map[string]*entry{
		"has left":    {id: 4},
		"has no link": {id: 4, up: true},
		"fails more":  {id: 4, up: true, link: linkUp, falls: falls},
	} {
		members := newTable(1, DefaultHoldDown())
		members.owners = []object.NodeID{1, 2, 3}
		members.sorted = []*entry{{id: 2, up: true, link: linkUp, falls: falls[:3]}, {id: 3, up: true, link: linkUp}, outside}
		members.holdDown()
		if !members.sorted[0].held.After(now) {
			t.Errorf("member 2 is not held down beside a node that %s", name)
		}
	}
}

func TestHoldDownNeedsASpareReplica(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network) {
		g := cluster(t, n, 3)[0]
		g.ReportLink(2, true)
		g.ReportLink(3, true)
		for range 3 {
			g.ReportLink(3, false)
			g.ReportLink(3, true)
		}
		for _, replicas := range []int{3, 2, 1} {
			g.SetOwners([]object.NodeID{1, 2, 3}, replicas)
			if want := replicas == 3; g.HeldDown(3) != want || g.Alive(3) == want || g.HeldDown(2) {
				t.Errorf("with %d replicas:\n%s", replicas, g.picture())
			}
		}
	})
}
