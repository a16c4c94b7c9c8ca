package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/multislot/multiread"
	"github.com/rondokv/rondo/engine/object"
)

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
	if !rs.usable() || s.Level.Level == LevelLinear {
		return
	}
	o := multiread.Options{Keys: s.Keys, Elements: s.Elements, Level: s.Level.Level}
	if !s.Nearest {
		o.Primary, o.Patience = n.view.Primary, surveyPatience
		if s.Level.Level.Local() {
			o.Primary = n.view.LocalPrimary
		}
	}
	m := &MultiRead{SlotOf: s.SlotOf}
	rs.begin(m, n.Time(), o)
	rs.await(m)
	e := rs.evaluator()
	defer rs.evaluators.Put(e)
	e.Each(m.read, see)
}
