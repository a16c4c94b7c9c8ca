package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// A collection can have more elements than a node should load with the partition locked. An operation that can do without them says so
// (object.ElementRef.Long). It is evaluated on their number, replicas compare the digest of all, and the driver reads the elements from a
// snapshot, which is taken together with the view:
//
//	the replicas agree, or differ in a few recent changes ── Eval describes the reply ── the driver reads Request.Snapshot
//	they differ in many ── all elements are loaded and merged ── Eval makes the reply
//
// The driver completes a peer's operation too: see LongOp.

// LongOp is a ForwardedOp that the driver completes from a snapshot. The core lists its request in Ready.Done, without an Owner, if it has a
// Snapshot or is Unfinished. The driver completes the operation without the partition's mutex, and steps Resume.
type LongOp interface {
	ForwardedOp
	// ReadsLong reports whether the operation can be evaluated without the elements of a long collection.
	ReadsLong() bool
	// Unfinished reports whether the last Eval has left work for the driver.
	Unfinished() bool
}

// loadOrLeave loads the view of an operation, without the elements of long collections where the driver can read them.
func (co *coordinator) loadOrLeave(r *Request, reads *object.ReadSet, from source) error {
	return co.loadLong(r, reads, from, r.ReadsLong && (!r.Write || co.single))
}

// loadLong is loadView for a request. With mayLeave a snapshot stands for the elements of long collections.
func (co *coordinator) loadLong(r *Request, reads *object.ReadSet, from source, mayLeave bool) error {
	r.steps.MayLong = mayLeave
	err := co.loadView(&r.exec, &r.steps, r.Slot, reads, from)
	r.steps.MayLong = false
	if err == nil && r.steps.Long {
		r.CloseSnapshot()
		r.Snapshot = co.opts.Snapshot(r)
	}
	return err
}

// CloseSnapshot closes the request's snapshot, if it has one.
func (r *Request) CloseSnapshot() {
	if r.Snapshot != nil {
		_ = r.Snapshot.Close() // Options.Snapshot reports errors itself
		r.Snapshot = nil
	}
}

// needsDriver reports whether the driver has to complete a peer's request before it is answered.
func (r *Request) needsDriver() bool {
	return r.ReadsLong && (r.Snapshot != nil || r.Err == nil && r.Op.(LongOp).Unfinished())
}

// handOver gives a peer's request to the driver. The peer is notified that the driver may have to walk over all elements.
func (ot *operations) handOver(r *Request, batch uint64) {
	var walk Work
	for i := range r.exec.View.Keys {
		if k := &r.exec.View.Keys[i]; k.Long {
			walk.Rows += k.Alive()
		}
	}
	if t := walk.Time(); t > 0 && r.Err == nil {
		r.Deadline += t
		ot.out.sendDelay(r.from.node, &r.from.header, t)
	}
	ot.out.release(batch, held{request: r})
}

// Resume is the step that follows the driver's work on a LongOp. It runs the operation again if again is set. Otherwise it sends the reply, or
// r.Err.
func (p *Partition) Resume(now Time, r *Request, again bool) {
	p.beginStep()
	r.CloseSnapshot()
	if again && r.from.limit != 0 && p.host.Now() > r.from.limit {
		r.Err, again = errPastLimit, false
	}
	if !again {
		p.out.letOut(held{message: p.coord.ops.forwardReply(r)})
		return
	}
	r.Finished = false
	p.coord.begin(now, r)
}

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
	switch err := co.loadLong(r, &look, fromData, true); {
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
