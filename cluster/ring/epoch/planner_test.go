package epoch

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
)

func join(id ring.NodeID) ring.Change   { return ring.Change{Kind: ring.Join, Member: member(id)} }
func leave(id ring.NodeID) ring.Change  { return ring.Change{Kind: ring.Leave, ID: id} }
func remove(id ring.NodeID) ring.Change { return ring.Change{Kind: ring.Remove, ID: id} }

func replace(old, with ring.NodeID) ring.Change {
	return ring.Change{Kind: ring.Replace, ID: old, Member: member(with)}
}

func change(changes ...ring.Change) Command { return Command{Kind: CommandChange, Changes: changes} }

// manualWorld has no automatic plans, and the nodes 11 to 13 wait for admission.
func manualWorld(t *testing.T, founders int) *world {
	w := newWorld(t, 1, founders)
	w.auto = false
	for _, n := range w.nodes {
		n.m.auto = false
	}
	w.join(11, 12, 13)
	w.wait(2 * Second)
	return w
}

// kill crashes nodes, and waits until gossip has noticed.
func (w *world) kill(ids ...ring.NodeID) {
	for _, id := range ids {
		w.node(id).crash()
	}
	w.wait(2 * Second)
}

// expect gives a command to node 2, and checks its code.
func (w *world) expect(want Code, c Command) Outcome {
	w.t.Helper()
	o := w.command(w.node(2), c)
	if o.Code != want {
		w.fatalf("%+v: got %+v, want %v", c, o, want)
	}
	return o
}

