package cluster

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
)

// MultiSlot is the part of a Call whose keys are in several slots. Such a call is atomic.
//
// A standalone node runs the call in Start, under the locks of all its partitions. In a cluster the call stays Pending, and Finish runs it
// on the caller's goroutine with two-phase commit, at QUORUM or above. The node switches between the two ways when nodes join or leave.
// The call's Slot, Deadline, Atomic and ReadsLong are ignored.
//
// In a cluster the call's Op is evaluated on this node, perhaps several times. If the Op is Open, its Input.Load waits for other nodes, with
// no mutex held. Only a TimeoutError whose Progress is Unknown leaves open whether anything was stored.
type MultiSlot struct {
	SlotOf func(object.KeyRef) object.Slot
	// Limits apply to two-phase commit.
	Limits span.Limits
	// Deferred leaves the call to Finish, even on a standalone node. Set it if the call must not overtake a pending call with a MultiSlot.
	Deferred bool
	// Program is set if the operation finds keys while it runs.
	Program Program
	// Portable says that Member.Parse can read the operation's body for AnySlot. If the keys are hot, a copy of the operation then runs in
	// a batch on any node, and the operation only takes the reply.
	Portable bool
	// Confirm is that of span.Transaction. A call that has it is never Portable, and fails with ErrUnconfirmed on a standalone node.
	Confirm func() error
	// Validation is that of span.Transaction. A call that has it also fails with span.ErrInvalid on a standalone node, and if it is Portable
	// and its keys are hot.
	Validation *span.Validation

	// Partitions is how many partitions two-phase commit has touched, at least 1. It stays 0 on a standalone node. Written has the slots
	// that it has changed. If calls shared a transaction, both fields describe the whole transaction.
	Partitions int
	Written    []object.Slot
	// Keys has the keys that a copy of the operation has touched. It is nil if the operation itself has run.
	Keys []object.KeyRef

	path  route.Path // Joint or TwoPhase
	joint *Joint     // the latest run on a standalone node, until it is finished
	tries int        // how many of jointTries are left
}

// Program is an operation that finds keys while it runs, such as a script. Start and Finish call its methods with no mutex held.
type Program interface {
	// Widen allows the next evaluations to touch any slot. In a cluster, loading a key then waits for other nodes.
	Widen(standalone bool)
	// Elsewhere reports whether the last evaluation stopped, without effect, at a key whose partition could not be locked.
	Elsewhere() bool
	// NeedsAll reports whether the program lists keys, and so needs the locks of all partitions.
	NeedsAll() bool
}

// Errors of a call on several slots. Nothing was stored.
var (
	// ErrRingChanging says that the node changed between standalone and cluster several times during the call.
	ErrRingChanging = errors.New("cluster: nodes are joining and leaving")
	// ErrUnconfirmed says that the condition of MultiSlot.Confirm does not hold, or cannot be checked.
	ErrUnconfirmed = errors.New("cluster: the transaction was not confirmed")
)

var errInterrupted = errors.New("cluster: a panic has interrupted the transaction")

const (
	// jointTries is how often a program is evaluated with the locks of the partitions that it touches. Then it gets all locks.
	jointTries = 3
	// switchTries is how often Finish tries two-phase commit or a joint operation, in turn.
	switchTries = 4
)

// startMulti is Node.Start for a call on several slots.
func (c *Call) startMulti(now timing.Time, alone bool) {
	m := c.Multi
	c.pending, m.path = true, c.Route.Path
	if m.path != route.Joint && m.path != route.TwoPhase { // a program has left the choice to the node
		m.path = route.Choose(route.Operation{SeveralSlots: true}, route.Cluster{Standalone: alone && !m.Deferred}).Path
	}
	if m.path == route.Joint && !alone {
		m.path = m.path.After(route.RingChanged)
	}
	if m.path == route.Joint && !m.Deferred {
		c.startJoint(now)
	}
}

