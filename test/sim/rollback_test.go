package sim

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// An old disk greets a member that it does not know. I31 holds only if that member's welcome stops the sender.
func TestOldDiskGreetsANewMember(t *testing.T) {
	for _, knowsOfPurge := range []bool{true, false} {
		w := calmWorldOfThreeReplicas()
		old, joined := w.replicasOf(0)[0], w.replicasOf(0)[1]
		old.guard.oldDisk, old.target = true, &ring.Document{}
		if knowsOfPurge {
			joined.guard.RequireOf([]object.NodeID{old.id}, rollback.Checkpoint{Epoch: w.doc.Epoch, Time: 2}, 1)
		}
		refused := !joined.guard.admits(&parcel{from: old, to: joined, message: &wire.Ask{}, life: old.life})
		if holds := w.violation == nil; refused != knowsOfPurge || holds != knowsOfPurge {
			t.Errorf("the member knows of the purge %t: refused %t, violation %v", knowsOfPurge, refused, w.violation)
		}
	}
}

// Only a read that needs no second replica may show the old data of a node that has started from an old disk.
func TestOldDiskExcusesOnlyReadsOfOneReplica(t *testing.T) {
	w := calmWorldOfThreeReplicas()
	old, intact := w.replicasOf(0)[0], w.replicasOf(0)[1]
	old.guard.oldDisk, old.dc = true, "of its own"
	w.keys[0].forgotten.cleared.HLC = 1
	for _, c := range []struct {
		at      *node
		level   quorum.Level
		checked bool
	}{
		{old, quorum.One, false},
		{old, quorum.LocalQuorum, false},
		{old, quorum.Two, true},
		{old, quorum.Quorum, true},
		{intact, quorum.One, true},
		{intact, quorum.LocalQuorum, true},
	} {
		b := w.invoke(0, c.at, []command{{verb: verbGet}}, [2]quorum.Choice{{Level: c.level}}, false, second).before[0]
		if fresh, purged := b.need > 0, b.forgotten != (floor{}); fresh != c.checked || purged != c.checked {
			t.Errorf("%v, old disk %t: I9 applies %t and I29 %t, want %t", c.level, c.at == old, fresh, purged, c.checked)
		}
	}
}

func calmWorldOfThreeReplicas() (w *world) {
	for seed := uint64(1); w == nil || len(w.replicasOf(0)) < 3; seed++ {
		w = newWorld(seed, Config{Profile: ProfileCalm})
		w.start()
	}
	return w
}
