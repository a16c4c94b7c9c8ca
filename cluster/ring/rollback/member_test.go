package rollback

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func restartFromBytes(t *testing.T, d *Detector) *Detector {
	t.Helper()
	r, _ := d.Unsaved()
	r, err := ParseRecord(r.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	return New(Options{Node: r.Node, Epoch: 1, Stored: r})
}

func TestRequirementsOfMembers(t *testing.T) {
	fresh := func(id object.NodeID) *Detector { return New(Options{Node: id, Epoch: 1}) }
	save := func(d *Detector) {
		r, _ := d.Unsaved()
		d.Saved(r)
	}
	round, members := Checkpoint{Epoch: 1, Time: 100}, []object.NodeID{1, 2, 3, 4, 5, 6}
	owner := fresh(1)
	owner.Reach(round)
	save(owner)
	if owner.RequireOf(members, round, 90) {
		t.Fatal("the owner purges before the requirements are synced")
	}
	save(owner)
	if !owner.RequireOf(members, round, 90) {
		t.Fatal("the owner does not purge")
	}

	outsider := fresh(7)
	for range 2 {
		s, err := ParseStatus(owner.StatusFor(7).Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		outsider.Hear(s)
	}
	outsider = restartFromBytes(t, outsider)
	if !owner.AdmitsMember(7, outsider.Status()) || !outsider.AdmitsMember(1, owner.Status()) {
		t.Fatal("a member that took no part is taken for an old copy")
	}
	for _, id := range members {
		old := fresh(id)
		old.Hear(outsider.StatusFor(id))
		outsider.Hear(old.StatusFor(7))
		if outsider.AdmitsMember(id, old.Status()) || !restartFromBytes(t, old).RolledBack() || outsider.RolledBack() {
			t.Errorf("the old copy of node %d is not the one node to stop", id)
		}
	}

	accepting := New(Options{Node: 2, Epoch: 1, AcceptLoss: true})
	accepting.Hear(owner.StatusFor(2))
	if !accepting.LossAccepted() || !owner.AdmitsMember(2, restartFromBytes(t, accepting).Status()) {
		t.Error("a node that has accepted the loss is refused at its next start")
	}
	outsider.Retain(func(id object.NodeID) bool { return id == 3 })
	if r, _ := outsider.Unsaved(); len(r.Members.decode()) != 1 {
		t.Errorf("removed nodes are stored: %v", r.Members.decode())
	}
}
