package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// opTable holds the operations that are under way at this node, from their creation through their answer to their end. It also
// moves their deadlines.
type opTable struct {
	*env
	*opMemory // the partition's own, or that of a Workspace
	table     table
	blind     []*operation // the blind writes that may still be stamped again
	locks     locker       // nil until the partition has a transaction
}

// locker is the role that runs transactions. Their operations hold locks, which it frees.
type locker interface {
	// confirmed reports whether a transaction that has changed nothing may be answered.
	confirmed(*operation) bool
	// ended is called for an operation that ends with a ticket or an entry.
	ended(*operation)
	// waiting reports whether the lock queue has tickets, and kick asks for a pass over it.
	waiting() bool
	kick()
	// holdsEndedUpTo reports whether all locks of transactions over several slots have ended that began before an id was given out.
	holdsEndedUpTo(id uint64) bool
}

// newOpTable returns an empty table.
func newOpTable(en *env) opTable { return opTable{env: en} }

// operations are the operations under way, and the role that runs the transactions among them.
type operations struct {
	opTable
	txns *transactions // nil until the partition has one
}

// overloaded reports whether too many clients wait, or too many operations linger for replicas that are silent.
func (ot *opTable) overloaded() bool {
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
func (ot *opTable) refuse(r *call, err error) {
	var unavailable *quorum.UnavailableError
	if errors.As(err, &unavailable) {
		ot.stats.Unavailable++
	}
	ot.answer(r, err, 0)
}

// answer finishes a request: with err, or with the reply that it holds once batch is durable.
func (ot *opTable) answer(r *call, err error, batch uint64) {
	r.Err = err
	switch {
	case r.members != nil:
		ot.answerMembers(r, err, batch)
	case ot.out.current.req == r:
		r.Finished, r.Seq = true, batch
	case r.from.node != 0 && r.needsDriver():
		ot.handOver(r, batch)
	case r.offer != nil && err == nil:
		r.offer.answer(r)
	case r.from.node != 0:
		ot.out.release(batch, held{message: ot.forwardReply(r)})
		ot.retire(r)
	default:
		ot.out.release(batch, held{request: r})
	}
}

// drained reports whether this node has no write under way that needs the claim.
func (ot *opTable) drained() bool {
	return !slices.ContainsFunc(ot.table.entries, func(e tableEntry) bool {
		op := e.op
		return op != nil && op.req != nil && op.phase != claiming && op.phase != forwarding && op.phase != coordinating && ot.place.exclusive(op.req)
	})
}

// detach ends an operation without answering its request.
func (ot *opTable) detach(op *operation) {
	op.req = nil
	ot.end(op)
}

// endedUpTo reports whether all operations up to an id have ended. Those that another node runs hold no rows here.
func (ot *opTable) endedUpTo(id uint64) bool {
	return (ot.locks == nil || ot.locks.holdsEndedUpTo(id)) && !slices.ContainsFunc(ot.table.entries, func(e tableEntry) bool {
		return e.op != nil && e.id <= id && e.op.phase != forwarding && e.op.phase != claiming
	})
}

// create returns an operation with an id, not yet listed.
func (ot *opTable) create(r *call) *operation {
	op := ot.createIn(r.Slot, r.Deadline)
	op.req, op.write, op.busyWait = r, r.Write, r.busyWait
	return op
}

// createIn is create for an operation without a request.
func (ot *opTable) createIn(slot object.Slot, deadline Time) *operation {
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
func (ot *opTable) list(op *operation) {
	if !op.listed {
		op.listed = true
		ot.table.add(op)
		ot.agenda.wake(op.due())
	}
}

// find returns an operation that is under way, or nil.
func (ot *opTable) find(id uint64) *operation { return ot.table.find(id) }

// end ends an operation.
func (ot *opTable) end(op *operation) {
	if op.listed {
		ot.table.remove(op.id)
		ot.agenda.stale = true
		ot.out.finishWrite(op.id, everyNode)
		ot.endReissue(op)
	}
	if op.txn.ticket != nil || op.committed.entry != nil && !op.committed.spread {
		ot.locks.ended(op)
	}
	ot.recycle(op)
}

// recycle keeps an operation that is not listed for reuse.
func (ot *opTable) recycle(op *operation) {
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
func (ot *opTable) endReissue(op *operation) {
	if i := slices.Index(ot.blind, op); i >= 0 {
		ot.blind = slices.Delete(ot.blind, i, i+1)
		if ot.locks != nil && ot.locks.waiting() {
			ot.locks.kick()
		}
	}
}

// timeout answers that nobody knows whether the operation takes effect, before its deadline: nothing can make it succeed any
// more.
func (ot *opTable) timeout(op *operation) {
	ot.stats.Timeouts++
	ot.stats.Lost++
	ot.answer(op.req, op.timeoutError(), 0)
}

// succeed answers an operation with its reply once batch is durable. A transaction may have to wait for a round first.
func (ot *opTable) succeed(op *operation, batch uint64) {
	if op.txn.ticket != nil && !ot.locks.confirmed(op) {
		op.phase = confirming
		return
	}
	ot.answer(op.req, nil, batch)
	ot.linger(op)
}

// linger keeps an answered operation for what comes late, as long as that is of use.
func (ot *opTable) linger(op *operation) {
	op.req, op.reissue.waits = nil, false
	op.reads = object.ReadSet{} // the request's
	ot.endReissue(op)
	if op.txn.ticket != nil {
		op.txn = transaction{}
		ot.locks.kick()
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
func (ot *opTable) finishLingering(op *operation) {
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
func (ot *opTable) forEach(w work, wanted func(*operation) bool) {
	for _, e := range ot.table.entries {
		if e.op != nil && (wanted == nil || wanted(e.op)) {
			w.op = e.id
			ot.agenda.add(w)
		}
	}
}
