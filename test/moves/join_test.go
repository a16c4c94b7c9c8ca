//go:build blackbox

package moves

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/clients"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
	"github.com/rondokv/rondo/test/testenv"
)

// brokenByLeave is how many connections of a group may break when a node leaves. A client tries a second time before it gives a node up.
const brokenByLeave = 2 * workersEach

// TestJoinAndLeave has a fourth node join three, by itself, and then one of the first three leave.
func TestJoinAndLeave(t *testing.T) {
	s := newScene(t, 3, harness.Number(t, "MOVES_KEYS", 1_000_000, 20_000), harness.Number(t, "MOVES_RATE", 4<<20, 256<<10))
	steadyFor, cpu := harness.Duration(t, "MOVES_STEADY", 20*time.Second, 4*time.Second), s.CPU()
	s.faultless(s.measure("no change", func() { time.Sleep(steadyFor) }), 0)
	busy := float64(s.CPU()-cpu) / float64(steadyFor) // processors, by the load alone

	var bytes, rate float64
	c := s.change("a 4th joins", func() {
		before, began := s.CPU(), time.Now()
		n := s.Join(t, "fourth", s.Options)
		bytes, rate = s.meter(n, func() { s.Admitted(n) })
		cpu = max(0, s.CPU()-before-time.Duration(busy*float64(time.Since(began))))
	})
	s.faultless(c, 0)
	rows := c.copied * int(s.data) / len(clients.EvenKeys())
	t.Logf("%d rows with %.1f MB moved at %.2f MB a second; beyond the load's %.0f%% of a core, that took %v of CPU, or %v a row",
		rows, bytes/1e6, rate/1e6, 100*busy, cpu.Round(time.Millisecond), cpu/time.Duration(max(rows, 1)))
	slow := false
	switch {
	case testing.Short():
		testenv.SkipPart(t, "minimum rate", "a short run ends before the reports give the exact rate")
	case c.stalled != "":
		testenv.SkipPart(t, "minimum rate", c.stalled)
	default:
		slow = rate < 0.9*float64(s.limit)
	}
	if slow || rate > 1.1*float64(s.limit) || rate == 0 {
		t.Errorf("%.0f bytes a second were transferred where transfer.rate is %d", rate, s.limit)
	}
	s.checkEven(nil)
	if t.Failed() {
		return // what comes after it would be hard to read
	}

	leaver := s.Nodes[0]
	s.faultless(s.change("a founder leaves", func() { s.meter(leaver, func() { s.Leave(leaver) }) }), brokenByLeave)
	if rows, hints := rowsIn(t, leaver); rows+hints > 0 {
		t.Errorf("the node that left still has %d rows and %d hints", rows, hints)
	}
}

// meter returns how many bytes move during a change, and how many a second, as node n sees it. The plan must move the fewest vnodes.
func (s *scene) meter(n *harness.Node, change func()) (bytes, rate float64) {
	var first, last time.Time
	var firstBytes float64
	var moves, bound int
	watch := stress.New(s.t, s.Ring)
	watch.Go(stress.Spec{Pace: 150 * time.Millisecond}, func(*stress.Worker) {
		status, err := n.Status()
		if err != nil {
			return // it is not admitted yet, or has gone
		}
		moves, bound = max(moves, status.Moves), max(bound, status.Bound)
		done := 0.0
		for _, m := range status.Members {
			done += float64(m.BytesDone)
		}
		if status.Stage == "copying" && done > bytes {
			bytes, last = done, time.Now()
			if first.IsZero() {
				firstBytes, first = bytes, last
			}
		}
	})
	change()
	watch.Stop()
	if moves == 0 || moves != bound {
		s.t.Errorf("the ring says that %d vnodes move where %d are enough", moves, bound)
	}
	if last.After(first) {
		rate = (bytes - firstBytes) / last.Sub(first).Seconds()
	}
	return bytes, rate
}

// TestAgainAndAgain has nodes join and leave in turn. With few keys, most of the time goes to switches between epochs, which no client may notice.
func TestAgainAndAgain(t *testing.T) {
	s := newScene(t, 3, 2000, 16<<20, "--rebalance", "manual")
	for i := 1; i <= harness.Number(t, "MOVES_ROUNDS", 5, 1) && !t.Failed(); i++ {
		s.faultless(s.change(fmt.Sprint(i, ": a 4th joins"), func() { s.Admitted(s.admit(fmt.Sprint("again", i))) }), 0)
		s.faultless(s.change(fmt.Sprint(i, ": the eldest leaves"), func() { s.Leave(s.Nodes[0]) }), brokenByLeave)
	}
}

func fewerKeys(t *testing.T) int { return harness.Number(t, "MOVES_KEYS_KILLED", 100_000, 20_000) }

// TestKillMidMove kills a node in the middle of a join. The target of the move comes back after 3 s. A source, or the conductor, stays
// down until the move is over.
func TestKillMidMove(t *testing.T) {
	for _, role := range []string{"source", "target", "conductor"} {
		t.Run(role, func(t *testing.T) {
			if testing.Short() && role == "conductor" {
				t.Skip("not in a short run")
			}
			s := newScene(t, 3, fewerKeys(t), 512<<10, "--rebalance", "manual")
			s.change("kill -9 of the "+role, func() {
				target := s.admit("fourth")
				target.Await()
				status := s.AwaitStatus(s.alive(), "the middle of copying", func(r *adminapi.Ring) bool {
					m := memberOf(r.Members, target)
					return r.Stage == "copying" && m.PartitionsDone > 0 && m.PartitionsDone*3 >= m.PartitionsLeft
				})
				victim := target
				if role != "target" {
					victim = s.Nodes[slices.IndexFunc(s.Nodes, func(n *harness.Node) bool {
						return (memberOf(status.Members, n).ID == status.Conductor) == (role == "conductor")
					})]
				}
				victim.Kill()
				if victim == target {
					time.Sleep(3 * time.Second)
				} else {
					s.AwaitStatus(s.alive(), "the end of the move", func(r *adminapi.Ring) bool { return r.Stage == "stable" && memberOf(r.Members, target).ID != "" })
				}
				victim.Start()
				s.Admitted(target)
			})
		})
	}
}

// TestReplace kills a node for good, and has a new node take its places.
func TestReplace(t *testing.T) {
	s := newScene(t, 3, fewerKeys(t), 8<<20, "--rebalance", "manual")
	var heir *harness.Node
	s.change("a dead node is replaced", func() {
		dead := s.Nodes[2]
		dead.Kill()
		heir = s.waiting("heir")
		s.AwaitStatus(s.alive(), "the death is noticed", func(r *adminapi.Ring) bool { return !memberOf(r.Members, dead).Alive })
		s.Admin("node", "replace", dead.Clients, heir.Clients)
		s.Remove(dead)
		s.Admitted(heir)
	})
	if held := s.rowsEach()[heir.Clients]; held < int(s.data) {
		t.Errorf("the heir holds %d rows of %d", held, s.data)
	}
}

// TestWeights has a node of weight 2 join two of weight 1, which keep two copies. So it holds every key.
func TestWeights(t *testing.T) {
	s := newScene(t, 2, fewerKeys(t), 8<<20, "--replicas", "2")
	s.Options.Flags = append(s.Options.Flags, "--weight", "2")
	s.faultless(s.change("weights become 1:1:2", func() { s.Grow("heavy") }), 0)
	s.checkEven(s.Nodes[2])
}
