package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
)

// dispatcher chooses the node that runs a request. At this node, the request then runs alone, as a plain operation or as a transaction.
type dispatcher struct {
	*local.Env
	begun uint64 // Stats.Operations
	ops   inflight.Table

	closed     closure
	permission *permission
	forwarder  forwarder
	coord      coord.Coordinator
	voter      *txn.Voter
	txns       transactions
}

func (dp *dispatcher) begin(now timing.Time, r *request.Call) {
	dp.begun++
	r.NeedMemory()
	reads := r.Reads()
	r.EnsureRoute(dp.Cluster(), &reads)
	if dp.closed != notClosed {
		dp.beginClosed(now, r)
		return
	}
	// The only replica may still need the permission of a former owner.
	single := dp.Single && (dp.Alone || len(dp.permission.missing) == 0 || !dp.Place.NeedsPermission(r)) && !dp.needsLeader(r)
	if !single && dp.ops.Overloaded() {
		dp.Stats.Overloaded++
		dp.ops.Answer(r, request.ErrOverloaded, 0)
		return
	}
	if single {
		dp.runAlone(r, &reads)
		return
	}
	r.Write = r.Write || reads.Frequency // a write that changes nothing is a read at the primary
	if dp.Votes && dp.voter.IsLost() {
		dp.forwarder.refuseHere(now, r, txn.ErrRegisterLost)
		return
	}
	if !r.AtPrimary() && dp.Place.Leads() && (!passesRead(dp.Env, r) || dp.choose(r) == dp.Place.Self) {
		plain{dp}.read(now, r, &reads, local.FromData)
		return
	}
	if r.HomeOp() != nil {
		dp.UsesHome()
	}
	first := dp.choose(r)
	blindAtMajority := reads.Blind && r.From.Node == 0 && dp.Place.NeedsPermission(r)
	if blindAtMajority && (first != 0 || !dp.Place.TwoDecide()) {
		r.Reroute(route.Locked)
	}
	relayed := dp.forwarder.relays(now, r, first)
	if relayed {
		return
	}
	switch forwarded := r.From.Node != 0 && !r.DivertedHere() && !dp.returns(r, first); {
	case r.AtPrimary() && dp.Place.Leads() && (first == dp.Place.Self || forwarded || r.StandsIn):
		dp.runPrimary(now, r, &reads)
	case first >= 0 && !forwarded:
		dp.forwarder.forward(now, r, dp.Place.IDs[first])
	case r.From.Node != 0 && dp.Place.Excludes(dp.Opts.ID):
		dp.ops.Refuse(r, request.ErrMoved) // the ring has changed since it was forwarded
	case first >= 0 && r.Write && dp.Place.Self < 0 &&
		reads.Blind && request.TakesFallbacks(r) && reads.Flush == nil:
		// The node that forwarded it reaches no replica, and takes this one for the first fallback.
		plain{dp}.write(now, r, &reads, local.FromHints)
	case first >= 0:
		// This node does not coordinate the partition, or does not any more. An operation is forwarded only once: two nodes with
		// different views could forward it to each other for ever.
		dp.ops.Refuse(r, request.ErrMoved)
	default:
		dp.beginWithoutReplicas(now, r, &reads)
	}
}

// returns reports whether a peer's transaction goes on to an earlier replica, because this node stands in for it no longer. Otherwise the two
// would take the ballot from each other until the transaction's deadline. It moves only up the list, so it cannot go in a circle.
func (dp *dispatcher) returns(r *request.Call, first int) bool {
	return r.Displaced && first >= 0 && first < dp.Place.Self && r.MayRelay()
}

// choose returns which replica is to run an operation, -1 when none is alive: of a write the primary, but at the local
// levels the first in the client's datacenter, so that nobody waits for another one; of a read the first in this node's.
func (dp *dispatcher) choose(r *request.Call) int {
	dc, level := dp.OwnDC(), r.ReadLevel.Level
	usable := func(i int) bool { return !(local.Reserve{Env: dp.Env}).Avoids(r, dp.Place.IDs[i]) }
	if r.AtPrimary() {
		if level = r.WriteLevel.Level; !level.Local() || r.InRegister() {
			dc = ""
		} else {
			dc = dp.LocalDC(r)
		}
	}
	if dc != "" {
		if i := dp.PreferredAt(level, func(i int) bool { return dp.Place.Replicas[i].DC == dc && usable(i) }); i >= 0 {
			return i
		}
	}
	return dp.Preferred(func(i int) bool {
		return usable(i) && (!r.AtPrimary() || !dp.permission.keepsLead(dp.Place.IDs[i]) || r.RefusedBy(dp.Opts.ID))
	})
}

