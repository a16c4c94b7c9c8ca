package founding

import (
	"errors"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

func foundedBy(t *testing.T, ids ...ring.NodeID) *Document {
	t.Helper()
	var members []ring.Member
	for _, id := range ids {
		members = append(members, ring.Member{Node: ring.Node{ID: id, Weight: uint32(id)}, Gossip: "h:1"})
	}
	d, err := Found(charterOf(nil), members)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// Each partition stays with the members that had it, under ids that are new, and all members come to the same ring.
func TestRestored(t *testing.T) {
	d := foundedBy(t, 5, 900, 17, 3, 40)
	next, became, err := Restored(d, Restore{Word: "monday"})
	if err != nil {
		t.Fatal(err)
	}
	bytes, err := next.EncodeStored()
	if err != nil {
		t.Fatal(err)
	}
	again, r, err := DecodeDocument(bytes)
	if err != nil || again.Hash() != next.Hash() || !again.Restored || again.Phase != Formed || again.Register != nil {
		t.Fatalf("read back: %+v, %v", again, err)
	}
	was, err := d.Ring()
	if err != nil {
		t.Fatal(err)
	}
	for p := range was.Partitions() {
		var want []ring.NodeID
		for _, id := range was.PreferenceList(ring.Partition(p)) {
			want = append(want, ring.NodeID(became[object.NodeID(id)]))
		}
		if got := r.PreferenceList(ring.Partition(p)); !slices.Equal(got, want) {
			t.Fatalf("partition %d is on %v, want %v", p, got, want)
		}
	}
	for old, id := range became {
		if d.Holds(id) != nil || next.Holds(id).Weight != d.Holds(old).Weight {
			t.Errorf("member %d became %d: %+v", old, id, next.Holds(id))
		}
	}
	if former, _ := d.ClusterID(); next.Former != former || next.Cluster == d.Cluster || next.Epoch != d.Epoch+1 {
		t.Errorf("cluster %s of %s, epoch %d", next.Cluster, d.Cluster, next.Epoch)
	}

	elsewhere := *d.Document
	elsewhere.Members = slices.Clone(d.Members)
	elsewhere.Members[2].Gossip = "elsewhere:1"
	if same, _, err := Restored(NewDocument(&elsewhere), Restore{Word: "monday"}); err != nil || same.Hash() != next.Hash() {
		t.Errorf("another member comes to another ring: %v", err)
	}
	other, others, err := Restored(d, Restore{Word: "tuesday"})
	if err != nil || other.Cluster == next.Cluster {
		t.Errorf("the next restore is of the same cluster: %v", err)
	}
	if named, _, err := Restored(d, Restore{Word: "monday", Name: "drill"}); err != nil || named.Name != "drill" || named.Cluster == next.Cluster {
		t.Errorf("under another name: %+v, %v", named, err)
	}
	for old, id := range others {
		if became[old] == id {
			t.Errorf("member %d is node %d in two rings", old, id)
		}
	}
}

func TestRestoredWhileItChanged(t *testing.T) {
	d := foundedBy(t, 1, 2, 3)
	plan, err := d.Propose([]ring.Change{{Kind: ring.Join, Member: ring.Member{Node: ring.Node{ID: 4, Weight: 1}}}}, ring.PlanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := Restored(NewDocument(plan.Next), Restore{Word: "monday"}); !errors.Is(err, ErrMoving) {
		t.Errorf("a ring that copies: %v", err)
	}
}
