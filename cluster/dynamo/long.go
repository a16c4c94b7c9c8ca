package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// A collection can have more elements than a node should load for one reply, with the partition locked. An operation that only shows
// them says so (object.ElementRef.Long). Then it is evaluated on the number of elements, replicas compare their number and digest, and
// the driver reads the elements for the client from a snapshot. That is the store as it was at the end of the step that loaded the view:
//
//	Begin ── loadView leaves the elements out ── LeavesLong ── the driver takes a snapshot ── unlock
//	         the replicas agree, or none is asked ── Eval describes the reply ── the driver walks the snapshot
//	         they differ ── all elements are loaded and merged as for any other operation ── Eval makes the reply
//
// A node that runs an operation for another one's client loads the elements, too.

// loadOrLeave loads the view of an operation, without the elements of long collections where the driver can read them.
func (co *coordinator) loadOrLeave(r *Request, reads *object.ReadSet, from source) error {
	r.steps.MayLong = r.ReadsLong && (!r.Write || co.single) && from == fromData
	err := co.loadView(&r.exec, &r.steps, r.Slot, reads, from)
	r.steps.MayLong = false
	return err
}

// LeavesLong reports whether the view leaves elements out that the reply may show. The driver asks it before the next step, and takes a
// snapshot of its store if so.
func (r *Request) LeavesLong() bool { return r.steps.Long }

// asksFirst runs an operation that writes, and that needs names of elements where these are too many to load: SPOP. It is evaluated on what
// this node knows of their number, changes nothing and is answered. Then its driver begins it again with names.
func (co *coordinator) asksFirst(r *Request, reads *object.ReadSet) bool {
	if !r.ReadsLong || !slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Long }) {
		return false
	}
	look := object.ReadSet{Keys: reads.Keys, Elements: slices.Clone(reads.Elements)}
	for i := range look.Elements {
		look.Elements[i].Count = true
	}
	r.steps.MayLong = true
	err := co.loadView(&r.exec, &r.steps, r.Slot, &look, fromData)
	r.steps.MayLong = false
	switch {
	case err != nil:
		co.ops.refuse(r, err)
	case !r.steps.Long:
		return false
	default:
		r.exec.Step(r.Op, object.Stamp{HLC: co.host.Now()}, co.host.Random())
		co.ops.answer(r, nil, co.out.applied)
	}
	return true
}
