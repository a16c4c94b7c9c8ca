package timekeeper

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

func TestVerdict(t *testing.T) {
	const right = object.FirstEraTime + 1000
	const ahead, stopped, behind, unset, near = right + 800, right - 30, right - 90, 5, 3
	running := func(wall, present int64) Vote { return Vote{Wall: wall, Present: present, Confirmed: true} }
	starting := func(wall, present int64) Vote { return Vote{Wall: wall, Present: present} }
	in := func(era object.Era, v Vote) Vote { v.Era = era.ID(); return v }
	healthy, rebooted := running(right, right), starting(right, stopped)
	const confirmed, guessed = true, false
	for name, tc := range map[string]struct {
		members   int
		votes     []Vote
		want      int64
		confirmed bool
	}{
		"one clock is ahead":                   {3, []Vote{running(ahead, right), healthy, healthy}, right, confirmed},
		"one clock is ahead, one node is down": {3, []Vote{running(ahead, right), healthy}, right, confirmed},
		"two of five are ahead, and cut off":   {5, []Vote{running(ahead, right), running(ahead, right)}, right, confirmed},
		"half of the clocks are ahead":         {4, []Vote{running(ahead, right), running(ahead, right), healthy, healthy}, right, confirmed},
		"a majority steps":                     {3, []Vote{healthy, running(ahead, right), running(ahead, right)}, ahead, confirmed},
		"a majority is corrected":              {3, []Vote{running(ahead, ahead), running(right, ahead), running(right, ahead)}, right, confirmed},
		"a machine of a minority has slept":    {5, []Vote{running(right, behind), healthy}, right, confirmed},
		"one of two clocks runs fast":          {2, []Vote{running(right+near, right+near), healthy}, right, confirmed},
		"one of two machines has stood still":  {3, []Vote{healthy, running(behind, behind)}, right, guessed},
		"the own machine has stood still":      {3, []Vote{running(behind, behind), healthy}, behind, confirmed},
		"the clocks of a peer have jumped":     {3, []Vote{healthy, running(ahead, ahead)}, right, confirmed},
		"the own clocks have jumped":           {3, []Vote{running(ahead, ahead), healthy}, ahead, guessed},
		"a third member decides a tie":         {3, []Vote{running(ahead, ahead), healthy, healthy}, right, confirmed},
		"two of five have jumped":              {5, []Vote{healthy, running(ahead, ahead), running(ahead, ahead)}, right, confirmed},
		"one of the two that have jumped":      {5, []Vote{running(ahead, ahead), running(ahead, ahead), healthy}, ahead, guessed},
		"an outvoted jump takes the median":    {6, []Vote{running(ahead, ahead), running(right+near, right), healthy, healthy, healthy}, right, confirmed},
		"a jumped peer has begun an era":       {3, []Vote{healthy, in(1, running(ahead, ahead))}, right, confirmed},
		"a minority has missed a correction":   {5, []Vote{running(right, ahead), in(1, healthy)}, right, confirmed},

		"a store is ahead":          {3, []Vote{starting(right, ahead), healthy}, right, confirmed},
		"a start with a slow clock": {2, []Vote{starting(behind, stopped), healthy}, right, confirmed},
		"a start in a minority":     {5, []Vote{starting(ahead, stopped), healthy}, right, confirmed},
		"a join with a fast clock":  {2, []Vote{starting(ahead, 0), healthy}, right, confirmed},

		"a majority reboots":                  {3, []Vote{rebooted, starting(right+near, stopped)}, right, confirmed},
		"a start without peers":               {3, []Vote{starting(ahead, stopped)}, ahead, guessed},
		"two fast clocks of five start":       {5, []Vote{starting(ahead, stopped), starting(ahead, stopped)}, ahead, guessed},
		"a third node joins their guess":      {5, []Vote{rebooted, starting(ahead, ahead), starting(ahead, ahead)}, right, guessed},
		"two of three start, one is unset":    {3, []Vote{starting(unset, stopped), rebooted}, right, guessed},
		"two of three start, one is slow":     {3, []Vote{starting(behind, stopped), rebooted}, right, guessed},
		"both nodes start, one is fast":       {2, []Vote{starting(ahead, stopped), rebooted}, right, confirmed},
		"both nodes start, one is slow":       {2, []Vote{starting(behind, stopped), rebooted}, right, confirmed},
		"both nodes start, one is unset":      {2, []Vote{starting(unset, stopped), rebooted}, right, confirmed},
		"two of three start, both are unset":  {3, []Vote{starting(unset, behind), starting(unset, stopped)}, stopped, guessed},
		"no clock is set":                     {2, []Vote{starting(unset, behind), starting(unset, stopped)}, stopped, confirmed},
		"no era is left, and a guess returns": {3, []Vote{starting(ahead, ahead), in(object.LastEra, healthy)}, right, confirmed},
		"no era is left, and a node returns":  {3, []Vote{rebooted, in(object.LastEra, running(right, ahead))}, ahead, confirmed},
	} {
		for i, v := range tc.votes {
			tc.votes[i], _ = decodeVote(v.encode())
		}
		if got := verdict(tc.votes, tc.members, near); got.Time != tc.want || got.Confirmed != tc.confirmed {
			t.Errorf("%s: %d ms ahead, confirmed: %t", name, got.Time-right, got.Confirmed)
		}
	}
}

func TestVoteHasItsEra(t *testing.T) {
	wide := object.Era(20).ID()
	narrow, _ := wide.Next(true)
	if got, _ := decodeVote(Vote{Era: narrow}.encode()); got.Era != narrow {
		t.Errorf("a narrow era arrives as %#x", got.Era)
	}
}

func TestVoteCarriesItsLead(t *testing.T) {
	if got, ok := decodeVote(Vote{Lead: 5000}.encode()); !ok || got.Lead != 5000 {
		t.Errorf("got %+v", got)
	}
}

// If a slow answer could support a wrong clock, its node would step forth and back with the network's delay.
func TestSlowAnswerSupportsThePresent(t *testing.T) {
	const present = 10_000
	answer := Answer{Vote: Vote{Wall: present, Present: present}, Received: 900 * time.Millisecond}
	if got := answer.at(answer.Received, Vote{Wall: present + 800, Present: present}); got.Wall != present {
		t.Errorf("beside a fast clock, the answer shows %d", got.Wall)
	}
	if got := answer.at(answer.Received, Vote{Wall: present + 800}); got.Wall != present+800 {
		t.Errorf("at a start, the answer shows %d", got.Wall)
	}
}
