package cluster

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/multiread"
	"github.com/rondokv/rondo/cluster/operation/multislot"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// MultiRead is the part of a Call that reads keys of several slots with one message to each node. Each slot is read atomically, but the
// whole call is not. The operation must read no elements, and its level must be below LINEAR. The call's Slot and Deadline are ignored.
//
// The call succeeds if the replicas agree in all slots. Otherwise it fails with ErrBySlot.
type MultiRead struct {
	SlotOf func(object.KeyRef) object.Slot

	read multislot.Read
	keys int
}

// ErrBySlot says that a call with a MultiRead must be split. Offer each part to EvalSlot, and start a call for each part that it refuses.
var ErrBySlot = errors.New("cluster: the keys must be read slot by slot")

// EvalSlot evaluates the part of the operation that is in one slot, if the replicas have agreed there. The part must name its keys in the
// order of the whole operation.
func (m *MultiRead) EvalSlot(part request.Op, slot object.Slot) bool {
	return m.read.Eval(part, multiread.Part{To: m.keys, InSlot: true, Slot: slot}) == multiread.Answered
}

// startMultiRead is Node.Start for a call with a MultiRead.
func (c *Call) startMultiRead(rs *multislot.Reader, now timing.Time) {
	if !rs.Usable() || c.Linear() {
		c.end(ErrBySlot)
		return
	}
	m, keys := c.MultiRead, c.Op.Reads().Keys
	m.keys = len(keys)
	rs.Begin(&m.read, now, multiread.Options{Keys: keys, Level: c.ReadLevel.Level, SlotOf: m.SlotOf})
	c.pending = true
	if m.read.Done() {
		c.finishMultiRead(rs)
	}
}

// finishMultiRead waits for the end of a pending call's read, and evaluates the call.
func (c *Call) finishMultiRead(rs *multislot.Reader) {
	c.end(ErrBySlot) // first, so that a second Finish does not run the call again after a panic
	m := c.MultiRead
	rs.Await(&m.read)
	if m.read.Eval(c.Op, multiread.Part{To: m.keys}) == multiread.Answered {
		c.end(nil)
	}
}

// Survey is a cheap look at many keys, by which a Waiter's client finds the few keys that are worth an operation. It is a multi-read that asks
// the primaries first, since their writes wake the waiters.
type Survey struct {
	Keys   []object.KeyRef
	SlotOf func(object.KeyRef) object.Slot
	// Elements is nil, or has for each key a few small elements to read, as object.AppendRef encodes them: names, runs that are Compared, or
	// all elements of a small collection.
	Elements [][]byte
	Level    quorum.Choice
}

// surveyPatience is how long a survey waits for a primary before other replicas may take its place.
const surveyPatience = 100 * timing.Millisecond

// Survey calls see for each key on which the replicas agree, with its index and a view of only that key. The view is valid during the call.
// A survey never fails and waits for no lock, but it may skip any key. It skips all keys on a standalone node, and at LINEAR.
func (n *Node) Survey(s Survey, see func(key int, in *object.Input, v *object.View)) {
	rs := n.multiReads
	if !rs.Usable() || s.Level.Level == quorum.Linear {
		return
	}
	o := multiread.Options{Keys: s.Keys, Elements: s.Elements, Level: s.Level.Level, SlotOf: s.SlotOf}
	o.Primary, o.Patience = n.view.Primary, surveyPatience
	if s.Level.Level.Local() {
		o.Primary = n.view.LocalPrimary
	}
	var m multislot.Read
	rs.Begin(&m, n.Time(), o)
	rs.Each(&m, see)
}

// Snapshot is a multi-read whose first pass has ended. Package multiread says how its caller reads keys at one instant, without locks.
type Snapshot interface {
	Eval(op request.Op, p multiread.Part) multiread.Result
	Steady(multiread.Part) bool
	Recheck(ran bool) (confirmed bool)
}

// Snapshot runs the first pass over some keys, at QUORUM or above. It never fails and waits for no lock, but it may find any key unsteady.
// It finds all keys unsteady on a standalone node, and at LINEAR.
func (n *Node) Snapshot(keys []object.KeyRef, slotOf func(object.KeyRef) object.Slot, level quorum.Level) Snapshot {
	m, rs := new(multislot.Read), n.multiReads
	if rs.Usable() && level != quorum.Linear && n.clock.Confirmed() {
		now := n.Time()
		n.ticker.Standstill.Check(now)
		rs.Begin(m, now, multiread.Options{Keys: keys, Level: level, SlotOf: slotOf})
		rs.Await(m)
	}
	return m
}
