package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// A collection can have more elements than a node should load with the partition locked. An operation that can do without them says so
// (object.ElementRef.Long). It is evaluated on their number, replicas compare the digest of all, and the driver reads the elements from a
// snapshot, which is taken together with the view:
//
//	the replicas agree, or differ in a few recent changes ── Eval describes the reply ── the driver reads Request.Snapshot
//	they differ in many ── all elements are loaded and merged ── Eval makes the reply
//
// The driver also does the walk that a scan or a random pick may need first: see rows.Unwalked. It completes a peer's operation too: see LongOp.

// loadOrLeave loads the view of an operation, without the elements of long collections where the driver can read them.
func (co *coordinator) loadOrLeave(r *call, reads *object.ReadSet, from source) error {
	r.limitMemory(co.opts.HasRoom)
	r.steps.MayLong = r.ReadsLong && (!r.Write || co.single)
	// The driver of a local request can begin it again only while it waits for the first step.
	r.steps.MayWalk = r.ReadsLong && (r.from.node != 0 || co.out.current.req == r)
	err := co.loadView(&r.exec, &r.steps, r.Slot, reads, from)
	r.steps.MayLong, r.steps.MayWalk = false, false
	if err == nil && r.steps.Long || Unwalked(err) != nil {
		r.CloseSnapshot()
		r.Snapshot = co.opts.Snapshot(r.Request)
	}
	return err
}

// Unwalked returns the walk that an error of a request asks for, or nil.
func Unwalked(err error) *rows.Unwalked {
	u, _ := errors.AsType[*rows.Unwalked](err)
	return u
}

// CloseSnapshot closes the request's snapshot, if it has one.
func (r *Request) CloseSnapshot() {
	if r.Snapshot != nil {
		_ = r.Snapshot.Close() // Options.Snapshot reports errors itself
		r.Snapshot = nil
	}
}

// needsDriver reports whether the driver has to complete a peer's request before it is answered.
func (r *call) needsDriver() bool {
	return r.ReadsLong && r.from.receipt == nil && (r.Snapshot != nil || r.Err == nil && NeedsOf(r.Op).Long.Unfinished())
}

// handOver gives a peer's request to the driver. The peer is notified that the driver may have to walk over all elements.
func (ot *opTable) handOver(r *call, batch uint64) {
	var walk Work
	for i := range r.exec.View.Keys {
		if k := &r.exec.View.Keys[i]; k.Long && r.Err == nil {
			walk.Rows += k.Alive()
		}
	}
	if u := Unwalked(r.Err); u != nil {
		walk.Rows = u.Elements
	}
	if t := walk.Time(); t > 0 {
		r.Deadline += t
		ot.out.sendDelay(r.from.node, &r.from.header, t)
	}
	ot.out.release(batch, held{request: r})
}

// Resume is the step that follows the driver's work on a LongOp. It runs the operation again if the driver has walked for it. Otherwise it sends the reply, or
// req.Err.
func (p *Partition) Resume(now Time, req *Request, again bool) {
	r := callOf(req)
	p.beginStep()
	r.CloseSnapshot()
	if again && r.from.limit != 0 && p.en.host.Now() > r.from.limit {
		r.Err, again = errPastLimit, false
	}
	if !again {
		p.en.out.letOut(held{message: p.coord.ops.forwardReply(r)})
		return
	}
	r.Finished, r.ReadsLong = false, false // if the names are evicted already, the core walks
	p.coord.begin(now, r)
}