// passesRead reports whether this node is avoided or has refused a read, and can leave its client's read to another replica.
func passesRead(en *local.Env, r *request.Call) bool {
	return (en.Avoided(r.ReadLevel.Level, en.Opts.ID) || r.RefusedBy(en.Opts.ID)) && r.From.Node == 0 && !r.StaysHere()
}

// runPrimary runs a write at the node that is the primary in its own view, or in the view of the node that forwarded the write.
func (dp *dispatcher) runPrimary(now timing.Time, r *request.Call, reads *object.ReadSet) {
	pm := dp.permission
	if !dp.Place.NeedsPermission(r) || len(pm.missing) == 0 && (!pm.Defers() || pm.decided) {
		dp.runWrite(now, r, reads)
		return
	}
	pm.contested()
	hasOtherPrimary := now < pm.primaryUntil && pm.primary != r.From.Node
	switch {
	case hasOtherPrimary && (pm.decided || dp.Alive(pm.primary)):
		dp.forwarder.forward(now, r, pm.primary)
	case now < pm.primaryUntil && pm.primary == r.From.Node && pm.decided:
		dp.ops.Refuse(r, request.ErrMoved) // the node that forwarded it has become the primary since
	case pm.yields(r):
		dp.ops.Refuse(r, pm.refusal)
	case dp.forwarder.lacksKeys(r, reads):
		dp.forwarder.refuseHere(now, r, object.ErrUnreachable)
	case pm.MayGoAround() && (!pm.Defers() || pm.decided):
		pm.ask(now)
		dp.runFenced(now, r, reads)
	default:
		op := dp.ops.Create(r)
		op.Phase = inflight.AwaitingPermission
		dp.ops.List(op)
		pm.ask(now)
	}
}

// runFenced starts a write that does not wait for a missing permission. A flush cannot be a transaction, so it only waits for the fence.
func (dp *dispatcher) runFenced(now timing.Time, r *request.Call, reads *object.ReadSet) {
	if reads.Flush != nil && dp.txns.FenceStands() {
		plain{dp}.write(now, r, reads, local.FromData)
		return
	}
	if reads.Flush == nil {
		r.Reroute(route.Locked)
	}
	relayed := dp.forwarder.relays(now, r, dp.Place.Self)
	if !relayed {
		dp.txns.need().EnqueueFenced(now, r, reads)
	}
}

// runWrite starts an operation that has the permission to write, or needs none.
func (dp *dispatcher) runWrite(now timing.Time, r *request.Call, reads *object.ReadSet) {
	switch {
	case !r.InRegister():
		plain{dp}.write(now, r, reads, local.FromData)
	case dp.Single && !dp.needsLeader(r):
		dp.runAlone(r, reads) // it has waited for the permission of a former owner
	default:
		dp.txns.need().Enqueue(now, r, reads)
	}
}

// runAsOwner starts a request at this node, although another node would be chosen.
func (dp *dispatcher) runAsOwner(now timing.Time, r *request.Call) {
	reads := r.Reads()
	if r.AtPrimary() {
		dp.runPrimary(now, r, &reads)
	} else {
		plain{dp}.read(now, r, &reads, local.FromData)
	}
}

// beginWithoutReplicas is for when no replica is alive: the first live fallback takes blind writes at ANY or SLOPPY, and
// answers SLOPPY reads from its hints. All else needs a replica.
func (dp *dispatcher) beginWithoutReplicas(now timing.Time, r *request.Call, reads *object.ReadSet) {
	allowed := r.ReadLevel.Sloppy && !r.InRegister()
	if r.Write {
		allowed = reads.Blind && reads.Flush == nil && request.TakesFallbacks(r)
	}
	if !allowed || dp.Place.Self >= 0 && r.From.Node != 0 {
		dp.unavailable(r)
		return
	}
	it := dp.Place.Ring.Fallbacks(dp.Place.Number)
	id, ok := dp.coord.NextFallback(&it, nil)
	if r.From.Node != 0 {
		id, ok = dp.Opts.ID, true // for the one who forwarded it this node is the first
	}
	switch {
	case !ok:
		dp.unavailable(r)
	case id == dp.Opts.ID && r.Write:
		plain{dp}.write(now, r, reads, local.FromHints)
	case id == dp.Opts.ID:
		plain{dp}.read(now, r, reads, local.FromHints)
	default:
		dp.forwarder.forward(now, r, id)
	}
}

