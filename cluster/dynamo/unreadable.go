package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// An owner whose own rows are damaged or unreachable lets another owner run the operation: nothing was stored, and a quorum of the others can answer.

// refuseHere answers with an error of an operation of which nothing was stored, unless another owner may run it.
func (fw *forwarder) refuseHere(now Time, r *call, err error) {
	if !fw.passesOn(r, err) {
		fw.ops.refuse(r, err)
		return
	}
	fw.stats.Passed++
	op := fw.ops.create(r)
	op.phase, op.self = forwarding, -1
	op.forward.tried = append(op.forward.tried, fw.opts.ID)
	fw.ops.list(op)
	if !fw.tryNext(now, op) {
		fw.ops.detach(op)
		fw.ops.refuse(r, err)
	}
}

// passesOn reports whether an error is about this node's rows only, and another owner can be asked.
func (fw *forwarder) passesOn(r *call, err error) bool {
	if NeedsOf(r.Op).Forward == nil || r.from.node != 0 || !r.mayRunElsewhere(err) {
		return false
	}
	for i, id := range fw.place.ids[:fw.place.lead] {
		if i != fw.place.self && fw.host.Alive(id) {
			return true
		}
	}
	return false
}

// mayRunElsewhere reports whether an error is about this node's copy of the rows. In an outage, a transaction over several slots stays with the
// primary: its next step would take the ballot back from the other owner, and so end its own lock.
func (r *call) mayRunElsewhere(err error) bool {
	return errors.Is(err, object.ErrCorrupt) || errors.Is(err, object.ErrUnreachable) && r.spanStep() == nil && r.homeOp() == nil
}

// unableStatus returns the status of a Read or a Forward whose rows cannot be read.
func unableStatus(err error) wire.Status {
	if errors.Is(err, object.ErrUnreachable) {
		return wire.StatusUnreachable
	}
	return wire.StatusUnable
}

// lacksKeys reports whether the key rows of a write are unreachable here. Without that check, each write of a cold key would move the
// permission to write and the ballot to owners that cannot use them.
func (fw *forwarder) lacksKeys(r *call, reads *object.ReadSet) bool {
	return slices.ContainsFunc(reads.Keys, func(ref object.KeyRef) bool {
		_, err := fw.peek(object.AppendRowKey(nil, fw.opts.Secret, r.Slot, ref, nil))
		return errors.Is(err, object.ErrUnreachable)
	})
}

// refusedByOwner goes on with a forwarded operation whose rows an owner cannot read.
func (fw *forwarder) refusedByOwner(now Time, op *operation, s wire.Status) {
	r := op.req
	r.standsIn = r.standsIn || s == wire.StatusUnreachable
	passed := fw.tryNext(now, op)
	if passed {
		return
	}
	fw.ops.detach(op)
	if s == wire.StatusUnreachable {
		fw.ops.refuse(r, object.ErrUnreachable)
	} else {
		fw.runner.unavailable(r)
	}
}

// tryNext lets an owner run a forwarded operation that none of those could that were asked before; false when there is no other. Owners may send an
// operation to and fro that do not agree on the primary: so there is a bound.
func (fw *forwarder) tryNext(now Time, op *operation) bool {
	r := op.req
	if r.passes++; r.passes > 2*len(fw.place.ids) {
		return false
	}
	if fw.place.leads() && !op.wasAsked(fw.opts.ID) && !fw.voter.isLost() {
		fw.ops.detach(op)
		fw.runner.runAsOwner(now, r)
		return true
	}
	return fw.forwardToNext(now, op)
}

// runAsOwner implements runner.
func (co *coordinator) runAsOwner(now Time, r *call) {
	reads := r.reads()
	if r.atPrimary() {
		co.runPrimary(now, r, &reads)
	} else {
		co.runRead(now, r, &reads, fromData)
	}
}