// startJoint runs a call on several slots under the locks of their partitions. If the node is in a cluster, the call becomes pending.
func (c *Call) startJoint(now timing.Time) {
	m := c.Multi
	if m.Confirm != nil {
		c.end(ErrUnconfirmed)
		return
	}
	if m.Validation != nil {
		c.end(span.ErrInvalid)
		return
	}
	if m.Program != nil {
		m.Program.Widen(true)
	}
	m.tries = jointTries
	c.machine.Start(now)
	c.pending = !c.Finished && c.Err == nil
	c.Finished = !c.pending
}

func (c *Call) newJoint() *Joint {
	j := &Joint{yield: turnWait{earlier: c.Earlier}}
	j.Op, j.Write, j.ReadLevel, j.WriteLevel = c.Op, c.Write, c.ReadLevel, c.WriteLevel
	if c.tier != nil {
		j.tier, c.tier.running = c.tier, &j.Request
	}
	keys := c.Op.Reads().Keys
	j.Slots = make([]object.Slot, len(keys), len(keys)+1) // a script may find another key
	for i := range keys {
		j.Slots[i] = c.Multi.SlotOf(keys[i])
	}
	return j
}

// commitJoint waits until the writes of startJoint are durable.
func (c *Call) commitJoint() {
	for j := c.Multi.joint; j != nil; j = j.earlier {
		j.settle()
	}
}

// finishJoint waits until the writes that startJoint has seen are durable. REQUIRES: commitJoint was called.
func (c *Call) finishJoint() {
	j := c.Multi.joint
	c.Multi.joint = nil
	if j != nil && !c.pending && c.Err == nil {
		j.awaitSeen()
		c.Err = j.Err
	}
}

// multiCalls are the pending calls on several slots of one Finish, in the order in which they must take effect.
type multiCalls []*Call

// finish runs the calls on the path of the first call. If the ring does not allow that path, the calls that are left take the other path.
func (calls multiCalls) finish(n *Node) {
	path := calls[0].Multi.path
	for try := 0; try < switchTries && len(calls) > 0; try++ {
		if path == route.Joint {
			calls = calls.runJoint(n)
		} else {
			calls = calls.runTwoPhase(n)
		}
		path = path.After(route.RingChanged)
	}
	for _, c := range calls {
		c.end(ErrRingChanging)
	}
}

// runTwoPhase runs the calls with two-phase commit. It returns the calls that are left because the node is standalone.
func (calls multiCalls) runTwoPhase(n *Node) (left multiCalls) {
	for i, c := range calls {
		m := c.Multi
		if m.Program != nil {
			m.Program.Widen(false)
		}
		c.end(errInterrupted) // after a panic, a second Finish must not run the call again
		t := span.Transaction{Op: c.Op, Write: c.Write, ReadLevel: c.ReadLevel, WriteLevel: c.WriteLevel, SlotOf: m.SlotOf, Limits: m.Limits}
		t.Confirm, t.Validation = m.Confirm, m.Validation
		result, err := n.coordinator.Run(&t, m.Portable && m.Confirm == nil)
		if errors.Is(err, span.ErrAlone) {
			return calls[i:]
		}
		m.Partitions, m.Written, m.Keys, c.Err = max(result.Partitions, 1), result.Written, result.Keys, err
	}
	return nil
}

// runJoint runs the calls as joint operations. It returns the calls that are left because the node is in a cluster.
func (calls multiCalls) runJoint(n *Node) (left multiCalls) {
	for i, c := range calls {
		c.Present = 0 // the call may have waited long
		now := n.Time()
		c.machine.Init(&c.Request, c.host(), &n.operations, now)
		c.startJoint(now)
		c.commitJoint()
		c.finishJoint()
		if c.pending {
			return calls[i:]
		}
	}
	return nil
}

// end sets the result of a pending call.
func (c *Call) end(err error) { c.pending, c.Finished, c.Err = false, true, err }
