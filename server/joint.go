package server

import (
	"errors"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// A node that is alone on its ring has all keys in one process. So it can run an operation or transaction on keys in several
// slots as one joint operation, as atomic and isolated as in Redis. In a cluster such a command is a spanning transaction (startSpan),
// or is split (scatter).

// newJoint returns the joint operation of a step that is ready.
func (t *step) newJoint(l command.Layout) *cluster.Joint {
	j := &cluster.Joint{Present: t.call.Present}
	j.Op, j.Write, j.ReadLevel, j.WriteLevel = t, t.call.Write, t.call.ReadLevel, t.call.WriteLevel
	keys := t.op.Reads().Keys
	j.Slots = make([]object.Slot, len(keys))
	for i := range keys {
		j.Slots[i] = l.Slot(keys[i])
	}
	return j
}

// startJoint starts the operation of a step on keys in several slots as a joint operation. If another node has just joined the
// ring, it runs a spanning transaction instead.
func (s *session) startJoint(t *step, op command.Op) {
	if len(s.pipe.pending)+len(s.pipe.spanning) > 0 {
		s.settle()
	}
	s.ready(t, op, 0, t.e.write)
	all := s.startJoints(t)
	j := all[len(all)-1]
	s.pipe.joints = append(s.pipe.joints, all...)
	if errors.Is(j.Err, cluster.ErrNotAlone) {
		t.op = nil
		t.call.Reset()
		startSpan(s, t, op, t.e.write)
		return
	}
	t.joint = j
	s.taken(t)
}

// runJoint runs the operation of a step that is ready as a joint operation, and waits until it may be answered. The step's call
// gets the result.
func (s *session) runJoint(t *step) {
	all := s.startJoints(t)
	s.srv.node.FinishAll(nil, all)
	t.call.Err = all[len(all)-1].Err
}

// jointTries is how often a script is begun again that touches keys of further partitions, until all of them are locked for it.
const jointTries = 3

// startJoints starts the operation of a step that is ready as a joint operation. The last one that it returns counts: a script may have been
// begun before without the partitions that it touches.
func (s *session) startJoints(t *step) (all []*cluster.Joint) {
	script, scripted := command.Inner(t.op).(*command.Program)
	if scripted {
		script.SetReach(command.ReachAny)
	}
	for {
		j := t.newJoint(s.srv.opt.Layout)
		if scripted {
			j.SlotOf, j.All = s.srv.opt.Layout.Slot, script.NeedsAll() || len(all) == jointTries || len(j.Slots) == 0
		}
		s.srv.node.StartJoint(j)
		if all = append(all, j); !scripted || !script.Elsewhere() || j.Err != nil {
			return all
		}
	}
}
