package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// If only the link between a and b is cut, both reach a majority, and would take ballots from each other for ever. So b sends its
// transactions to a through c:
//
//	the list is a, c, b    b takes c for the primary, and asks it to relay. c passes the transactions on, since it reaches a
//	the list is a, b, c    b takes itself for the primary. A vote of c shows a ballot that a has taken since the cut. b gives way, and asks c to relay
//
// A node that relays a transaction does not ask for a further relay, and a detour leads down the list. So no transaction goes in a circle.
// Only progress depends on these rules.

// detour is the way to a leader that this node cannot reach.
type detour struct {
	via    object.NodeID // 0: no detour is in use
	ballot wire.Ballot   // of that leader. It stays when the detour ends, so only a later ballot begins the next detour
}

// consider begins a detour if an owner's vote shows a ballot of an earlier owner that this node takes for dead. A ballot of which this node
// has a version is no sign of life, so a failover takes no detour.
func (d *detour) consider(v *voter, from object.NodeID, b wire.Ballot) (begun bool) {
	en := v.en
	if !en.place.precedes(b.Node) || !en.isPrimary() || !slices.Contains(en.place.ids[:en.place.lead], from) || !en.host.Alive(from) {
		return false
	}
	if en.sick(b.Node) || b.Compare(d.ballot) <= 0 || b.Compare(v.need().Version().Ballot) <= 0 {
		return false
	}
	*d = detour{via: from, ballot: b}
	return true
}

// inUse reports whether there is a detour, and ends a detour that is not needed or not possible any more.
func (d *detour) inUse(en *env) bool {
	if d.via != 0 && (!en.isPrimary() || !en.host.Alive(d.via)) {
		d.via = 0
	}
	return d.via != 0
}

// giveWay looks at an owner's vote. If the vote begins a detour, it ends the ballot and sends the waiting transactions there.
func (tx *transactions) giveWay(now Time, from object.NodeID, shown ...wire.Ballot) {
	for _, b := range shown {
		begun := tx.detour.consider(tx.voter, from, b)
		if begun {
			tx.leader.end(now, nil)
			tx.ops.forEach(work{kind: workSwitch}, func(op *operation) bool { return op.phase == queued })
		}
	}
}

// receiveRemind handles an owner that has held entries for long, and takes this node for the primary. If an earlier owner is alive, the
// reminder goes there. A ballot of this node would end that owner's ballot, and leave the sender with new entries to remind of.
func (tx *transactions) receiveRemind(from object.NodeID) {
	tx.endDetour(from) // that owner has lost the leader too
	tx.leader.toAll = true
	earlier := slices.IndexFunc(tx.place.ids, func(id object.NodeID) bool { return tx.place.precedes(id) && tx.healthy(id) })
	if earlier < 0 || tx.leader.proposer != nil || !tx.place.leads() {
		tx.reminded(from)
		return
	}
	tx.out.send(tx.place.ids[earlier], &wire.Remind{Header: tx.out.header(0, 0)})
}

// leadsNowhere reports whether the status of a ForwardReply ends a detour. A timeout does not: this node's own last ballot may have caused
// it, and the next ballot would cause the next timeout.
func leadsNowhere(s wire.Status) bool {
	return s == wire.StatusUnavailable || s == wire.StatusUnable || s == wire.StatusEpoch || s == wire.StatusNotReplica || s == wire.StatusDrift
}

// endDetour lets this node lead again, if its detour goes through a node that has failed it.
func (tx *transactions) endDetour(via object.NodeID) {
	if tx != nil && tx.detour.via == via {
		tx.detour.via = 0
	}
}

// mayRelay reports whether a request may take one more hop. The leader finds the datacenter of a local level from the last sender.
func (r *call) mayRelay() bool {
	local := r.WriteLevel.Level == quorum.LocalQuorum || r.WriteLevel.Level == quorum.LocalOne
	return r.inRegister() && !local && (r.from.node == 0 || r.from.relay || r.divertedHere()) && NeedsOf(r.Op).Forward != nil
}

// relays sends a transaction around a cut link, and reports whether it has dealt with the request. first is the primary in this node's view.
func (fw *forwarder) relays(now Time, r *call, first int) bool {
	tx := fw.ops.txns
	switch {
	case !r.inRegister() || first < 0:
		return false
	case first == fw.place.self:
		if !tx.takesDetour() || !r.mayRelay() || r.from.node == tx.detourVia() {
			return false
		}
		fw.forward(now, r, tx.detourVia())
	case !r.from.relay || !fw.place.leads():
		return false
	case fw.place.ids[first] == r.from.node: // the sender's detour leads nowhere
		fw.ops.refuse(r, errMoved)
	default:
		fw.forward(now, r, fw.place.ids[first])
	}
	return true
}

// asksRelay reports whether a transaction goes to an owner only because this node cannot reach the earlier owners.
func (fw *forwarder) asksRelay(r *call, to object.NodeID) bool {
	at := slices.Index(fw.place.ids, to)
	if at <= 0 || !r.mayRelay() {
		return false
	}
	if fw.ops.txns.detourVia() == to {
		return true
	}
	earlier, dead := fw.place.ids[:at], func(id object.NodeID) bool { return id != fw.opts.ID && !fw.host.Alive(id) }
	return !r.from.relay && slices.ContainsFunc(earlier, dead) && !slices.ContainsFunc(earlier, fw.healthy) && at < fw.place.lead
}