// rackedRing has seven nodes in three racks. The nodes 1, 4 and 7 share a rack, and so share no partition.
func rackedRing(t *testing.T) *ring.Document {
	f := ring.Founding{Cluster: oldCluster, Name: "t", Replicas: 3, Slots: 512}
	for id := ring.NodeID(1); id <= 7; id++ {
		x := member(id)
		x.Rack, x.Client = fmt.Sprint("r", id%3), fmt.Sprintf("db%d:6379", id)
		f.Members = append(f.Members, x)
	}
	d, err := ring.Found(f)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// plannerAt knows that the live nodes have done their part of d.
func plannerAt(d *ring.Document, dead ...ring.NodeID) planner {
	return planner{doc: d, fact: func(id ring.NodeID) ring.Known {
		if slices.Contains(dead, id) {
			return ring.Known{}
		}
		return ring.Known{Alive: true, Adopted: d.Epoch, Copied: d.Epoch}
	}}
}

// advance carries a plan to a stage without the dead nodes.
func advance(t *testing.T, d *ring.Document, to ring.Stage, dead ...ring.NodeID) *ring.Document {
	t.Helper()
	for d.Stage != to {
		next, wait := ring.Next(d, plannerAt(d, dead...).fact)
		if next == nil {
			t.Fatalf("with %v dead, the plan %+v %v", dead, d.Plan, wait)
		}
		d = next
	}
	return d
}

// Whichever nodes are dead, an accepted plan ends without them, and so does the remedy of a refusal.
func TestNoPlanWaitsForADeadNode(t *testing.T) {
	doc, refusals := rackedRing(t), 0
	for _, dead := range [][]ring.NodeID{{7}, {7, 4}, {7, 5}, {7, 4, 1}, {7, 4, 5}} {
		for _, x := range []ring.Change{remove(7), replace(7, 11), leave(2), join(11), {Kind: ring.SetReplicas, Replicas: 2}} {
			for _, loss := range []bool{false, true} {
				p := plannerAt(doc, dead...)
				d, err := p.plan(Command{Changes: []ring.Change{x}, AcceptLoss: loss})
				if !loss && errors.Is(err, ring.ErrLoss) {
					continue
				}
				var refusal *deadError
				if errors.As(err, &refusal) {
					refusals++
					d, err = p.plan(refusal.remedy)
				}
				if err != nil {
					t.Fatalf("%v with %v dead: %v", x.Kind, dead, err)
				}
				advance(t, d.Next, ring.Stable, dead...)
			}
		}
	}
	if refusals == 0 {
		t.Error("no plan was refused")
	}
}

func TestARefusalNamesTheNodeAndTheCommand(t *testing.T) {
	p := plannerAt(rackedRing(t), 4, 7)
	check := func(address, command string) {
		t.Helper()
		_, err := p.plan(change(remove(7)))
		if codeOf(err) != CodeDead || !strings.Contains(err.Error(), address) || !strings.HasSuffix(err.Error(), command) {
			t.Errorf("got %v, want %s and %s", err, address, command)
		}
	}
	check("db4:6379", "rondo admin node remove 0000000000000007 0000000000000004")
	p.view = View{Replacements: []ring.Change{replace(4, 11)}, Address: func(*ring.Member) string { return "moved:1" }}
	check("moved:1", "rondo admin ring plan --remove 0000000000000007 --replace 0000000000000004=000000000000000b && rondo admin ring commit")
}

func TestEverySourceOfPlansChecksForDeadNodes(t *testing.T) {
	w := manualWorld(t, 4)
	preview := Command{Kind: CommandPlan, Changes: []ring.Change{leave(3)}}
	w.expect(CodeOK, preview)
	w.kill(4, 11, 12, 13)
	w.expect(CodeDead, Command{Kind: CommandCommit})
	w.expect(CodeDead, preview)
	w.expect(CodeDead, change(leave(3)))
	w.expect(CodeDead, change(replace(4, 11)))
	w.node(1).m.auto, w.node(3).leaves = true, true
	w.run(20*Second, "the automatic plan is refused", func() bool { return w.node(1).saw(EventRefused) })
	if e := w.newest(oldCluster).Epoch; e != 1 {
		t.Errorf("epoch %d", e)
	}
}

func TestAReceiverDies(t *testing.T) {
	type ids = []ring.NodeID
	for name, c := range map[string]struct {
		lost     ids
		plan     Command
		receiver ring.NodeID
		remedy   ring.Change
		want     ids
	}{
		"a member is removed":               {nil, change(leave(3)), 4, remove(4), ids{1, 2, 3}},
		"a member is replaced":              {nil, change(leave(3)), 4, replace(4, 11), ids{1, 2, 3, 11}},
		"a joiner is removed":               {nil, change(join(11), join(12)), 11, remove(11), ids{1, 2, 3, 4, 12}},
		"a joiner is replaced":              {nil, change(join(11)), 11, replace(11, 12), ids{1, 2, 3, 4, 12}},
		"a replacement is replaced":         {ids{4}, change(replace(4, 11)), 11, replace(11, 12), ids{1, 2, 3, 12}},
		"the lost member is replaced again": {ids{4}, change(replace(4, 11)), 11, replace(4, 12), ids{1, 2, 3, 12}},
		"the lost member is removed":        {ids{4}, change(replace(4, 11)), 11, remove(4), ids{1, 2, 3}},
		"a removal continues":               {ids{4}, change(remove(4), join(11)), 11, remove(11), ids{1, 2, 3}},
		"another replacement continues":     {ids{4}, change(replace(4, 11), replace(3, 12)), 12, replace(12, 13), ids{1, 2, 11, 13}},
	} {
		for _, previewed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", previewed), func(t *testing.T) {
				w := manualWorld(t, 4)
				w.kill(c.lost...)
				w.node(c.receiver).stuck = true
				w.expect(CodeOK, c.plan)
				w.kill(c.receiver)
				remedy := change(c.remedy)
				if previewed {
					w.expect(CodeOK, Command{Kind: CommandPlan, Changes: remedy.Changes})
					remedy = Command{Kind: CommandCommit}
				}
				if o := w.expect(CodeOK, remedy); o.Text != abortNotice {
					t.Errorf("the abort is not mentioned: %+v", o)
				}
				w.run(Minute, "the new plan is done", w.members(c.want...))
			})
		}
	}
}

