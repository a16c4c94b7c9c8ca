package ring

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func foundedWithPeers(t rapid.TB, ns []Node, peers int) *Document {
	d, err := Found(Founding{Cluster: "01", Replicas: 3, Slots: 64, Members: asMembers(ns), Peers: peers})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// A join takes data from each full member, and gives it none.
func TestJoinRelievesFullNodes(t *testing.T) {
	for _, size := range []int{3, 5, 6, 9, 12} {
		for _, peers := range []int{0, 4} {
			ms := nodes(1, size+1, 0)
			d := foundedWithPeers(t, ms[:size], peers)
			fulls := [][]NodeID{nil}
			for _, m := range ms[:size] {
				fulls[0] = append(fulls[0], m.ID)
				fulls = append(fulls, []NodeID{m.ID})
			}
			for _, full := range fulls {
				for _, n := range propose(t, d, PlanOptions{Full: full}, joins(ms[size])...).Nodes {
					if slices.Contains(full, n.ID) && (n.In > 0 || n.After >= n.Before) || n.Share < 0.9/float64(len(ms)) {
						t.Errorf("%d nodes, %d peers, %v are full: %+v", size, peers, full, n)
					}
				}
			}
		}
	}
}

// A node that joins again after an abort gets its share, also if it is dead or full. The conductor then refuses the plan.
func TestJoiningNodeIsNotSpared(t *testing.T) {
	ms := nodes(1, 8, 0)
	again := ms[6].ID
	states := map[string]PlanOptions{"dead": {Alive: func(id NodeID) bool { return id != again }}, "full": {Full: []NodeID{again}}}
	for _, peers := range []int{0, 4} {
		aborted, err := propose(t, foundedWithPeers(t, ms[:6], peers), PlanOptions{}, joins(ms[6])...).Next.Abort()
		if err != nil {
			t.Fatal(err)
		}
		changes := joins(ms[6:]...)
		want := propose(t, aborted, PlanOptions{}, changes...).Nodes
		for state, o := range states {
			p := propose(t, aborted, o, changes...)
			if !slices.Contains(p.Next.Receivers(), again) || !slices.Equal(p.Nodes, want) {
				t.Errorf("%d peers, node %d is %s: %+v, want %+v", peers, again, state, p.Nodes[6], want[6])
			}
		}
	}
}

// A full member gets a partition only if the members with space and the old owners cannot form its list.
func TestPlansSpareFullNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size, racks := rapid.IntRange(4, 12).Draw(t, "size"), rapid.SampledFrom([]int{0, 3, 4}).Draw(t, "racks")
		ms := nodes(1, size+1, racks)
		d := foundedWithPeers(t, ms[:size], rapid.SampledFrom([]int{0, 4}).Draw(t, "peers"))
		anyMember := rapid.Map(rapid.IntRange(0, size-1), func(i int) NodeID { return ms[i].ID })
		full, subject := rapid.SliceOf(anyMember).Draw(t, "full"), anyMember.Draw(t, "subject")
		change := rapid.SampledFrom([]Change{
			joins(ms[size])[0], {Kind: Leave, ID: subject}, {Kind: Replace, ID: subject, Member: Member{Node: ms[size]}},
			{Kind: SetWeight, ID: subject, Weight: 3}, {Kind: SetReplicas, Replicas: 4},
		}).Draw(t, "change")
		p, err := d.Propose([]Change{change}, PlanOptions{Full: full})
		if err != nil {
			t.Fatal(err)
		}
		if p.Next.Stage == Stable {
			return
		}
		before, _ := d.Ring()
		after, _ := p.Next.finished().Ring()
		staying := slices.DeleteFunc(slices.Clone(after.members), func(m Node) bool { return p.Next.finished().Member(m.ID).Leaving })
		l, err := newLayout(staying, Options{Replicas: after.n}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for part := range Partition(after.Partitions()) {
			burdens := func(id NodeID) bool { return slices.Contains(full, id) && !before.Holds(part, id) }
			places, used := make([]int, len(l.racks)), make([]int, len(l.racks))
			possible := 0
			for i, m := range l.members {
				rack := l.rackOf[i]
				if !burdens(m.ID) && places[rack] < l.rackLimit {
					places[rack]++
					possible++
				}
				used[rack] += b2i(after.Holds(part, m.ID))
			}
			if list := after.PreferenceList(part); slices.ContainsFunc(list, burdens) && possible >= after.n || slices.Max(used) > l.rackLimit {
				t.Fatalf("partition %d moves from %v to %v", part, before.PreferenceList(part), list)
			}
		}
	})
}
