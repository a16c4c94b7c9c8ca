package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

func wantShort(t *testing.T, err error, want QuorumError) {
	t.Helper()
	if got := (*QuorumError)(nil); !errors.As(err, &got) || *got != want {
		t.Errorf("got %#v, want %+v", err, want)
	}
}

func TestChangeNeedsMajority(t *testing.T) { synctest.Test(t, testChangeNeedsMajority) }

func testChangeNeedsMajority(t *testing.T) {
	n := newNetwork(t, 3)
	n.split(1)
	wantShort(t, n.nodes[1].edit(put("a", "refused")), QuorumError{Have: 1, Need: 2, Of: 3})
	n.nodes[1].want("")

	n.split()
	n.nodes[2].diskErr, n.nodes[3].diskErr = errLost, errLost
	wantShort(t, n.nodes[1].edit(put("a", "unknown")), QuorumError{Have: 1, Need: 2, Of: 3, Stored: true})
	n.nodes[2].want("") // it is not on the disk

	n.nodes[2].diskErr = nil
	n.nodes[1].mustEdit(put("b", "done"))
	n.nodes[2].restart()
	n.nodes[2].want("a:unknown b:done")
}

func TestOldCopyBringsNothingBack(t *testing.T) {
	for name, c := range map[string]struct {
		edit Edit
		want string
	}{
		"replace": {put("a", "new"), "a:new b:old"},
		"delete":  {Edit{Delete: []string{"a"}}, "b:old"},
		"clear":   {Edit{Clear: true}, ""},
		"restore": {Edit{Clear: true, Put: map[string]string{"c": "new"}}, "c:new"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork(t, 3)
				returning := n.nodes[3]
				returning.clock = int64(time.Hour) // the later change comes from a slower clock
				returning.mustEdit(Edit{Put: map[string]string{"a": "old", "b": "old"}})
				copied := returning.disk
				n.nodes[1].mustEdit(c.edit)
				returning.disk = copied
				returning.restart()
				returning.Refresh()
				for _, m := range n.nodes {
					m.restart()
					m.want(c.want)
				}
			})
		})
	}
}

func TestConcurrentChangesOfDifferentNamesAllStay(t *testing.T) {
	// Nodes wait for their turns with deadlines. The writers of one node wait for a mutex, which would stop virtual time.
	synctest.Test(t, func(t *testing.T) { changeAtOnce(t, 5, 1, 20) })
	changeAtOnce(t, 1, 20, 1)
	testenv.FullOnly(t, "many writers at each node", func() { changeAtOnce(t, 5, 20, 1) })
}

