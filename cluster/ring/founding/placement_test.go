package founding

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// foundersWith returns three founders with these limits on peers, and a function that shows them as gossip does.
func foundersWith(peers [3]int) (all [3]*founder, seen func() []Sighting) {
	for i := range all {
		all[i] = newFounder(charterOf(func(c *Charter) { c.Peers = peers[i] }), i+1, object.NodeID(i+1))
	}
	return all, func() []Sighting { return []Sighting{all[0].sees(), all[1].sees(), all[2].sees()} }
}

func TestFoundersAgreeOnPeers(t *testing.T) {
	all, seen := foundersWith([3]int{4, 4, 4})
	for step := range 6 {
		all[step%3].step(seen()...)
	}
	for _, f := range all {
		if !f.formed || f.stored.Peers != 4 {
			t.Errorf("founder %d has no ring with 4 peers: %v", f.Self, f.refuse)
		}
	}
}

func TestFounderWithOtherPeers(t *testing.T) {
	all, seen := foundersWith([3]int{4, 4, 0})
	if v := all[0].step(seen()...); v.Agree != nil || v.Refused != nil {
		t.Errorf("the majority does not wait: %+v", v)
	}
	if v := all[2].step(seen()...); v.Refused == nil || !strings.Contains(v.Refused.Error(), "--placement.peers 4, here all") {
		t.Errorf("the outnumbered founder: %+v", v)
	}
}

// A restore changes all ids. The next plan must still move as little as it would have before.
func TestRestoreKeepsPeers(t *testing.T) {
	var members []ring.Member
	for id := range ring.NodeID(13) {
		members = append(members, ring.Member{Node: ring.Node{ID: id + 1, Weight: 1}})
	}
	before, err := Found(charterOf(func(c *Charter) { c.Peers, c.Slots = 8, 64 }), members)
	if err != nil {
		t.Fatal(err)
	}
	after, _, err := Restored(before, Restore{Word: "word"})
	if err != nil {
		t.Fatal(err)
	}
	moves := func(d *Document) int {
		p, err := d.Propose([]ring.Change{{Kind: ring.Leave, ID: d.Members[0].ID}}, ring.PlanOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return p.Moves
	}
	if got, want := moves(after), moves(before); after.Peers != 8 || got != want {
		t.Errorf("%d peers; a leave moves %d vnodes, want %d", after.Peers, got, want)
	}
}
