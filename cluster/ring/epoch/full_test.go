package epoch

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
)

// limitedWorld has six nodes with four peers each, so that a join also copies between old nodes.
func limitedWorld(t *testing.T) *world {
	w := worldOf(t, 1, ring.Founding{Slots: 256, Peers: 4}, 6)
	w.wait(2 * Second)
	return w
}

// fill fills the disks of nodes, and waits until gossip has noticed.
func (w *world) fill(ids ...ring.NodeID) {
	for _, id := range ids {
		w.node(id).full = true
	}
	w.wait(2 * Second)
}

func TestAFullClusterGrows(t *testing.T) {
	w := limitedWorld(t)
	w.join(11, 12)
	w.fill(1, 2, 3, 4, 5, 6, 12)
	w.run(Minute, "the node with space has joined", w.members(1, 2, 3, 4, 5, 6, 11))
	if w.counts["aborted"] > 0 {
		t.Error("a plan copied to a full node")
	}
}

func TestNoPlanCopiesToAFullNode(t *testing.T) {
	w := manualWorld(t, 4)
	preview := Command{Kind: CommandPlan, Changes: []ring.Change{leave(3)}}
	w.expect(CodeOK, preview)
	w.fill(1, 11)
	for _, c := range []Command{
		{Kind: CommandCommit}, preview, change(leave(3)), change(join(11)), change(replace(3, 11)), change(ring.Change{Kind: ring.SetReplicas, Replicas: 4}),
	} {
		if o := w.expect(CodeRefused, c); !strings.Contains(o.Text, "disk is full") {
			t.Errorf("%+v: %s", c, o.Text)
		}
	}
	w.kill(4)
	w.expect(CodeRefused, change(remove(4)))
	w.expect(CodeOK, change(remove(4), join(12)))
	w.run(Minute, "the new node has taken over", w.members(1, 2, 3, 12))
}

func TestReceiversFillDuringAJoin(t *testing.T) {
	w := limitedWorld(t)
	for _, n := range w.nodes {
		n.tight = true
	}
	w.join(11, 12)
	w.fill(12) // it keeps waiting, and must not keep the stuck plan from being replaced
	w.run(5*Minute, "the node has joined", w.members(1, 2, 3, 4, 5, 6, 11))
	if w.counts["aborted"] == 0 {
		t.Error("no receiver has filled")
	}
}

// Each abort frees the space of the receivers, which must not get the same data again.
func TestPlansDoNotFillNodesInTurn(t *testing.T) {
	w := worldOf(t, 1, ring.Founding{Slots: ring.Slots}, 6) // the only partition is on the nodes 1 to 3
	for _, n := range w.nodes {
		n.tight = true
	}
	w.kill(3)
	w.expect(CodeOK, change(remove(3)))
	w.wait(5 * Minute)
	if n := w.counts["aborted"]; n != 2 {
		t.Fatalf("%d plans were aborted, want a plan for each of three receivers", n)
	}
	w.join(13)
	w.run(5*Minute, "the new node has taken the data", w.members(1, 2, 4, 5, 6, 13))
}

func TestAFurtherNodeEndsTheWaitForAFullNode(t *testing.T) {
	type ids = []ring.NodeID
	for name, c := range map[string]struct {
		plan     ring.Change
		receiver ring.NodeID
		want     ids
	}{
		"a leave":          {leave(3), 4, ids{1, 2, 3, 4, 12}},
		"a too small node": {join(11), 11, ids{1, 2, 3, 4, 12}},
	} {
		for _, auto := range []bool{false, true} {
			w := newWorld(t, 1, 4)
			w.node(1).m.auto = auto
			if admits(c.plan) {
				w.join(11)
			}
			w.node(c.receiver).tight = true
			w.wait(2 * Second)
			w.expect(CodeOK, change(c.plan))
			w.wait(3 * Minute)
			if w.counts["aborted"] > 0 {
				t.Fatalf("%s: the plan was given up for nothing", name)
			}
			w.join(12)
			if w.wait(2 * Second); !auto {
				w.expect(CodeOK, change(join(12)))
			}
			w.run(Minute, name, w.members(c.want...))
		}
	}
}

func TestAJoinAvoidsNodesThatItWouldFill(t *testing.T) {
	w := limitedWorld(t)
	p := plannerAt(w.newest(oldCluster))
	for growth, want := range map[float64]bool{0.01: false, 2: true} {
		p.view.Growth = map[ring.NodeID]float64{1: growth, 2: growth, 3: growth, 4: growth, 5: growth, 6: growth}
		d, err := p.plan(change(join(11)))
		if err != nil || slices.Equal(d.Next.Receivers(), []ring.NodeID{11}) == want {
			t.Errorf("growth %v: %+v, %v", growth, d.Proposal, err)
		}
		if _, err := p.plan(change(leave(6))); err != nil {
			t.Errorf("an estimate refuses a plan: %v", err)
		}
	}
}

func TestAnImpossibleLeaveRefusesOnlyItself(t *testing.T) {
	w := manualWorld(t, 3)
	var asked []uint64
	for _, n := range w.nodes[:3] { // the last node cannot leave
		n.do(func() { asked = append(asked, n.m.Command(w.now, change(leave(n.id)))) })
		w.wait(300 * Millisecond)
	}
	w.wait(5 * Second)
	for i, want := range []Code{CodeOK, CodeOK, CodeRefused} {
		if o, ok := w.nodes[i].outcomes[asked[i]]; !ok || o.Code != want {
			t.Errorf("node %d: got %+v, want %v", i+1, o, want)
		}
	}
	w.run(Minute, "two nodes have left", w.members(3))
}

func TestAnImpossibleLeaveHoldsUpNoAutomaticLeave(t *testing.T) {
	w := newWorld(t, 1, 3)
	for _, n := range w.nodes {
		n.leaves = true
	}
	w.run(Minute, "two nodes have left", w.members(3))
}
