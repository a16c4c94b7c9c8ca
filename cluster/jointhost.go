package cluster

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/operation"
)

// jointHost is the operation.Host of a call on several slots of a standalone node. Each try is a Joint, and ends within Begin.
// So the machine is only started, and the Joint waits for the disk.
type jointHost struct{ *callHost }

// Begin implements operation.Partition.
func (h jointHost) Begin(dynamo.Time) {
	m, j := h.Multi, (*Call)(h.callHost).newJoint()
	if m.Program != nil {
		j.SlotOf, j.All, j.Reruns = m.SlotOf, m.Program.NeedsAll() || m.tries == 0 || len(j.Slots) == 0, max(m.tries-1, 0)
	}
	j.earlier, m.joint = m.joint, j
	switch err := h.try(j); {
	case errors.Is(err, ErrNotAlone): // the call stays pending, for two-phase commit
	case err == nil && m.Program != nil && m.Program.Elsewhere():
		h.Err, m.tries = operation.ErrLacksLock, j.Reruns
	default:
		h.Finished, h.Err = true, err
	}
}

func (h jointHost) try(j *Joint) error {
	j.try(h.node, h.wallClock())
	h.Present = 0
	return j.Err
}

// Pending implements operation.Partition.
func (jointHost) Pending() bool { return false }

// AwaitCeiling implements operation.Disk. A Joint has no deadline.
func (h jointHost) AwaitCeiling() error { return h.node.clock.MakeRoom(hlc.Margin) }

// Overloaded implements operation.Obstacles. A Joint sends no messages.
func (jointHost) Overloaded(dynamo.Time) bool { return false }

// givenJointHost is a jointHost whose tries all use the Joint that the caller has made.
type givenJointHost struct {
	jointHost
	joint *Joint
}

// Begin implements operation.Partition.
func (h givenJointHost) Begin(dynamo.Time) { h.Err = h.try(h.joint) }

// start runs a Joint that belongs to no Call. When it returns, its writes are visible.
func (j *Joint) start(n *Node) {
	h, now := &callHost{Request: dynamo.Request{Op: j.Op, Write: j.Write}, Present: j.Present, node: n}, n.Time()
	h.machine.Init(&h.Request, givenJointHost{jointHost{h}, j}, &n.operations, now)
	h.machine.Start(now)
	j.Err = h.Err
}
