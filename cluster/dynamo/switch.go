package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// SwitchRing is the step that takes the partition into a later epoch. Where its lists or stage change, what is under way goes
// on by the new ones: what has stored nothing is begun again, what waits for acks sends its rows to the owners of now.
func (p *Partition) SwitchRing(now Time, r *ring.Ring) {
	p.beginStep()
	old, before, wasAlone := p.en.place, p.en.place.ring.Epoch(), p.en.alone
	if r.Epoch() <= before {
		return
	}
	p.en.setRing(r)
	p.rounds.ringChanged(before)
	p.claim.ringChanged(&old)
	p.audit.interrupt()
	p.en.journal.ringChanged(wasAlone)
	p.en.record.ringChanged(old.self >= 0, wasAlone)
	// A standalone node has no leader, so its ballot ends even if the lists stay.
	if p.en.place.since <= before && (wasAlone || !p.en.alone || !p.en.votes) {
		// What a peer of a later epoch refused waits for this one, whatever has changed in it.
		p.coord.ops.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.forward.fenced })
		p.doWork(now)
		return
	}
	p.en.outOfSync.retain(p.en.place.owns)
	p.hints.ringChanged()
	if tx := p.coord.ops.txns; tx != nil {
		tx.endBallot(now, nil)
	}
	if p.voter.doubtAlone(); p.voter.unsettled() {
		p.en.agenda.first(work{kind: workSettle})
	}
	p.transfers.plan(true)
	p.coord.ops.forEach(work{kind: workSwitch}, nil)
	if !p.hints.empty() {
		p.en.agenda.add(work{kind: workReplay})
	}
	p.doWork(now)
}

// switchOperation takes an operation into the ring of now.
func (co *coordinator) switchOperation(now Time, op *operation) {
	switch op.phase {
	case forwarding:
		if op.forward.fenced {
			co.beginAgain(now, op)
		}
	case gathering, claiming, queued, confirming:
		co.beginAgain(now, op)
	case awaiting:
		if op.req == nil { // the rows of an entry, which the next ballot sends again
			co.settleLingering(op)
			return
		}
		co.carryOver(now, op)
	case lingering:
		co.settleLingering(op)
	}
}

// beginAgain begins an operation once more of which nothing was stored.
func (co *coordinator) beginAgain(now Time, op *operation) {
	r, waited := op.req, op.txn.ticket != nil || op.phase == claiming
	co.ops.resume(op)
	co.ops.detach(op)
	if r.members != nil {
		co.ops.dissolve(r.members)
		return
	}
	if r.weak != notWaited && waited && !co.ops.txns.mayLead() {
		r.reroute(route.NoMajority)
	}
	co.begun-- // it was counted when it was begun
	co.begin(now, r)
}

// carryOver makes an operation whose rows were sent wait for the owners of the new ring. Acks of nodes that are still owners
// count, unless countsAnew; the other owners are sent the same rows. This node may be no owner any more: then it only counts.
func (co *coordinator) carryOver(now Time, op *operation) {
	if op.from == fromHints {
		// A fallback coordinates for owners that could not be reached. The new ring may have others.
		co.ops.timeout(op)
		co.settleLingering(op)
		return
	}
	if op.outlivesClaim(&co.place) {
		co.ops.timeout(op)
		co.settleLingering(op)
		return
	}
	old := *op
	anew := co.countsAnew(op)
	co.adoptOwners(op)
	if err := co.restart(op, &old); err != nil {
		co.ops.timeout(op) // the new lists can never meet its level
		co.settleLingering(op)
		return
	}
	if op.self < 0 {
		// An operation that is stamped again must be stored here.
		op.blind, op.reissue.waits = false, false
		co.ops.endReissue(op)
	}
	m := *op.replicate.sent
	m.Header = co.out.header(op.id, op.budget(now))
	op.replicate.sent = &m
	if anew {
		op.replicate.attempt++
		m.Attempt = op.replicate.attempt
	}
	for i, id := range op.ids {
		was := slices.Index(old.ids[:old.replicas], id) // -1: it was no owner
		switch {
		case !anew && was >= 0 && old.tally.Acked(was):
			op.ack(i)
		case i == op.self:
			// Its own rows count once they are durable. But not where the store refused them, nor where it was no owner in
			// between: what it had stored may have been cleared.
			if was < 0 || old.tally.Failed(was) {
				op.fail(i)
			}
		case !co.host.Alive(id):
			op.fail(i)
			if m.Reason == wire.ReasonClient && !op.replicate.covered.has(i) {
				co.keepHints(op, i)
			}
		default:
			co.out.send(id, op.replicate.sent)
		}
	}
	verdict := op.verdict(op.tally.Verdict(), op.replicate.shown.Verdict())
	if anew && verdict == quorum.Pending && op.self >= 0 {
		co.ownWhenDurable(now, held{op: op.id, stored: true, attempt: op.replicate.attempt})
		return
	}
	co.counted(now, op, verdict)
}

