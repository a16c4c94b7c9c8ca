package coord

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The ring can change while an operation waits for replicas, so the nodes that it has asked may no longer be the nodes whose answers count.
// This file restarts such an operation if it has stored nothing, and otherwise makes it wait for the new replicas.
// docs/design/membership.md#operations-under-way has the rules.

// Switch takes an operation into the ring of now.
func (co *Coordinator) Switch(now timing.Time, op *inflight.Op) {
	switch op.Phase {
	case inflight.Forwarding:
		if op.Forward.Fenced {
			co.dispatcher.BeginAgain(now, op)
		}
	case inflight.Gathering, inflight.AwaitingPermission, inflight.Queued, inflight.Confirming:
		co.dispatcher.BeginAgain(now, op)
	case inflight.Offering:
		co.offerAgain(now, op)
	case inflight.Awaiting:
		if op.Req == nil { // only its Watcher waits, and will have the rows sent again
			co.settleLingering(op)
			return
		}
		co.carryOver(now, op)
	case inflight.Lingering:
		co.settleLingering(op)
	}
}

// carryOver makes an operation whose rows were sent wait for the owners of the new ring. Acks of nodes that are still owners
// count; the other owners are sent the same rows. This node may be no owner any more: then it only counts.
func (co *Coordinator) carryOver(now timing.Time, op *inflight.Op) {
	if op.From == local.FromHints {
		// A fallback coordinates for owners that could not be reached. The new ring may have others.
		co.ops.Timeout(op)
		co.settleLingering(op)
		return
	}
	if outlivesPermission(op, &co.Place) {
		co.ops.Timeout(op)
		co.settleLingering(op)
		return
	}
	old := *op
	co.adoptOwners(op)
	if err := co.restart(op, &old); err != nil {
		co.ops.Timeout(op) // the new lists can never meet its level
		co.settleLingering(op)
		return
	}
	m := *op.Replicate.Sent
	m.Header = co.Out.Header(op.ID, op.Budget(now))
	op.Replicate.Sent = &m
	for i, id := range op.IDs {
		was := slices.Index(old.IDs[:old.Replicas], id) // -1: it was no owner
		switch {
		case was >= 0 && old.Tally.Acked(was):
			op.Ack(i)
		case i == op.Self:
			// Its own rows count once they are durable. But not where the store refused them, nor where it was no owner in
			// between: what it had stored may have been cleared.
			if was < 0 || old.Tally.Failed(was) {
				op.Fail(i)
			}
		case !co.Alive(id) && !co.HeldDown(id):
			op.Fail(i)
			if m.Reason == wire.ReasonClient && !op.Replicate.Covered.Has(i) {
				co.keepHints(op, i)
			}
		default:
			co.Out.Send(id, op.Replicate.Sent)
		}
	}
	co.Counted(now, op, op.Verdict(op.Tally.Verdict(), op.Replicate.Shown.Verdict()))
}

// outlivesPermission reports whether a former owner's write is still under way when a later plan puts another node on the preference
// list. That node does not know the former owner, and runs writes without its permission: this write must not succeed after them.
func outlivesPermission(op *inflight.Op, pl *local.Placement) bool {
	if op.Self >= 0 || pl.Self >= 0 || op.Req == nil || !pl.NeedsPermission(op.Req) {
		return false
	}
	known := listed(op.IDs, op.Nodes[:op.Replicas], quorum.Before)
	return slices.ContainsFunc(pl.IDs[:pl.Lead], func(id object.NodeID) bool { return !slices.Contains(known, id) })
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
func (co *Coordinator) adoptOwners(op *inflight.Op) {
	old, covered := op.IDs[:op.Replicas], inflight.NodeSet(0)
	var deposits []inflight.Deposit
	for i, id := range co.Place.IDs {
		j := slices.Index(old, id)
		if j < 0 {
			continue
		}
		if op.Replicate.Covered.Has(j) {
			covered |= 1 << i
		}
		for _, d := range op.Replicate.Deposits {
			if d.Replica == j {
				d.Replica = i
				deposits = append(deposits, d)
			}
		}
	}
	op.Replicate.Covered, op.Replicate.Deposits, op.Replicate.Spared = covered, deposits, 0
	op.Replicas, op.Self = len(co.Place.Replicas), co.Place.Self
	op.Nodes, op.IDs, op.StandIn = slices.Clone(co.Place.Replicas), slices.Clone(co.Place.IDs), nil
	if op.Self >= 0 {
		op.Replicate.Covered |= 1 << op.Self
	}
	// It is by index in the old nodes.
	op.Gather = op.Gather.Emptied()
}

// restart begins the tallies anew over the operation's new nodes. None counts as failed yet: one that cannot be reached may
// have acked.
func (co *Coordinator) restart(op, old *inflight.Op) error {
	q := quorum.Requirement{Choice: old.Choice, Write: op.Replicate.Stamp.Node != 0, Local: co.LocalDC(op.Req), Nodes: op.Nodes}
	if err := op.Tally.Start(q); err != nil {
		return err
	}
	if !old.Replicate.CountsShown {
		return nil
	}
	q.Choice, q.Write = old.Replicate.ShownChoice, false
	return op.Replicate.Shown.Start(q)
}

// settleLingering ends an operation that was answered: owners that have not acked get their hints here and now.
func (co *Coordinator) settleLingering(op *inflight.Op) {
	if op.Replicate.Sent != nil && op.Replicate.Sent.Reason == wire.ReasonClient {
		for replica, id := range op.IDs[:op.Replicas] {
			if !op.Replicate.Covered.Has(replica) && id != co.Opts.ID && co.Place.Owns(id) {
				co.keepHints(op, replica)
			}
		}
	}
	op.DropRequest()
	co.ops.End(op)
}
