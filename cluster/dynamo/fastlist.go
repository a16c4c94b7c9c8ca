package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// fastList has the operations that a FastPath has under way in one partition, oldest first.
//
// Invariant: the list is empty during every step, because beginStep promotes its operations. So no role knows the list, and all
// failures are handled by the roles.
type fastList struct {
	first *fastEntry
	floor object.HLC // see txn.Voter.Idle; valid while the partition is calm
	count uint8
	state calmness
}

// maxFastOps limits a list, which is searched from its start.
const maxFastOps = 32

// fastOp is an operation in a fastList.
type fastOp interface {
	// promote leaves the partition as if steps had run the operation so far. It sends nothing, and answers nobody.
	promote(p *Partition)
}

// fastEntry is the part of each fastOp that its list uses.
type fastEntry struct {
	next  *fastEntry
	op    fastOp
	id    uint64      // in the replies that it awaits; 0: none
	batch uint64      // this node's rows count once this batch is durable
	due   timing.Time // when it needs a tick; 0: never
}

func (e *fastEntry) durable(p *Partition) bool { return e.batch <= p.en.Out.Durable }

// calmness says what a FastPath may do in a partition. It is cached between steps, since the roles lie in many cache lines.
type calmness uint8

const (
	unjudged  calmness = iota
	notCalm            // every input needs a step
	readable           // the partition has no transaction, move, hint or other operation
	calm               // it is readable, and its register has no fence and no other leader than the first replica
	permitted          // it is calm, and this node has the permission to write
)

func judge(p *Partition) (calmness, object.HLC) {
	en, dp, pm := &p.en, &p.dispatch, &p.permission
	if en.Single || dp.ops.All.Len() > 0 || dp.closed != notClosed || en.HalfLoaded || en.Lost.Any() {
		return notCalm, 0
	}
	floor, idle := p.voter.Idle()
	switch {
	case !idle, !dp.txns.Idle(), en.Place.Changes(), len(en.Agenda.Works) > 0:
		return notCalm, 0
	case !p.hints.Empty(), len(en.OutOfSync.Nodes) > 0, en.Out.Order != nil, en.Out.Removals != nil:
		return notCalm, 0
	case pm.Asking(), pm.Defers():
		return notCalm, 0
	case !p.voter.Follows(en.Place.IDs[0]), p.voter.Fenced():
		return readable, floor
	case !pm.Undisputed():
		return calm, floor
	}
	return permitted, floor
}

// admits reports whether the list of p may get another operation.
func (l *fastList) admits(p *Partition) bool {
	if l.state == unjudged {
		l.state, l.floor = judge(p)
	} else if invariants.Enabled {
		state, floor := judge(p)
		invariants.Assert(state == l.state && floor == l.floor, "dynamo: a partition has changed without a step")
	}
	return l.state >= readable && int(l.count) < min(maxFastOps, p.en.Opts.Limits.InFlight)
}

func (l *fastList) add(e *fastEntry) {
	at := &l.first
	for *at != nil {
		at = &(*at).next
	}
	*at = e
	l.count++
}

func (l *fastList) remove(e *fastEntry) {
	at := &l.first
	for *at != e {
		at = &(*at).next
	}
	*at = e.next
	l.count--
}

// earliest returns the earlier of at and the next tick that the list needs. 0 means never.
func (l *fastList) earliest(at timing.Time) timing.Time {
	for e := l.first; e != nil; e = e.next {
		if e.due != 0 && (at == 0 || e.due < at) {
			at = e.due
		}
	}
	return at
}

// hasOperations reports whether the list has more than replies.
func (l *fastList) hasOperations() bool { return l.earliest(0) != 0 }

// promote hands all operations to the roles of p.
func (l *fastList) promote(p *Partition) {
	e := l.first
	for *l = (fastList{}); e != nil; e = e.next {
		e.op.promote(p)
	}
}

// countOwn counts this node's rows for a promoted operation, now or once they are durable.
func (e *fastEntry) countOwn(p *Partition, op *inflight.Op) {
	if e.durable(p) {
		op.Tally.Ack(op.Self)
	} else {
		p.en.Out.Hold(e.batch, local.Held{Op: op.ID, Stored: op.Write})
	}
}

// startTally starts the tally of a promoted operation, and counts the peers that have answered.
func startTally(op *inflight.Op, peers inflight.NodeSet) {
	op.Choice = fastLevel()
	if err := op.Tally.Start(quorum.Requirement{Choice: op.Choice, Write: op.Write, Nodes: op.Nodes}); err != nil {
		panic("dynamo: a list without a quorum: " + err.Error())
	}
	for i := range op.Replicas {
		if peers.Has(i) {
			op.Tally.Ack(i)
		}
	}
}
