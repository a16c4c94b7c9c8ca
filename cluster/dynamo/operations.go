package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// operations holds the operations that are under way at this node, from their creation through their answer to their end. It also
// moves their deadlines (deadline.go).
type operations struct {
	*env
	table table
	blind []*operation  // the blind writes that may still be stamped again
	txns  *transactions // nil until the partition has one
}

// overloaded reports whether too many clients wait, or too many operations linger for replicas that are silent.
func (ot *operations) overloaded() bool {
	if n := ot.table.len(); n == 0 || n < ot.opts.Limits.InFlight {
		return false
	}
	waiting := 0
	for _, e := range ot.table.entries {
		if e.op != nil && e.op.req != nil {
			waiting++
		}
	}
	return waiting >= ot.opts.Limits.InFlight || ot.table.len() >= maxLingering*ot.opts.Limits.InFlight
}

// maxLingering is how many operations there may be, answered ones among them, for each that may wait.
const maxLingering = 8

// refuse answers with an error of an operation of which nothing was stored.
func (ot *operations) refuse(r *Request, err error) {
	var unavailable *quorum.UnavailableError
	if errors.As(err, &unavailable) {
		ot.stats.Unavailable++
	}
	ot.answer(r, err, 0)
}

// answer finishes a request: with err, or with the reply that it holds once batch is durable.
func (ot *operations) answer(r *Request, err error, batch uint64) {
	r.Err = err
	switch {
	case r.members != nil:
		ot.answerMembers(r, err, batch)
	case ot.out.current.req == r:
		r.Finished, r.Seq = true, batch
	case r.from.node != 0 && r.needsDriver():
		ot.handOver(r, batch)
	case r.offer != nil && err == nil:
		r.offer.answer(ot, r)
	case r.from.node != 0:
		ot.out.release(batch, held{message: ot.forwardReply(r)})
		ot.retire(r)
	default:
		ot.out.release(batch, held{request: r})
	}
}

// drained reports whether this node has no write under way that needs the claim.
func (ot *operations) drained() bool {
	return !slices.ContainsFunc(ot.table.entries, func(e tableEntry) bool {
		op := e.op
		return op != nil && op.req != nil && op.phase != claiming && op.phase != forwarding && op.phase != coordinating && ot.place.exclusive(op.req)
	})
}

// detach ends an operation without answering its request.
func (ot *operations) detach(op *operation) {
	op.req = nil
	ot.end(op)
}

// endedUpTo reports whether all operations up to an id have ended. Those that another node runs hold no rows here.
func (ot *operations) endedUpTo(id uint64) bool {
	return (ot.txns == nil || ot.txns.lender.endedUpTo(id)) && !slices.ContainsFunc(ot.table.entries, func(e tableEntry) bool {
		return e.op != nil && e.id <= id && e.op.phase != forwarding && e.op.phase != claiming
	})
}

// create returns an operation with an id, not yet listed.
func (ot *operations) create(r *Request) *operation {
	op := ot.createIn(r.Slot, r.Deadline)
	op.req, op.write, op.busyWait = r, r.Write, r.busyWait
	return op
}

// createIn is create for an operation without a request.
func (ot *operations) createIn(slot object.Slot, deadline Time) *operation {
	var op *operation
	if n := len(ot.free); n > 0 {
		op = ot.free[n-1]
		ot.free = ot.free[:n-1]
	} else {
		op = new(operation)
	}
	op.id, op.slot, op.deadline = ot.out.nextID(), slot, deadline
	op.replicas, op.self = len(ot.place.replicas), ot.place.self
	op.nodes = append(op.nodes[:0], ot.place.replicas...)
	op.ids = append(op.ids[:0], ot.place.ids...)
	return op
}

// list makes the operation findable. It is listed last: ids ascend.
func (ot *operations) list(op *operation) {
	if !op.listed {
		op.listed = true
		ot.table.add(op)
		ot.agenda.wake(op.due())
	}
}

func (ot *operations) find(id uint64) *operation { return ot.table.find(id) }

// end ends an operation.
func (ot *operations) end(op *operation) {
	if op.listed {
		ot.table.remove(op.id)
		ot.agenda.stale = true
		ot.out.finishWrite(op.id, everyNode)
		ot.endReissue(op)
	}
	if op.txn.ticket != nil || op.committed.entry != nil && !op.committed.spread {
		ot.txns.ended(op)
	}
	ot.recycle(op)
}

func (ot *operations) recycle(op *operation) {
	if !ot.wantsFree() {
		return
	}
	// All phases become zero; slices that are worth it keep their room.
	*op = operation{
		nodes: op.nodes[:0], ids: op.ids[:0], standIn: op.standIn[:0],
		gather:    op.gather.emptied(),
		replicate: replicate{deposits: op.replicate.deposits[:0]},
		forward:   forward{tried: op.forward.tried[:0]},
	}
	ot.free = append(ot.free, op)
}

// endReissue is for an operation that will not be stamped again.
func (ot *operations) endReissue(op *operation) {
	if i := slices.Index(ot.blind, op); i >= 0 {
		ot.blind = slices.Delete(ot.blind, i, i+1)
		if ot.txns != nil && len(ot.txns.queue.tickets) > 0 {
			ot.txns.kick()
		}
	}
}

// timeout answers that nobody knows whether the operation takes effect, before its deadline: nothing can make it succeed any
// more.
func (ot *operations) timeout(op *operation) {
	ot.stats.Timeouts++
	ot.stats.Lost++
	ot.answer(op.req, op.timeoutError(), 0)
}

// succeed answers an operation with its reply once batch is durable. A transaction may have to wait for a round first.
func (ot *operations) succeed(op *operation, batch uint64) {
	if op.txn.ticket != nil && !ot.txns.confirmed(op) {
		op.phase = confirming
		return
	}
	ot.answer(op.req, nil, batch)
	ot.linger(op)
}

// linger keeps an answered operation for what comes late, as long as that is of use.
func (ot *operations) linger(op *operation) {
	op.req, op.reissue.waits = nil, false
	op.reads = object.ReadSet{} // the request's
	ot.endReissue(op)
	if op.txn.ticket != nil {
		op.txn = transaction{}
		ot.txns.kick()
	}
	if !op.listed {
		ot.recycle(op)
		return
	}
	if c := &op.committed; c.entry != nil && !c.spread && op.phase == awaiting {
		return // acks are still counted
	}
	op.phase = lingering
	ot.finishLingering(op)
}

// finishLingering lets an answered operation go once nothing is missing.
func (ot *operations) finishLingering(op *operation) {
	if op.phase != lingering {
		return
	}
	switch {
	case op.replicate.sent == nil:
		if op.gather.asked&^op.gather.answered != 0 {
			return
		}
	case op.replicate.sent.Reason == wire.ReasonClient:
		if op.replicate.covered != 1<<op.replicas-1 || len(op.replicate.deposits) > 0 {
			return
		}
	}
	ot.end(op)
}

// forEach adds work for every operation under way that wanted names; nil names all.
func (ot *operations) forEach(w work, wanted func(*operation) bool) {
	for _, e := range ot.table.entries {
		if e.op != nil && (wanted == nil || wanted(e.op)) {
			w.op = e.id
			ot.agenda.add(w)
		}
	}
}