// outlivesClaim reports whether a former owner's write is still under way when a later plan puts another node on the preference
// list. That node does not know the former owner, and runs writes without its permission: this write must not succeed after them.
func (op *operation) outlivesClaim(pl *placement) bool {
	if op.self >= 0 || pl.self >= 0 || op.req == nil || !pl.exclusive(op.req) {
		return false
	}
	known := listed(op.ids, op.nodes[:op.replicas], quorum.Before)
	return slices.ContainsFunc(pl.ids[:pl.lead], func(id object.NodeID) bool { return !slices.Contains(known, id) })
}

// countsAnew reports whether the acks of a blind operation stop counting. An ack says that the rows are durable at a replica,
// and that nothing there shadows them. The first stays true. The second must come from a majority of one list, the one by which
// the operation began: only that majority meets the one that acked an earlier write. A new owner may ack before it has copied
// the earlier write:
//
//	V is acked by b and c. Then a begins W, and stamps it below V, for its clock is behind
//	copying    d and e ack W: they lack V. Then they copy it
//	stable     a, d and e hold W, and show V
//
// This node's own rows are not looked at again: had they held V, W would have been stamped above it.
func (co *coordinator) countsAnew(op *operation) bool {
	if !op.reads.Blind {
		return false // it has seen what was acked before
	}
	if op.reissue.owners == nil {
		op.reissue.owners = listed(op.ids, op.nodes[:op.replicas], quorum.Before)
	}
	for _, of := range [...]quorum.Lists{quorum.Before, quorum.After} {
		list := listed(co.place.ids, co.place.replicas, of)
		if len(list) == len(op.reissue.owners) && !slices.ContainsFunc(list, func(id object.NodeID) bool { return !slices.Contains(op.reissue.owners, id) }) {
			return false
		}
	}
	op.reissue.owners = listed(co.place.ids, co.place.replicas, quorum.Before)
	return true
}

// listed returns who of some nodes is on a list.
func listed(ids []object.NodeID, nodes []quorum.Node, of quorum.Lists) (list []object.NodeID) {
	for i := range nodes {
		if nodes[i].Of&of != 0 {
			list = append(list, ids[i])
		}
	}
	return list
}

// adoptOwners puts the owners of the new ring in place of the operation's nodes. Fallbacks do not stand in any more: where one
// does not ack in time, this node keeps the hint.
func (co *coordinator) adoptOwners(op *operation) {
	old, covered := op.ids[:op.replicas], nodeSet(0)
	var deposits []deposit
	for i, id := range co.place.ids {
		j := slices.Index(old, id)
		if j < 0 {
			continue
		}
		if op.replicate.covered.has(j) {
			covered |= 1 << i
		}
		for _, d := range op.replicate.deposits {
			if d.replica == j {
				d.replica = i
				deposits = append(deposits, d)
			}
		}
	}
	op.replicate.covered, op.replicate.deposits, op.replicate.spared = covered, deposits, 0
	op.replicas, op.self = len(co.place.replicas), co.place.self
	op.nodes, op.ids, op.standIn = slices.Clone(co.place.replicas), slices.Clone(co.place.ids), nil
	if op.self >= 0 {
		op.replicate.covered |= 1 << op.self
	}
	// It is by index in the old nodes.
	op.gather = op.gather.emptied()
}

// restart begins the tallies anew over the operation's new nodes. None counts as failed yet: one that cannot be reached may
// have acked.
func (co *coordinator) restart(op, old *operation) error {
	q := quorum.Requirement{Choice: old.choice, Write: op.replicate.stamp.Node != 0, Local: co.localDC(op.req), Nodes: op.nodes}
	if err := op.tally.Start(q); err != nil {
		return err
	}
	if !old.replicate.countsShown {
		return nil
	}
	q.Choice, q.Write = old.replicate.shownChoice, false
	return op.replicate.shown.Start(q)
}

// settleLingering ends an operation that was answered: owners that have not acked get their hints here and now.
func (co *coordinator) settleLingering(op *operation) {
	if op.replicate.sent != nil && op.replicate.sent.Reason == wire.ReasonClient {
		for replica, id := range op.ids[:op.replicas] {
			if !op.replicate.covered.has(replica) && id != co.opts.ID && co.place.owns(id) {
				co.keepHints(op, replica)
			}
		}
	}
	op.req, op.reissue.waits = nil, false
	co.ops.end(op)
}
