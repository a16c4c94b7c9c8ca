package dynamo

import (
	"github.com/rondokv/rondo/cluster/rollback"
	"github.com/rondokv/rondo/engine/object"
)

// Checkpoints is the node's rollback.Detector, which all partitions share. Rounds call it from within a step, so no method may wait. A round
// repeats a call until it returns true.
type Checkpoints interface {
	// Reach reports whether the node has synced a round's checkpoint, and begins to sync it.
	Reach(rollback.Checkpoint) (synced bool)
	// Require reports whether the node has synced that all members have the checkpoint, and begins to sync that.
	Require(c rollback.Checkpoint, mark object.HLC) (synced bool)
}

// MemberCheckpoints are Checkpoints that can be required of single members. With other Checkpoints, all members take part in each round.
type MemberCheckpoints interface {
	Checkpoints
	// RequireOf is Require for a round of some members.
	RequireOf(members []object.NodeID, c rollback.Checkpoint, mark object.HLC) (synced bool)
}

// passCheckpoint does the node's part in rollback detection for a stage of a round. It reports whether the stage may go on.
func (o *Options) passCheckpoint(q *question, pl *placement) bool {
	c := rollback.Checkpoint{Epoch: pl.ring.Epoch(), Time: q.floor}
	switch {
	case o.Checkpoints == nil:
		return true
	case q.stage == stageAgree:
		return o.Checkpoints.Reach(c)
	case q.checkpointed && q.limited:
		byMember, ok := o.Checkpoints.(MemberCheckpoints)
		return !ok || byMember.RequireOf(pl.participants(), c, q.mark)
	}
	return !q.checkpointed || o.Checkpoints.Require(c, q.mark)
}
