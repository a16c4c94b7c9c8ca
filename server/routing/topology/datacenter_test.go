package topology

import (
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// Each node has its own opinion of which nodes are down. Redirects must still end, and in the same datacenter.
func TestLocalRedirectsEnd(t *testing.T) {
	const nodes, partitions = 10, 8
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		preference := make([][]object.NodeID, partitions)
		for p := range preference {
			for _, i := range random.Perm(nodes / 2)[:2] {
				preference[p] = append(preference[p], object.NodeID(2*i+1), object.NodeID(2*i+2))
			}
		}
		local := map[object.NodeID]*Topology{}
		for self := object.NodeID(2); self <= nodes; self += 2 {
			v := View{Version: 1, Self: self, Lists: preference}
			for id := object.NodeID(1); id <= nodes; id++ {
				v.Members = append(v.Members, Member{Node: id, Host: "h", Port: 1, DC: []string{"us", "eu"}[id%2], Failed: random.IntN(2) == 0})
			}
			whole, err := New(v)
			if err != nil {
				t.Fatal(err)
			}
			local[self] = whole.Datacenter()
		}
		for slot := object.Slot(0); slot < object.SlotCount; slot += object.SlotCount / partitions {
			at := local[2]
			for hops := 0; !at.Place(slot).Local && at.Place(slot).Primary != at.SelfIndex; hops++ {
				to := at.Members[at.Place(slot).Primary]
				if to.DC != "us" || hops > nodes {
					t.Fatalf("slot %d: hop %d goes to %+v", slot, hops, to)
				}
				at = local[to.Node]
			}
		}
	}
}

func TestCutOffMemberKeepsItsLocalSlots(t *testing.T) {
	whole, err := New(View{Version: 1, Self: 2, Lists: [][]object.NodeID{{1, 2, 3}}, Members: []Member{
		{Node: 1, Host: "h", Port: 1, DC: "eu", CutOff: true}, {Node: 2, Host: "h", Port: 2, DC: "eu"}, {Node: 3, Host: "h", Port: 3, DC: "us"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	for want, in := range map[object.NodeID]*Topology{2: whole, 1: whole.Datacenter()} {
		if got := in.Members[in.Place(0).Primary].Node; got != want {
			t.Errorf("the primary among %d members is %d, want %d", len(in.Members), got, want)
		}
	}
}
