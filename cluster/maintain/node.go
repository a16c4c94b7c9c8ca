package maintain

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Node is the node whose partitions are maintained.
type Node interface {
	// Ring returns the ring by which all partitions work.
	Ring() *ring.Ring
	// IsPrimary reports whether the node is the primary of a partition now.
	IsPrimary(partition int) bool
	// Reachable reports whether operations may count on a member.
	Reachable(id object.NodeID) bool
	// OutOfSync returns the partitions in which an owner lacks rows of which the node keeps no hints.
	OutOfSync() []int
	// Lock calls fn with a partition locked, unless the partition is not served. It returns when the batches that fn has stored are durable.
	Lock(partition int, fn func(Partition))
}

// Partition is a locked partition. It is valid during the call of Node.Lock's function only.
type Partition interface {
	// Core returns the partition's core. A method that has output must be called within Step.
	Core() *dynamo.Partition
	// Step calls fn, which steps the core, then stores and sends the core's output.
	Step(fn func(now timing.Time))
	// Move is the Step in which the core copies, clears or purges its next piece.
	Move()
	// Watch returns the partition's Watch.
	Watch() *Watch
}

// Watch says who is working on a partition. The node keeps it under the partition's mutex, and reads it after every step.
type Watch struct {
	// Moving: the node calls Mover.Wake after each step.
	Moving bool
	// Repairing: the Repairer has the partition in its list. The node sets it when it calls Repairer.Add.
	Repairing bool
}

// Tier is the storage tier of a node's store.
type Tier interface {
	// Outage returns why the tier is unreachable at present. It does not block.
	Outage() error
}

func standalone(n Node) bool { return len(n.Ring().Members()) == 1 }

// otherMembers returns how many members the ring has besides self.
func otherMembers(n Node, self object.NodeID) (count int) {
	for _, m := range n.Ring().Members() {
		if object.NodeID(m.ID) != self {
			count++
		}
	}
	return count
}

// signal wakes a goroutine. A signal that is sent while the goroutine works is kept.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}