// changeAtOnce runs writers at the first nodes of five. Each writer adds so many records.
func changeAtOnce(t *testing.T, nodes ring.NodeID, writersPerNode, records int) {
	n := newNetwork(t, 5)
	var writers sync.WaitGroup
	for id := range nodes {
		for w := range writersPerNode {
			writers.Go(func() {
				for i := range records {
					if err := n.nodes[id+1].edit(put(fmt.Sprint(id, "-", w, "-", i), "v")); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	writers.Wait()
	for _, m := range n.nodes {
		if got := len(m.Snapshot().records); got != int(nodes)*writersPerNode*records {
			t.Errorf("node %d has %d records", m.id, got)
		}
	}
}

// Under lost messages, splits, restarts and wrong clocks, a name has its last acknowledged value, or a value whose change timed out.
func TestRandomFaults(t *testing.T) { synctest.Test(t, randomFaults) }

func randomFaults(t *testing.T) {
	for seed := range testseed.Range(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		n := newNetwork(t, 1+r.IntN(6))
		pick := func() *member { return n.nodes[ring.NodeID(1+r.IntN(len(n.nodes)))] }
		acked, inDoubt := map[string]string{}, map[[2]string]bool{}
		check := func(s *Snapshot) {
			got := maps.Collect(s.All(Libraries))
			for _, name := range []string{"0", "1", "2", "3"} {
				if got[name] != acked[name] && !inDoubt[[2]string{name, got[name]}] {
					t.Fatalf("seed %d: %s is %q, acknowledged %q", seed, name, got[name], acked[name])
				}
			}
		}
		for step := range 60 {
			m, deaf, mute := pick(), pick().id, pick().id
			m.clock, pick().side = r.Int64N(1000), r.IntN(3)/2
			pick().restart()
			n.lose = func(from, to ring.NodeID, message []byte) bool {
				return step%2 == 0 && (to == deaf || from == mute) && message[0] == messageTransfer
			}
			name, value := strconv.Itoa(r.IntN(4)), strconv.Itoa(step)
			edit := put(name, value)
			if r.IntN(3) == 0 {
				edit, value = Edit{Delete: []string{name}}, ""
			}
			var short *QuorumError
			if err := m.Change(Libraries, func(s *Snapshot) (Edit, error) { check(s); return edit, nil }); err == nil {
				acked[name] = value
			} else if errors.As(err, &short) && short.Stored {
				inDoubt[[2]string{name, value}] = true
			}
		}
		n.lose = nil
		n.split()
		n.nodes[1].Refresh()
		n.nodes[1].Refresh()
		for _, m := range n.nodes {
			check(m.Snapshot())
			if m.Snapshot().digest != n.nodes[1].Snapshot().digest {
				t.Fatalf("seed %d: %v and %v", seed, m, n.nodes[1])
			}
		}
	}
}

func TestBackgroundRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 3)
		late := n.nodes[3]
		late.Refresh()
		n.split(3)
		n.nodes[1].mustEdit(put("a", "1"))
		n.split()
		ctx, cancel := context.WithTimeout(t.Context(), repairInterval+time.Millisecond)
		defer cancel()
		late.Run(ctx)
		late.want("a:1")
	})
}

func (m *member) wantSettled(want bool) {
	m.net.t.Helper()
	m.Refresh()
	if got := m.Replicator.Settled(m.net.ring.Epoch()); got != want {
		m.net.t.Errorf("node %d: settled is %v", m.id, got)
	}
}

func TestJoinWaitsForMajorityOfOldOwners(t *testing.T) {
	synctest.Test(t, testJoinWaitsForMajorityOfOldOwners)
}

func testJoinWaitsForMajorityOfOldOwners(t *testing.T) {
	n := newNetwork(t, 3)
	n.split(3)
	n.nodes[1].mustEdit(put("a", "1"))
	n.propose(ring.PlanOptions{}, ring.Change{Kind: ring.Join, Member: n.add(4)}, ring.Change{Kind: ring.Join, Member: n.add(5)})
	n.split(3, 4, 5) // a majority of the members, but none of them has the record
	n.nodes[4].wantSettled(false)
	wantShort(t, n.nodes[4].edit(put("b", "1")), QuorumError{Have: 1, Need: 2, Of: 3})
	wantShort(t, n.nodes[1].edit(put("b", "1")), QuorumError{Have: 2, Need: 3, Of: 5})
	n.split(1)
	n.nodes[4].wantSettled(true)
	n.nodes[4].want("a:1")
}

func TestAcceptedLossWaitsForNoMajority(t *testing.T) {
	synctest.Test(t, testAcceptedLossWaitsForNoMajority)
}

func testAcceptedLossWaitsForNoMajority(t *testing.T) {
	n := newNetwork(t, 2)
	n.nodes[1].mustEdit(put("a", "1"))
	n.propose(ring.PlanOptions{AcceptLoss: true, Alive: func(id ring.NodeID) bool { return id != 2 }},
		ring.Change{Kind: ring.Replace, ID: 2, Member: n.add(3)})
	n.split(2)
	n.nodes[3].wantSettled(true)
	n.nodes[3].want("a:1")
}

func TestLeaverHandsOver(t *testing.T) { synctest.Test(t, testLeaverHandsOver) }

func testLeaverHandsOver(t *testing.T) {
	n := newNetwork(t, 3)
	n.split(3)
	n.nodes[1].mustEdit(put("a", "1"))
	n.propose(ring.PlanOptions{}, ring.Change{Kind: ring.Leave, ID: 1}, ring.Change{Kind: ring.Leave, ID: 2})
	n.finishMoves()
	n.nodes[1].wantSettled(false)
	n.split()
	n.nodes[3].diskErr = errLost
	n.nodes[1].wantSettled(false)
	n.nodes[3].diskErr = nil
	n.nodes[1].wantSettled(true)
	n.nodes[3].want("a:1")
}

func TestOnlyChangedValuesAreSent(t *testing.T) { synctest.Test(t, testOnlyChangedValuesAreSent) }

func testOnlyChangedValuesAreSent(t *testing.T) {
	n := newNetwork(t, 2)
	many := Edit{Put: map[string]string{}}
	for i := range 1000 {
		many.Put[strconv.Itoa(i)] = strings.Repeat("x", 2000)
	}
	n.nodes[1].mustEdit(many)
	n.nodes[2].received = 0
	n.nodes[1].mustEdit(put("a", "1"))
	if got := n.nodes[2].received; got > 30_000 {
		t.Errorf("%d bytes for one small record", got)
	}
}

func TestFull(t *testing.T) {
	m := newNetwork(t, 1).nodes[1]
	if err := m.edit(put("a", strings.Repeat("x", MaxBytes))); !errors.Is(err, ErrFull) {
		t.Errorf("got %v", err)
	}
	m.want("")
}

func TestKindsAreSeparate(t *testing.T) { synctest.Test(t, testKindsAreSeparate) }

func testKindsAreSeparate(t *testing.T) {
	n := newNetwork(t, 2)
	const future = Libraries + 1
	if err := n.nodes[1].Import(future, 1, map[string]string{"a": "1"}); err != nil {
		t.Fatal(err)
	}
	n.nodes[1].clock = 100
	n.nodes[1].mustEdit(Edit{Clear: true})
	n.nodes[2].want("")
	if got := maps.Collect(n.nodes[2].Snapshot().All(future)); got["a"] != "1" {
		t.Errorf("got %v", got)
	}
}

// Nodes may have had different sets before the upgrade: the latest set wins as a whole, as it did then.
func TestImport(t *testing.T) { synctest.Test(t, testImport) }

func testImport(t *testing.T) {
	n := newNetwork(t, 2)
	err := errors.Join(
		n.nodes[1].Import(Libraries, 10, map[string]string{"a": "old", "deleted": "old"}),
		n.nodes[2].Import(Libraries, 20, map[string]string{"a": "new"}))
	n.nodes[1].mustEdit(put("b", "1"))
	if err := errors.Join(err, n.nodes[2].Import(Libraries, 20, map[string]string{"a": "new"})); err != nil {
		t.Fatal(err)
	}
	n.nodes[2].want("a:new b:1")
}

func TestDamagedBytesAreRefused(t *testing.T) {
	m := newNetwork(t, 1).nodes[1]
	m.mustEdit(put("name", "value"))
	damaged := [][]byte{[]byte(strings.Replace(string(m.disk), "value", "VALUE", 1)), append([]byte{9}, m.disk[1:]...)}
	for n := 1; n < len(m.disk); n++ {
		damaged = append(damaged, m.disk[:n])
	}
	for _, stored := range damaged {
		if err := New(Options{}).Load(stored); !errors.Is(err, ErrMalformed) {
			t.Errorf("%q: %v", stored, err)
		}
	}
	for _, message := range []string{"", "\x09", "\x02", "\x02\xff\xff\xff\xff\x0f", "\x02\x00\x01\x01\xff\xff\x7f"} {
		if answer := m.Answer([]byte(message)); answer[0] != answerFailed {
			t.Errorf("%q: %q", message, answer)
		}
	}
}