// unavailable answers that too few nodes are alive. Nothing was stored.
func (dp *dispatcher) unavailable(r *request.Call) {
	choice, nodes := r.ReadLevel, dp.Place.Looks
	if r.Write {
		choice, nodes = r.WriteLevel, dp.Place.Replicas
	}
	var t quorum.Tally
	err := t.Start(quorum.Requirement{Choice: choice, Write: r.Write, Local: dp.LocalDC(r), Nodes: nodes})
	for i := range dp.Place.Replicas {
		if i != dp.Place.Self && (!dp.Alive(dp.Place.IDs[i]) || dp.permission.silent(dp.Place.IDs[i])) {
			t.Fail(i)
		}
	}
	if err == nil {
		err = &quorum.UnavailableError{Count: t.Reachable()}
	}
	dp.ops.Refuse(r, err)
}

// BeginAgain begins an operation once more of which nothing was stored.
func (dp *dispatcher) BeginAgain(now timing.Time, op *inflight.Op) {
	r, waited := op.Req, op.Lock != nil || op.Phase == inflight.AwaitingPermission
	for member := range r.Each {
		member.Displaced = member.Displaced || op.Lock != nil && !dp.voter.Follows(dp.Opts.ID)
	}
	dp.ops.Resume(op)
	dp.ops.Detach(op)
	if r.Members != nil {
		dp.ops.Dissolve(r.Members)
		return
	}
	if r.Weak != request.NotWaited && waited && !dp.txns.MayLead() {
		r.Reroute(route.NoMajority)
	}
	dp.begun-- // it was counted when it was begun
	dp.begin(now, r)
}

// Drop answers with an error of an operation that stored nothing.
func (dp *dispatcher) Drop(now timing.Time, op *inflight.Op, err error) {
	if r := op.Req; dp.forwarder.passesOn(r, err) {
		dp.ops.Detach(op)
		dp.forwarder.refuseHere(now, r, err)
		return
	}
	dp.ops.Refuse(op.Req, err)
	dp.ops.End(op)
}

// Pass implements coord.Dispatcher.
func (dp *dispatcher) Pass(now timing.Time, op *inflight.Op, to object.NodeID) {
	r := op.Req
	dp.ops.Detach(op)
	dp.forwarder.forward(now, r, to)
}

func (dp *dispatcher) workOn(now timing.Time, op *inflight.Op, w local.Work) {
	switch {
	case w.Kind == local.WorkSwitch:
		dp.coord.Switch(now, op)
	case w.Kind == local.WorkPermission:
		dp.permission.contested().decided = true
		dp.BeginAgain(now, op)
		dp.permission.decided = false
	case w.Kind == local.WorkOverdue:
		dp.passOver(now, op, w.Node)
	case w.Kind == local.WorkDead && op.Phase == inflight.Forwarding:
		if op.Forward.Awaits(w.Node) {
			dp.forwarder.forwardLost(now, op)
		}
	case w.Kind == local.WorkDead:
		dp.coord.NodeDied(now, op, w.Node)
	case op.Phase == inflight.Forwarding || op.Phase == inflight.AwaitingPermission:
		dp.tick(now, op)
	default:
		dp.coord.Tick(now, op)
	}
}

// passOver lets an operation go on without a node whose answers are overdue, if that is safe and can help.
func (dp *dispatcher) passOver(now timing.Time, op *inflight.Op, late object.NodeID) {
	switch op.Phase {
	case inflight.Gathering:
		dp.coord.HedgeFor(op, late)
	case inflight.Forwarding:
		if next := dp.choose(op.Req); op.Forward.Awaits(late) && !op.Delayed && next >= 0 && dp.Place.IDs[next] != late {
			dp.forwarder.withdraw(now, op)
		}
	}
}

// tick ends an operation that has waited for another node's reply or permission until its deadline.
func (dp *dispatcher) tick(now timing.Time, op *inflight.Op) {
	if op.Ends() > now || dp.ops.WaitsForBusy(now, op) {
		return
	}
	for _, id := range op.Forward.Tried {
		dp.txns.EndDetour(id)
	}
	if op.Forward.Fenced || op.Phase == inflight.AwaitingPermission {
		r := op.Req
		dp.ops.Detach(op)
		dp.unavailable(r)
		return
	}
	dp.coord.Expire(now, op)
}
