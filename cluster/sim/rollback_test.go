package sim

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
)

// Only a read that needs no second replica may show the old data of a node that has started from an old disk.
func TestOldDiskExcusesOnlyReadsOfOneReplica(t *testing.T) {
	var w *world
	for seed := uint64(1); w == nil || len(w.replicasOf(0)) < 3; seed++ {
		w = newWorld(seed, Config{Profile: ProfileCalm})
		w.start()
	}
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
