package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// SwitchRing is the step that takes the partition into a later epoch. Where its lists or stage change, what is under way goes
// on by the new ones: what has stored nothing is begun again, what waits for acks sends its rows to the owners of now.
func (p *Partition) SwitchRing(now Time, r *ring.Ring) {
	p.beginStep()
	before, owned := p.ring.Epoch(), p.self >= 0
	if r.Epoch() <= before {
		return
	}
	p.setRing(r)
	p.giveUpRound() // it was of the ring before
	if p.claim.contest != nil {
		p.claim.primaryUntil = 0 // the primary may not know this ring yet
	}
	if p.healing != nil {
		p.guest, p.level = nil, p.level && p.since <= before
	}
	if !owned || r.Epoch() > before+1 {
		p.resetPermissions(p.ids) // others have agreed without this node
	}
	if p.since <= before {
		// What a peer of a later epoch refused waits for this one, whatever has changed in it.
		p.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.forward.fenced })
		p.doWork(now)
		return
	}
	p.touchAll() // an owner leaves out what it has forgotten
	p.apart = slices.DeleteFunc(p.apart, func(id object.NodeID) bool { return !p.owns(id) })
	p.replays = nil // they name the epoch before: they go again
	p.claim.missing = slices.DeleteFunc(p.claim.missing, func(m missing) bool { return !p.owns(m.node) })
	if p.claim.asking() {
		p.claim.until = 0 // who waits for it begins again
	}
	p.beginTransfer(true)
	p.forEach(work{kind: workSwitch}, nil)
	if len(p.hinted) > 0 {
		p.works = append(p.works, work{kind: workReplay})
	}
	p.doWork(now)
}

// switchOperation takes an operation into the ring of now.
func (p *Partition) switchOperation(now Time, op *operation) {
	switch op.phase {
	case forwarding:
		if op.forward.fenced {
			p.beginAgain(now, op)
		}
	case gathering, claiming:
		p.beginAgain(now, op)
	case awaiting:
		p.carryOver(now, op)
	case lingering:
		p.settleLingering(op)
	}
}

// beginAgain begins an operation once more of which nothing was stored.
func (p *Partition) beginAgain(now Time, op *operation) {
	r := op.req
	p.resume(op)
	op.req = nil
	p.forget(op)
	p.operations-- // it was counted when it was begun
	p.begin(now, r)
}

// carryOver makes an operation whose rows were sent wait for the owners of the new ring. Acks of nodes that are still owners
// count, unless countsAnew; the other owners are sent the same rows. This node may be no owner any more: then it only counts.
func (p *Partition) carryOver(now Time, op *operation) {
	if op.from == fromHints {
		// A fallback coordinates for owners that could not be reached. The new ring may have others.
		p.timeout(op)
		p.settleLingering(op)
		return
	}
	old := *op
	anew := p.countsAnew(op)
	p.adoptOwners(op)
	if err := p.restart(op, &old); err != nil {
		p.timeout(op) // the new lists can never meet its level
		p.settleLingering(op)
		return
	}
	if op.self < 0 {
		// An operation that is stamped again must be stored here.
		op.blind, op.reissue.waits = false, false
		p.endReissue(op)
	}
	m := *op.replicate.sent
	m.Header = p.header(op.id, op.budget(now))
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
		case !p.host.Alive(id):
			op.fail(i)
			if m.Reason == wire.ReasonClient && !op.replicate.covered.has(i) {
				p.keepHints(op, i)
			}
		default:
			p.send(id, op.replicate.sent)
		}
	}
	verdict := op.verdict(op.tally.Verdict(), op.replicate.shown.Verdict())
	if anew && verdict == quorum.Pending && op.self >= 0 {
		p.ownWhenDurable(now, held{op: op.id, phase: awaiting, attempt: op.replicate.attempt})
		return
	}
	p.counted(now, op, verdict)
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
func (p *Partition) countsAnew(op *operation) bool {
	if !op.reads.Blind {
		return false // it has seen what was acked before
	}
	if op.reissue.owners == nil {
		op.reissue.owners = listed(op.ids, op.nodes[:op.replicas], quorum.Before)
	}
	for _, of := range [...]quorum.Lists{quorum.Before, quorum.After} {
		list := listed(p.ids, p.replicas, of)
		if len(list) == len(op.reissue.owners) && !slices.ContainsFunc(list, func(id object.NodeID) bool { return !slices.Contains(op.reissue.owners, id) }) {
			return false
		}
	}
	op.reissue.owners = listed(p.ids, p.replicas, quorum.Before)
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
func (p *Partition) adoptOwners(op *operation) {
	old, covered := op.ids[:op.replicas], nodeSet(0)
	var deposits []deposit
	for i, id := range p.ids {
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
	op.replicate.covered, op.replicate.deposits = covered, deposits
	op.replicas, op.self = len(p.replicas), p.self
	op.nodes, op.ids, op.standIn = slices.Clone(p.replicas), slices.Clone(p.ids), nil
	if op.self >= 0 {
		op.replicate.covered |= 1 << op.self
	}
	// It is by index in the old nodes.
	op.gather = op.gather.emptied()
}

// restart begins the tallies anew over the operation's new nodes. None counts as failed yet: one that cannot be reached may
// have acked.
func (p *Partition) restart(op, old *operation) error {
	q := quorum.Requirement{Choice: old.choice, Write: op.replicate.stamp.Node != 0, Local: p.localDC(op.req), Nodes: op.nodes}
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
func (p *Partition) settleLingering(op *operation) {
	if op.replicate.sent != nil && op.replicate.sent.Reason == wire.ReasonClient {
		for replica, id := range op.ids[:op.replicas] {
			if !op.replicate.covered.has(replica) && id != p.opts.ID && slices.Contains(p.ids, id) {
				p.keepHints(op, replica)
			}
		}
	}
	op.req, op.reissue.waits = nil, false
	p.forget(op)
}

// owns reports whether a node is on either list.
func (p *Partition) owns(id object.NodeID) bool { return slices.Contains(p.ids, id) }

// retargetHints makes of hints for a node that is no owner any more rows of this node, if it is one, and hints for all others
// that are. It reports whether it did a batch of it; there may be more.
func (p *Partition) retargetHints() bool {
	i := slices.IndexFunc(p.hinted, func(h hinted) bool { return !p.owns(h.node) })
	if i < 0 {
		return false
	}
	b, m, err := p.readHints(p.hinted[i].node, p.takeCursor(p.hinted[i].node))
	if err != nil {
		p.event(Event{Kind: EventCorrupt, Peer: p.hinted[i].node, Err: err})
		return false
	}
	if len(b.keys) == 0 {
		p.hinted = slices.Delete(p.hinted, i, i+1)
		return true
	}
	m.Reason, m.Acks = wire.ReasonTransfer, true // whether an ack counted them is not known
	for _, id := range p.ids {
		if id == p.opts.ID {
			err = p.mergeRows(m.Slot, m.Rows)
		} else {
			err = p.mergeHints(id, m)
		}
		if err != nil {
			p.unmerge()
			p.event(Event{Kind: EventCorrupt, Peer: id, Err: err})
			return false
		}
	}
	for j, key := range b.keys {
		p.putHint(key, b.rows[j], nil)
	}
	p.goOnBehind(b)
	return true
}
