package coretest

import (
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
)

// Peers is a cluster.Peers whose states a test chooses. The round trip to each peer is 0.
type Peers func(object.NodeID) local.Peer

// Peer calls the function.
func (p Peers) Peer(id object.NodeID) local.Peer { return p(id) }

// Silent returns false.
func (Peers) Silent(object.NodeID) bool { return false }

// Distance returns 0.
func (Peers) Distance(object.NodeID) time.Duration { return 0 }

// AnnounceSickness changes no state.
func (Peers) AnnounceSickness(sickness.State) {}

// AllAlive returns a healthy Peer for every node.
func AllAlive(object.NodeID) local.Peer { return local.Peer{Alive: true} }

// Alive returns Peers that are either healthy or down.
func Alive(alive func(object.NodeID) bool) Peers {
	return func(id object.NodeID) local.Peer { return local.Peer{Alive: alive(id)} }
}

// Checkpoints is a local.Checkpoints that syncs each checkpoint at once.
type Checkpoints struct{}

// Reach returns true.
func (Checkpoints) Reach(rollback.Checkpoint) bool { return true }

// Require returns true.
func (Checkpoints) Require(rollback.Checkpoint, object.HLC) bool { return true }

// RequireOf returns true.
func (Checkpoints) RequireOf([]object.NodeID, rollback.Checkpoint, object.HLC) bool { return true }

// Errors is a request.ErrorWriter that writes the text of an error.
type Errors struct{}

// AppendError appends the text.
func (Errors) AppendError(dst []byte, err error) []byte { return append(dst, err.Error()...) }

// NoBatch is a local.Options.Batch for operations that cannot run as one.
func NoBatch([]request.Op) (request.Op, int) { return nil, 0 }
