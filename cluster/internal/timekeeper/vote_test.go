package timekeeper

import "testing"

func TestVerdict(t *testing.T) {
	const right, ahead, behind, stopped = 100, 900, 10, 70
	running := func(wall, present int64) Vote { return Vote{Wall: wall, Present: present, Confirmed: true} }
	starting := func(wall, present int64) Vote { return Vote{Wall: wall, Present: present} }
	healthy := running(right, right)
	for name, tc := range map[string]struct {
		members int
		votes   []Vote
		want    int64 // 0: undecided
	}{
		"one clock is ahead":                     {3, []Vote{running(ahead, right), healthy, healthy}, right},
		"one clock is ahead, one node is down":   {3, []Vote{running(ahead, right), healthy}, right},
		"two of five are ahead, and cut off":     {5, []Vote{running(ahead, right), running(ahead, right)}, 0},
		"half of the clocks are ahead":           {4, []Vote{running(ahead, right), running(ahead, right), healthy, healthy}, right},
		"a majority steps":                       {3, []Vote{healthy, running(ahead, right), running(ahead, right)}, ahead},
		"a majority is corrected":                {3, []Vote{running(ahead, ahead), running(right, ahead), running(right, ahead)}, right},
		"a store is ahead":                       {3, []Vote{starting(right, ahead), healthy}, right},
		"a start beside an older node ahead":     {3, []Vote{starting(right, stopped), decodeVote(nil, ahead<<16)}, right},
		"a start with a slow clock":              {2, []Vote{starting(behind, stopped), healthy}, right},
		"a start in a minority":                  {5, []Vote{starting(ahead, stopped), healthy}, right},
		"a start beside two fast clocks of five": {5, []Vote{starting(right, stopped), starting(ahead, ahead), starting(ahead, ahead)}, right},
		"a start without peers":                  {3, []Vote{starting(ahead, stopped)}, 0},
		"all nodes start, and one clock is fast": {2, []Vote{starting(ahead, stopped), starting(right, stopped)}, right},
	} {
		for i, v := range tc.votes {
			tc.votes[i] = decodeVote(v.encode(), 0)
		}
		if got, decided := verdict(tc.votes, tc.members); decided != (tc.want != 0) || decided && got != tc.want {
			t.Errorf("%s: %d, decided: %v; want %d", name, got, decided, tc.want)
		}
	}
}
