package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// arrival tells the checks of a message that a node is about to get.
type arrival struct {
	from, to *node
	part     int
}

func (a arrival) note(m wire.Message) {
	switch m := m.(type) {
	case *wire.Compare, *wire.Fetch:
		a.noteLeftOut()
	case *wire.ForwardReply:
		if m.Status == wire.StatusUnable || m.Status == wire.StatusUnreachable {
			a.to.standsIn = a.to.w.now
		}
	}
}

// noteLeftOut notes the dead rows that the source of a move leaves out. A round has let them go, but no purge has removed them yet.
func (a arrival) noteLeftOut() {
	n, w, p := a.to, a.to.w, a.part
	if len(w.ring.Moving(ring.Partition(p))) == 0 {
		return
	}
	for key := range w.plan.keys {
		if w.partitionOf(w.plan.keys[key].slot) != p {
			continue
		}
		was := n.keyState(key)
		is := was
		if left := was.Row.Left(was.Database, was.Forgotten); left.IsZero() && was.Database.Before(was.Row.Tombstone) {
			is.Row = left
		}
		is.Elements = slices.DeleteFunc(slices.Clone(was.Elements), func(e object.ElementState) bool {
			return e.Row.Tombstone && e.Row.Stamp.HLC <= was.Forgotten
		})
		if why := w.keys[key].forget(&was, &is); why != "" {
			w.fail("I29 forgets", key, "node %d leaves %s out of a move, which is alive", n.index, why)
		}
	}
}
