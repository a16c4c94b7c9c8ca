package multiread

import (
	"slices"

	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// maxViewKeys limits the keys of one evaluation, since a decoded key takes several times the memory of its bytes.
const maxViewKeys = 1024

// Evaluator evaluates operations on the agreed slots of reads that are Done. It keeps only scratch memory. The zero value is ready.
type Evaluator struct {
	in       object.Input
	view     object.View
	mutation object.Mutation
}

// Eval evaluates an operation that reads Options.Keys, and no elements. It returns false if the operation must be split by slot.
func (e *Evaluator) Eval(r *Read, op dynamo.Op) bool {
	if len(r.keys) > maxViewKeys || slices.ContainsFunc(r.slots, func(s slot) bool { return s.verdict != agreed }) {
		return false
	}
	return e.eval(r, op, r.slots, func(key int32) int { return int(uint32(r.places[key])) })
}

// EvalSlot evaluates an operation that reads those of Options.Keys that are in one slot, in their order. It returns false if the slot
// needs a full operation.
func (e *Evaluator) EvalSlot(r *Read, op dynamo.Op, number object.Slot) bool {
	i, found := slices.BinarySearchFunc(r.slots, number, func(s slot, number object.Slot) int { return int(s.number) - int(number) })
	if !found || r.slots[i].verdict != agreed {
		return false
	}
	return e.eval(r, op, r.slots[i:i+1], func(key int32) int { return int(key - r.slots[i].from) })
}

// Each calls see for each key of the agreed slots, with its index in Options.Keys and a view of only that key.
func (e *Evaluator) Each(r *Read, see func(key int, in *object.Input, v *object.View)) {
	var one object.View
	for i := range r.slots {
		s := &r.slots[i]
		ok := s.verdict == agreed && e.decode(r, r.slots[i:i+1], func(key int32) int { return int(key - s.from) })
		for j := 0; ok && j < len(e.view.Keys); j++ {
			one.Keys = e.view.Keys[j : j+1]
			see(int(uint32(r.places[int(s.from)+j])), &e.in, &one)
		}
		clear(e.view.Keys)
	}
}

// eval runs op on the keys of some slots.
func (e *Evaluator) eval(r *Read, op dynamo.Op, slots []slot, place func(key int32) int) bool {
	ok := e.decode(r, slots, place)
	defer clear(e.view.Keys)
	if !ok {
		return false
	}
	e.mutation.Reset()
	op.Eval(&e.in, &e.view, &e.mutation)
	return !e.mutation.WantsMore()
}

// decode puts the keys of some slots into their places in the view. It returns false if they need a full operation.
func (e *Evaluator) decode(r *Read, slots []slot, place func(key int32) int) bool {
	keys, now := int(slots[len(slots)-1].to-slots[0].from), r.host.Now()
	e.view.Keys = slices.Grow(e.view.Keys[:0], keys)[:keys]
	for i := range slots {
		states := codec.NewReader(slots[i].states, object.ErrCorrupt)
		for key := slots[i].from; key < slots[i].to; key++ {
			k := &e.view.Keys[place(key)]
			err := object.DecodeLent(k, nil, states.Take(int(states.Uint32())))
			// The replicas know only the clock of the request. They could show the key again after a later expiry.
			if err != nil || k.ExpiredBetween(r.sent, now) {
				return false
			}
			k.Look(now)
		}
	}
	e.in.Stamp = object.Stamp{HLC: now}
	return true
}
