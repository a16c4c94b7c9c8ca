package ring

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
)

// inDCs makes a node for each letter, which names its datacenter. A dash is a node without one.
func inDCs(first NodeID, letters string) (ns []Node) {
	for i, c := range letters {
		ns = append(ns, Node{ID: first + NodeID(i), Weight: 1, DC: strings.Trim(string(c), "-")})
	}
	return ns
}

func foundedIn(t *testing.T, letters string, perDC map[string]int) *Document {
	t.Helper()
	d, err := Found(Founding{Cluster: lineage, Replicas: 3, PerDC: perDC, Slots: 1024, Members: asMembers(inDCs(1, letters))})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func setDCs(letters string) (cs []Change) {
	for _, n := range inDCs(1, letters) {
		cs = append(cs, Change{Kind: SetDC, ID: n.ID, Member: Member{Node: Node{DC: n.DC}}})
	}
	return cs
}

// toStable carries a plan out, and passes each document through its encoding.
func toStable(t *testing.T, d *Document) *Document {
	t.Helper()
	for {
		b, err := d.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if d, err = DecodeDocument(b); err != nil {
			t.Fatal(err)
		}
		if d.Stage == Stable {
			return d
		}
		d, _ = Next(d, done(d))
	}
}

func TestPlansWithDatacenters(t *testing.T) {
	type counts = map[string]int
	both := counts{"e": 3, "u": 3}
	replicas := func(n counts) []Change { return []Change{{Kind: SetReplicas, PerDC: n}} }
	us := joins(inDCs(4, "uuu")...)
	mistyped := slices.Clone(us[2:])
	mistyped[0].Member.DC = "x"
	for _, c := range []struct {
		name, members string
		before, after counts
		changes       []Change
		copies        int // of each partition that move
		refused       string
	}{
		{name: "name", members: "-----", changes: setDCs("eeeee")},
		{name: "divide the unnamed", members: "---", changes: setDCs("abc")},
		{name: "name some", members: "---", changes: setDCs("ee"), refused: "left without a datacenter"},
		{name: "name and grow", members: "---", changes: slices.Concat(us, replicas(both), setDCs("eee")), after: both, copies: 3},
		{name: "swap names", members: "eeeuu", before: counts{"e": 3, "u": 2}, changes: setDCs("uuuee"), after: counts{"u": 3, "e": 2}},
		{name: "unname", members: "eeeuuu", before: both, changes: setDCs("---"), refused: "a name of its own"},
		{name: "split", members: "eee", changes: setDCs("eeu"), refused: "splits"},
		{name: "merge", members: "ee-", changes: setDCs("eee"), refused: "merges"},
		{name: "move an empty member", members: "eeeuux", before: both, changes: setDCs("eeeuuu"), after: both, copies: 1},
		{name: "join without replicas", members: "eee", changes: us, refused: "new to this cluster"},
		{name: "replace from elsewhere", members: "eee", changes: []Change{{Kind: Replace, ID: 1, Member: us[0].Member}}, refused: "new to this cluster"},
		{name: "join as the ring expects", members: "eee", before: both, changes: us, after: both, copies: 3},
		{name: "no nodes", members: "---uu", changes: replicas(both), refused: `"e" would have no nodes`},
		{name: "mistyped node", members: "eee", changes: slices.Concat(us[:2], mistyped, replicas(both)), refused: `dc "x" and would hold no data`},
		{name: "empty members", members: "---uu", changes: replicas(counts{"u": 2}), refused: "take all data"},
		{name: "retire", members: "euu", changes: append(replicas(counts{"u": 2}), Change{Kind: Leave, ID: 1}), after: counts{"u": 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := foundedIn(t, c.members, c.before)
			hash := d.Hash()
			p, err := d.Propose(c.changes, PlanOptions{Guard: true})
			if c.refused != "" {
				if !errors.Is(err, ErrChange) || !strings.Contains(err.Error(), c.refused) {
					t.Fatalf("got %v, want %q", err, c.refused)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if d.Hash() != hash || p.Next.Parent != hash || slices.Min(p.Next.Since) != p.Next.Epoch {
				t.Error("the plan must follow the unchanged document, and fence all partitions")
			}
			if end := toStable(t, p.Next); p.Moves != c.copies*len(d.Lists) || !maps.Equal(end.PerDC, c.after) {
				t.Errorf("%d vnodes move, replicas %v", p.Moves, end.PerDC)
			}
		})
	}
}

func TestSetRackSpreadsCopies(t *testing.T) {
	changes := setDCs("eeeeee")
	for i, rack := range "aabbcc" {
		changes = append(changes, Change{Kind: SetRack, ID: NodeID(i + 1), Member: Member{Node: Node{Rack: string(rack)}}})
	}
	copying := propose(t, foundedIn(t, "------", nil), PlanOptions{}, changes...).Next
	aborted, err := copying.Abort()
	if err != nil {
		t.Fatal(err)
	}
	if m := aborted.Member(1); m.Rack != "" || m.DC != "e" {
		t.Errorf("after an abort: %+v", m)
	}
	end := toStable(t, copying)
	for p, list := range end.Lists {
		racks := map[string]bool{}
		for _, i := range list {
			racks[end.Members[i].Rack] = true
		}
		if len(racks) != 3 {
			t.Errorf("partition %d is in the racks %v", p, racks)
		}
	}
	if _, err := end.Propose(changes, PlanOptions{}); !errors.Is(err, ErrNothing) {
		t.Errorf("the same plan again: %v", err)
	}
}

func TestRecoverDropsLostDatacenter(t *testing.T) {
	d, err := Recover(foundedIn(t, "eeeuuu", map[string]int{"e": 3, "u": 3}), []NodeID{4, 5, 6}, "ff")
	if err != nil {
		t.Fatal(err)
	}
	if d = toStable(t, d); d.HasDC("e") || d.Replicas != 3 {
		t.Errorf("%d replicas: %v", d.Replicas, d.PerDC)
	}
}