func TestARefusedCommandAbortsNothing(t *testing.T) {
	w := manualWorld(t, 3)
	w.node(11).stuck = true
	w.expect(CodeOK, change(join(11), join(12)))
	w.expect(CodePlanned, change(replace(11, 13)))
	w.kill(11, 12)
	w.expect(CodeDead, change(remove(11)))
	w.expect(CodeRefused, change(remove(3)))
	if w.counts["aborted"] > 0 {
		t.Fatal("the plan was aborted")
	}
	w.expect(CodeOK, change(remove(11), remove(12)))
	w.run(Minute, "as before", w.members(1, 2, 3))
}

func TestAMajorityDiesDuringAPlan(t *testing.T) {
	for _, stage := range []ring.Stage{ring.Copying, ring.Reading} {
		first, err := plannerAt(rackedRing(t), 7).plan(change(remove(7)))
		if err != nil {
			t.Fatal(err)
		}
		p, c := plannerAt(advance(t, first.Next, stage, 7), 7, 2, 5), change(remove(2), remove(5))
		if _, err := p.plan(c); !errors.Is(err, ring.ErrLoss) {
			t.Fatalf("%v: got %v, want a warning of loss", stage, err)
		}
		c.AcceptLoss = true
		d, err := p.plan(c)
		if err != nil {
			t.Fatalf("%v: %v", stage, err)
		}
		if end := advance(t, d.Next, ring.Stable, 7, 2, 5); len(end.Members) != 4 {
			t.Errorf("%v: members %+v", stage, end.Members)
		}
	}
}

func TestAReplacementIsReplacedAutomatically(t *testing.T) {
	for _, named := range []ring.NodeID{3, 11} {
		w := newWorld(t, 1, 3)
		w.join(11)
		w.node(11).replaces, w.node(11).stuck = 3, true
		w.wait(15 * Second)
		if w.newest(oldCluster).Epoch != 1 {
			t.Fatal("a live member is replaced")
		}
		w.kill(3)
		w.run(Second, "the replacement begins", w.stage(ring.Copying))
		w.join(12)
		w.node(12).replaces = named
		w.wait(15 * Second)
		w.kill(11)
		if w.counts["aborted"] > 0 {
			t.Fatal("node 11 had no time to restart")
		}
		w.run(Minute, "node 12 is in", w.members(1, 2, 12))
	}
}

func TestLeavesShareAPlan(t *testing.T) {
	w := manualWorld(t, 9)
	asked := map[*node]uint64{}
	for _, n := range w.nodes[2:9] {
		n.do(func() { asked[n] = n.m.Command(w.now, change(leave(max(n.id, 4)))) }) // node 4 is named twice
		w.wait(300 * Millisecond)
	}
	w.expect(CodeBusy, change(leave(99))) // a mistake must not fail the other leaves
	w.run(Minute, "six nodes have left", w.members(1, 2, 3))
	for n, id := range asked {
		if o := n.outcomes[id]; o.Code != CodeOK || o.Epoch != 2 {
			t.Errorf("node %d: %+v", n.id, o)
		}
	}
}

func TestRepeatedChangesSucceed(t *testing.T) {
	w := manualWorld(t, 5)
	w.kill(5)
	w.node(4).stuck = true // it never becomes empty
	w.expect(CodeOK, change(leave(4), replace(5, 11)))
	for _, c := range []ring.Change{leave(4), replace(5, 11), remove(5)} {
		w.expect(CodeOK, change(c))
	}
	w.expect(CodePlanned, change(leave(4), leave(3)))
	w.expect(CodePlanned, change(replace(5, 12)))
	w.run(Minute, "the plan is done", w.stage(ring.Stable))
	if o := w.expect(CodeOK, change(leave(4))); o.Epoch != 5 {
		t.Errorf("more than one plan: %+v", o)
	}
}
