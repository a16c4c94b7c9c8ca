package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
)

// A sick owner is alive, and counts toward every level. It is only chosen last, and some messages to it are put off. To the rest of the
// protocol that is a change of the primary and a slow link, so safety does not depend on any rule here. See docs/design/network.md#sick-nodes.

// askSickAfter is how long an operation waits for the healthy owners before it turns to the sick ones.
const askSickAfter = 50 * Millisecond

// sickness returns the state that a node has announced.
func (en *env) sickness(id object.NodeID) sickness.State {
	if en.opts.Sickness == nil {
		return sickness.Healthy
	}
	return en.opts.Sickness(id)
}

// sick reports whether a node is to be chosen last.
func (en *env) sick(id object.NodeID) bool { return en.sickness(id).Sick() }

// healthy reports whether a node is alive and not sick.
func (en *env) healthy(id object.NodeID) bool {
	return (id == en.opts.ID || en.host.Alive(id)) && !en.sick(id)
}

// preferred returns the index of the first healthy node of the list that fits, or else of the first live node that fits; -1 if there is none.
func (en *env) preferred(fits func(i int) bool) int {
	sick := -1
	for i, id := range en.place.ids[:en.place.lead] {
		switch {
		case i != en.place.self && !en.host.Alive(id) || !fits(i):
		case !en.sick(id):
			return i
		case sick < 0:
			sick = i
		}
	}
	return sick
}

// primaryIndex returns the index of the primary in this node's view; -1 if no node of the list is alive.
func (en *env) primaryIndex() int { return en.preferred(func(int) bool { return true }) }

// healthyMajority reports whether the register can do without the sick owners.
func (en *env) healthyMajority() bool {
	return majority(en.place.replicas, func(i int) bool { return en.healthy(en.place.ids[i]) })
}

// passesRead reports whether this node is sick, and can leave its client's read to another replica.
func (en *env) passesRead(r *call) bool {
	return en.sick(en.opts.ID) && r.from.node == 0 && !r.staysHere()
}

// countsFallbacks reports whether a fallback may be needed for the operation's level. Otherwise it only keeps a hint, which this node can do.
func (op *operation) countsFallbacks() bool {
	return op.req != nil && (op.req.ReadLevel.Sloppy || takesFallbacks(op.req))
}

// readRank is the order in which a read asks replicas. It turns to the next rank only if its level needs that.
type readRank int

const (
	inSync readRank = iota
	staleReplica
	sickReplica
)

func (co *coordinator) rank(id object.NodeID) readRank {
	switch {
	case co.sick(id):
		return sickReplica
	case co.hints.lacksRows(id):
		return staleReplica
	}
	return inSync
}

// onlySick reports whether all of some nodes of an operation are sick.
func (op *operation) onlySick(en *env, nodes nodeSet) bool {
	for i, id := range op.ids {
		if nodes.has(i) && !en.sick(id) {
			return false
		}
	}
	return true
}

// spares reports whether an owner is left out where possible: it is impaired, and has missed a write. A slow owner that keeps up gets all writes.
func (hs *hintStore) spares(id object.NodeID) bool {
	return hs.lacksRows(id) && hs.sickness(id).Impaired() && hs.healthyMajority()
}

// freesSpaceOf reports whether a node is full, and the rows of this step remove data. As a hint they would be refused along with their batch.
func (en *env) freesSpaceOf(id object.NodeID) bool {
	return en.sickness(id) == sickness.DiskFull && removesRows(&en.out.ready)
}

// healthySuffice reports whether the acks of the healthy replicas would answer the operation.
func (op *operation) healthySuffice(en *env) bool {
	written, shown := op.tally, op.replicate.shown
	for i, id := range op.ids[:op.replicas] {
		if en.healthy(id) {
			written.Ack(i)
			shown.Ack(i)
		}
	}
	return op.verdict(written.Verdict(), shown.Verdict()) == quorum.Won
}

// sendToSpared sends the rows after all to the replicas that got only a hint, because a healthy replica is late or has failed.
func (op *operation) sendToSpared(en *env) {
	r := &op.replicate
	for i, id := range op.ids {
		if r.spared.has(i) && op.phase == awaiting {
			en.out.send(id, r.sent)
		}
	}
	r.spared = 0
}

// TakeOver lets the primary ask for the permission of a sick owner ahead of the next write, which would have to wait for that owner.
func (p *Partition) TakeOver(now Time) {
	p.beginStep()
	c := &p.claim
	if c.asking() || !p.en.isPrimary() || !slices.ContainsFunc(c.missing, func(m missing) bool { return p.en.sick(m.node) }) {
		return
	}
	c.beginAsking(now)
}

// Behind reports whether a node lacks writes from a time when it was down or impaired.
func (p *Partition) Behind(id object.NodeID) bool { return p.hints.behind(id) }
