package cluster

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/operation"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Overload is the number of operations and requests that a node has refused or dropped before anything was done.
type Overload struct {
	Crowded uint64 // operations refused because the queues to nodes that they need were full
	Expired uint64 // requests of peers that came after their budget was used up
}

// Overload returns the numbers since the start.
func (n *Node) Overload() Overload {
	crowded, expired := n.overload.Counts()
	return Overload{Crowded: crowded, Expired: expired}
}

// WriteStallAt reports whether the store of a healthy replica of a slot waits for a flush or a compaction. That replica keeps the writes that
// it receives meanwhile in memory, even if the other replicas make the quorums. It does not block.
func (n *Node) WriteStallAt(slot object.Slot) bool { return n.busy.StallAt(slot) }

// Remote reports whether an operation at a level may have to wait for another datacenter, or for a sick or late replica. It does not block.
func (n *Node) Remote(slot object.Slot, level quorum.Choice) bool {
	return n.overload.Remote(slot, level.Level)
}

// Patience decides how long calls wait for full queues. A call for which Start has set ErrOverloaded runs again only in Finish, so finish
// it before you start a call that must not overtake it.
type Patience interface {
	// KeepWaiting is called on the goroutine of Finish, before each further try. An error ends the wait, and becomes the Err of the calls
	// that are still refused.
	KeepWaiting(waited time.Duration) error
}

// refusedCalls implements operation.Pipeline.
type refusedCalls []*Call

// awaitQueues hands the refused calls of a Finish back to their machines.
func (n *Node) awaitQueues(calls []*Call) {
	var refused refusedCalls
	var machines []*operation.Machine
	for _, c := range calls {
		if c.Err != nil && c.Patience != nil && c.node == n && c.Multi == nil && c.machine.Refused() {
			refused, machines = append(refused, c), append(machines, &c.machine)
		}
	}
	if refused != nil {
		operation.AwaitQueues(machines, refused)
	}
}

func (calls refusedCalls) KeepWaiting(waited timing.Time) error {
	return calls[0].Patience.KeepWaiting(time.Duration(waited))
}

func (calls refusedCalls) Finish(round []*operation.Machine) {
	ended := func(c *Call) bool { return !slices.Contains(round, &c.machine) }
	calls[0].node.finishStarted(slices.DeleteFunc(slices.Clone(calls), ended))
}
