package cluster

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/multislot"
	"github.com/rondokv/rondo/cluster/internal/multislot/multiread"
	"github.com/rondokv/rondo/engine/object"
)

// MultiRead is the part of a Call that reads keys of several slots with one message to each node. Each slot is read atomically, but the
// whole call is not. The operation must read no elements, and its level must be below LINEAR. The call's Slot and Deadline are ignored.
//
// The call succeeds if the replicas agree in all slots. Otherwise it fails with ErrBySlot.
type MultiRead struct {
	SlotOf func(object.KeyRef) object.Slot

	read multislot.Read
}

// ErrBySlot says that a call with a MultiRead must be split. Offer each part to EvalSlot, and start a call for each part that it refuses.
var ErrBySlot = errors.New("cluster: the keys must be read slot by slot")

// EvalSlot evaluates the part of the operation that is in one slot, if the replicas have agreed there. The part must name its keys in the
// order of the whole operation.
func (m *MultiRead) EvalSlot(part Op, slot object.Slot) bool { return m.read.EvalSlot(part, slot) }

// startMultiRead is Node.Start for a call with a MultiRead.
func (c *Call) startMultiRead(rs *multislot.Reader, now dynamo.Time) {
	if !rs.Usable() || c.Linear() {
		c.end(ErrBySlot)
		return
	}
	m := c.MultiRead
	rs.Begin(&m.read, now, multiread.Options{Keys: c.Op.Reads().Keys, Level: c.ReadLevel.Level, SlotOf: m.SlotOf})
	c.pending = true
	if m.read.Done() {
		c.finishMultiRead(rs)
	}
}

// finishMultiRead waits for the end of a pending call's read, and evaluates the call.
func (c *Call) finishMultiRead(rs *multislot.Reader) {
	c.end(ErrBySlot) // first, so that a second Finish does not run the call again after a panic
	if whole := rs.Finish(&c.MultiRead.read, c.Op); whole {
		c.end(nil)
	}
}

// Survey is a cheap look at many keys, by which a Waiter's client finds the few keys that are worth an operation. It is a multi-read that asks
// the primaries first, since their writes wake the waiters.
type Survey struct {
	Keys   []object.KeyRef
	SlotOf func(object.KeyRef) object.Slot
	// Elements is nil, or has for each key a few small elements to read, as object.AppendRef encodes them: names, or runs that are Compared.
	Elements [][]byte
	Level    Level
	// Nearest asks this node and as few others as possible, in place of the primaries. It suits a caller that is no waiter.
	Nearest bool
}

// surveyPatience is how long a survey waits for a primary before other replicas may take its place.
const surveyPatience = 100 * dynamo.Millisecond

// Survey calls see for each key on which the replicas agree, with its index and a view of only that key. The view is valid during the call.
// A survey never fails and waits for no lock, but it may skip any key. It skips all keys on a standalone node, and at LINEAR.
func (n *Node) Survey(s Survey, see func(key int, in *object.Input, v *object.View)) {
	rs := n.multiReads
	if !rs.Usable() || s.Level.Level == LevelLinear {
		return
	}
	o := multiread.Options{Keys: s.Keys, Elements: s.Elements, Level: s.Level.Level, SlotOf: s.SlotOf}
	if !s.Nearest {
		o.Primary, o.Patience = n.view.Primary, surveyPatience
		if s.Level.Level.Local() {
			o.Primary = n.view.LocalPrimary
		}
	}
	var m multislot.Read
	rs.Begin(&m, n.Time(), o)
	rs.Each(&m, see)
}
