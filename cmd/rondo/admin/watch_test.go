package admin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/datatype/object"
)

// Every partition counts in exactly one of the figures, also if one of two replicas is lost.
func TestReach(t *testing.T) {
	for name, tc := range map[string]struct {
		copies, alive int
		want          string
	}{
		"two, both alive":      {2, 2, "4 with all copies, 0 with a majority of them, 0 with fewer, 0 with none"},
		"two, one dead":        {2, 1, "0 with all copies, 0 with a majority of them, 4 with fewer, 0 with none"},
		"two, both dead":       {2, 0, "0 with all copies, 0 with a majority of them, 0 with fewer, 4 with none"},
		"three, one dead":      {3, 2, "0 with all copies, 4 with a majority of them, 0 with fewer, 0 with none"},
		"three, two are dead":  {3, 1, "0 with all copies, 0 with a majority of them, 4 with fewer, 0 with none"},
		"four, half are dead":  {4, 2, "0 with all copies, 0 with a majority of them, 4 with fewer, 0 with none"},
		"one that is no other": {1, 1, "4 with all copies, 0 with a majority of them, 0 with fewer, 0 with none"},
	} {
		var list []object.NodeID
		alive := map[object.NodeID]bool{}
		for i := range tc.copies {
			id := object.NodeID(i + 1)
			list = append(list, id)
			alive[id] = i < tc.alive
		}
		p := adminapi.Ring{Partitions: 4, Slots: 4096, Stage: "stable", Members: []adminapi.Member{{ID: "1"}}}
		p.CountPartitions(adminapi.Replicas{Lists: [][]object.NodeID{list, list, list, list}}, alive)
		if out := ringText(&p, false); !strings.Contains(out, "4 partitions of 4096 slots: "+tc.want+"\n") {
			t.Errorf("%s:\n%s", name, out)
		}
	}
}

func watchDone(p adminapi.Ring, from uint64, node string, leaves bool) bool {
	return (&ringGoal{from: from, node: node, leaves: leaves}).reached(&p)
}

// asAsked returns a page as rondo admin reads it.
func asAsked(t *testing.T, p adminapi.Ring) (read adminapi.Ring) {
	body, err := json.Marshal(p)
	if err == nil {
		err = json.Unmarshal(body, &read)
	}
	if err != nil {
		t.Fatal(err)
	}
	return read
}

// A change is over only after the former owners have cleared their rows, and the text says what is still missing.
func TestConclude(t *testing.T) {
	for name, tc := range map[string]struct {
		change  func(p *adminapi.Ring)
		cleared bool
		text    string
	}{
		"at rest":                {nil, true, "nothing is left to be cleared"},
		"one has yet to look":    {func(p *adminapi.Ring) { p.Members[1].MovesEpoch = 6 }, false, "waiting for a cleanup report from n2"},
		"two have":               {func(p *adminapi.Ring) { p.Members[0].MovesEpoch, p.Members[1].MovesEpoch = 6, 0 }, false, "cleanup report from n1, n2"},
		"copying":                {func(p *adminapi.Ring) { p.Stage = "copying" }, false, ""},
		"one clears":             {func(p *adminapi.Ring) { p.Members[1].PartitionsLeft, p.Members[1].PartitionsDone = 3, 1 }, false, "settled; 3 partitions are still to be cleared from nodes that held them before: n2 1/4"},
		"a dead one would":       {func(p *adminapi.Ring) { p.Members[1].PartitionsLeft, p.Members[1].Alive = 3, false }, true, ""},
		"one is behind":          {func(p *adminapi.Ring) { p.Members[0].Adopted, p.Members[0].MovesEpoch = 6, 6 }, false, "n1 is at epoch 6"},
		"one says nothing":       {func(p *adminapi.Ring) { p.Members[0].Adopted, p.Members[0].MovesEpoch = 0, 0 }, false, "cleanup report from n1"},
		"a dead one said little": {func(p *adminapi.Ring) { p.Members[0].Alive, p.Members[0].MovesEpoch = false, 6 }, true, ""},
		"one leaves":             {func(p *adminapi.Ring) { p.Members[0].Leaving = true }, false, "n1 leaves once"},
		"a dead one was to":      {func(p *adminapi.Ring) { p.Members[0].Leaving, p.Members[0].Alive = true, false }, true, ""},
		"one is ahead of asked":  {func(p *adminapi.Ring) { m := &p.Members[0]; m.Adopted, m.MovesEpoch, m.PartitionsLeft = 8, 8, 9 }, false, "waiting for epoch 8, which n1"},
		"and has copied nothing": {func(p *adminapi.Ring) { p.Members[0].MovesEpoch = 8 }, false, "waiting for epoch 8, which n1"},
		"what it said is of old": {func(p *adminapi.Ring) { m := &p.Members[0]; m.MovesEpoch, m.PartitionsLeft = 6, 9 }, false, "cleanup report from n1"},
	} {
		p := adminapi.Ring{State: "formed", Epoch: 7, Stage: "stable", Members: []adminapi.Member{
			{ID: "n1", Alive: true, MovesEpoch: 7, Adopted: 7}, {ID: "n2", Alive: true, MovesEpoch: 7, Adopted: 7},
		}}
		if tc.change != nil {
			tc.change(&p)
		}
		p.SetCleared()
		p = asAsked(t, p)
		line := totalMoves(p).line(p, movesTotal{}, time.Second)
		if p.Cleared != tc.cleared || !strings.Contains(line, tc.text) || watchDone(p, 7, "", false) != tc.cleared {
			t.Errorf("%s: cleared %v, over %v: %s", name, p.Cleared, watchDone(p, 7, "", false), line)
		}
		if watchDone(p, 8, "", false) {
			t.Errorf("%s: over before it began", name)
		}
	}
	// The watch waits for the node that leaves, but not for what other nodes have to clear.
	p := adminapi.Ring{State: "formed", Epoch: 7, Stage: "stable", Members: []adminapi.Member{{ID: "n1"}, {ID: "n2"}}}
	if watchDone(p, 7, "n2", true) || !watchDone(p, 7, "n3", true) {
		t.Error("who leaves is not waited for until it has gone")
	}
	if p = (adminapi.Ring{State: adminapi.StateStandalone}); !watchDone(p, 0, "", false) {
		t.Error("there is nothing to watch at a node that is alone")
	}
}

// The members report 1 MiB once a second, and 10 MiB are left. A watch asks twice a second.
func TestWatchShowsTheTimeToGo(t *testing.T) {
	p := adminapi.Ring{Epoch: 7, Stage: "copying", Members: []adminapi.Member{
		{MovesEpoch: 7, PartitionsLeft: 1, BytesLeft: 10 << 20}, {MovesEpoch: 6, PartitionsLeft: 1, BytesLeft: 1 << 40},
	}}
	var pace movesPace
	now := time.Unix(1, 0)
	run := func(seconds int, bytes uint64) (line string) {
		for i := range 2 * seconds {
			p.Members[0].BytesDone += bytes * uint64(i%2)
			now = now.Add(watchEvery)
			if line = pace.line(p, now); strings.Contains(line, "to go") && !strings.Contains(line, "1.0 MiB/s, 10s to go") {
				t.Fatal(line)
			}
		}
		return line
	}
	for i, step := range []uint64{1 << 20, 0, 1 << 20} {
		if line := run(20, step); strings.Contains(line, "to go") != (step > 0) {
			t.Errorf("step %d: %s", i, line)
		}
	}
}
