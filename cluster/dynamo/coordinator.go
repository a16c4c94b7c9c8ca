package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/hint"
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/dynamo/internal/transfer"
	"github.com/rondokv/rondo/cluster/dynamo/internal/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// coordinator runs clients' operations: it gathers rows from replicas, evaluates, stores, replicates and counts the acks. See "The life of
// an operation" in the package comment.
type coordinator struct {
	*local.Env
	begun uint64 // Stats.Operations
	ops   operations

	reads     int32 // since the last read that asked all replicas
	closed    closure
	claim     *claim
	hints     *hint.Store
	forwarder forwarder
	actors    fallbackActors
	voter     *txn.Voter
	syncs     *transfer.Syncs // nil until a key needs a sync
}

// operations are the operations under way, and the role that runs the transactions among them.
type operations struct {
	inflight.Table
	txns *txn.Transactions // nil until the partition has one
}

func (co *coordinator) begin(now Time, r *request.Call) {
	co.begun++
	r.NeedMemory()
	reads := r.Reads()
	r.EnsureRoute(co.Cluster(), &reads)
	if co.closed != notClosed {
		co.beginClosed(now, r)
		return
	}
	// The only replica may still need the permission of a former owner.
	single := co.Single && (co.Alone || len(co.claim.missing) == 0 || !co.Place.Exclusive(r)) && !co.needsLeader(r)
	if !single && co.ops.Overloaded() {
		co.Stats.Overloaded++
		co.ops.Answer(r, ErrOverloaded, 0)
		return
	}
	if single {
		co.runAlone(r, &reads)
		return
	}
	r.Write = r.Write || reads.Frequency // a write that changes nothing is a read at the primary
	if co.Votes && co.voter.IsLost() {
		co.forwarder.refuseHere(now, r, txn.ErrRegisterLost)
		return
	}
	if !r.AtPrimary() && co.Place.Leads() && (!passesRead(co.Env, r) || co.choose(r) == co.Place.Self) {
		co.runRead(now, r, &reads, local.FromData)
		return
	}
	first := co.choose(r)
	relayed := co.forwarder.relays(now, r, first)
	if relayed {
		return
	}
	switch forwarded := r.From.Node != 0 && !r.DivertedHere(); {
	case r.AtPrimary() && co.Place.Leads() && (first == co.Place.Self || forwarded || r.StandsIn):
		co.runPrimary(now, r, &reads)
	case first >= 0 && !forwarded:
		co.forwarder.forward(now, r, co.Place.IDs[first])
	case r.From.Node != 0 && co.Place.Excludes(co.Opts.ID):
		co.ops.Refuse(r, request.ErrMoved) // the ring has changed since it was forwarded
	case first >= 0 && r.Write && co.Place.Self < 0 && reads.Blind && request.TakesFallbacks(r) && reads.Flush == 0:
		// The node that forwarded it reaches no replica, and takes this one for the first fallback.
		co.runWrite(now, r, &reads, local.FromHints)
	case first >= 0:
		// This node does not coordinate the partition, or does not any more. An operation is forwarded only once: two nodes with
		// different views could forward it to each other for ever.
		co.ops.Refuse(r, request.ErrMoved)
	default:
		co.beginWithoutReplicas(now, r, &reads)
	}
}

// choose returns which replica is to run an operation, -1 when none is alive: of a write the primary, but at the local
// levels the first in the client's datacenter, so that nobody waits for another one; of a read the first in this node's.
func (co *coordinator) choose(r *request.Call) int {
	dc := co.OwnDC()
	usable := func(i int) bool { return !(local.Reserve{Env: co.Env}).Avoids(r, co.Place.IDs[i]) }
	if r.AtPrimary() {
		if l := r.WriteLevel.Level; l != quorum.LocalOne && l != quorum.LocalQuorum || r.InRegister() {
			dc = ""
		} else {
			dc = co.LocalDC(r)
		}
	}
	if dc != "" {
		if i := co.Preferred(func(i int) bool { return co.Place.Replicas[i].DC == dc && usable(i) }); i >= 0 {
			return i
		}
	}
	return co.Preferred(func(i int) bool {
		return usable(i) && (!r.AtPrimary() || !co.claim.keepsLead(co.Place.IDs[i]) || r.RefusedBy(co.Opts.ID))
	})
}

// passesRead reports whether this node is sick or has refused a read, and can leave its client's read to another replica.
func passesRead(en *local.Env, r *request.Call) bool {
	return (en.Sick(en.Opts.ID) || r.RefusedBy(en.Opts.ID)) && r.From.Node == 0 && !r.StaysHere()
}

// runPrimary runs a write at the node that is the primary in its own view, or in the view of the node that forwarded the write.
func (co *coordinator) runPrimary(now Time, r *request.Call, reads *object.ReadSet) {
	c := co.claim
	if !co.Place.Exclusive(r) || len(c.missing) == 0 && (!c.Defers() || c.decided) {
		co.runWrite(now, r, reads, local.FromData)
		return
	}
	c.contested()
	switch {
	case now < c.primaryUntil && c.primary != r.From.Node && (c.decided || co.Host.Alive(c.primary)):
		co.forwarder.forward(now, r, c.primary)
	case now < c.primaryUntil && c.primary == r.From.Node && c.decided:
		co.ops.Refuse(r, request.ErrMoved) // the node that forwarded it has become the primary since
	case c.yields(r):
		co.ops.Refuse(r, c.refusal)
	case co.forwarder.lacksKeys(r, reads):
		co.forwarder.refuseHere(now, r, object.ErrUnreachable)
	default:
		op := co.ops.Create(r)
		op.Phase = inflight.Claiming
		co.ops.List(op)
		if !c.asking() && len(c.missing) > 0 {
			c.beginAsking(now)
		}
	}
}

// runAsOwner starts a request at this node, although another node would be chosen.
func (co *coordinator) runAsOwner(now Time, r *request.Call) {
	reads := r.Reads()
	if r.AtPrimary() {
		co.runPrimary(now, r, &reads)
	} else {
		co.runRead(now, r, &reads, local.FromData)
	}
}

// beginWithoutReplicas is for when no replica is alive: the first live fallback takes blind writes at ANY or SLOPPY, and
// answers SLOPPY reads from its hints. All else needs a replica.
func (co *coordinator) beginWithoutReplicas(now Time, r *request.Call, reads *object.ReadSet) {
	allowed := r.ReadLevel.Sloppy && !r.InRegister()
	if r.Write {
		allowed = reads.Blind && reads.Flush == 0 && request.TakesFallbacks(r)
	}
	if !allowed || co.Place.Self >= 0 && r.From.Node != 0 {
		co.unavailable(r)
		return
	}
	it := co.Place.Ring.Fallbacks(co.Place.Number)
	id, ok := co.nextFallback(&it, nil)
	if r.From.Node != 0 {
		id, ok = co.Opts.ID, true // for the one who forwarded it this node is the first
	}
	switch {
	case !ok:
		co.unavailable(r)
	case id == co.Opts.ID && r.Write:
		co.runWrite(now, r, reads, local.FromHints)
	case id == co.Opts.ID:
		co.runRead(now, r, reads, local.FromHints)
	default:
		co.forwarder.forward(now, r, id)
	}
}

// unavailable answers that too few nodes are alive. Nothing was stored.
func (co *coordinator) unavailable(r *request.Call) {
	choice, nodes := r.ReadLevel, co.Place.Looks
	if r.Write {
		choice, nodes = r.WriteLevel, co.Place.Replicas
	}
	var t quorum.Tally
	err := t.Start(quorum.Requirement{Choice: choice, Write: r.Write, Local: co.LocalDC(r), Nodes: nodes})
	for i := range co.Place.Replicas {
		if i != co.Place.Self && (!co.Host.Alive(co.Place.IDs[i]) || co.claim.silent(co.Place.IDs[i])) {
			t.Fail(i)
		}
	}
	if err == nil {
		err = &quorum.UnavailableError{Count: t.Reachable()}
	}
	co.ops.Refuse(r, err)
}

// nextFallback returns the next live node off the list that has no part in op yet; with op nil this node is one too.
func (co *coordinator) nextFallback(it *ring.FallbackIter, op *inflight.Op) (object.NodeID, bool) {
	for {
		next, ok := it.Next()
		if !ok {
			return 0, false
		}
		id := object.NodeID(next)
		switch {
		case id == co.Opts.ID:
			if op == nil || op.From == local.FromHints && op.Index(id) < 0 {
				return id, true
			}
		case co.Host.Alive(id) && (op == nil || op.Index(id) < 0 && (!co.Sick(id) || countsFallbacks(op))):
			return id, true
		}
	}
}

// countsFallbacks reports whether a fallback may be needed for the operation's level. Otherwise it only keeps a hint, which this node can do.
func countsFallbacks(op *inflight.Op) bool {
	return op.Req != nil && (op.Req.ReadLevel.Sloppy || request.TakesFallbacks(op.Req))
}

// joinFallbacks adds the fallbacks to the operation's nodes. At a fallback that coordinates this node is the first.
func (co *coordinator) joinFallbacks(op *inflight.Op) {
	if len(op.StandIn) > 0 {
		return // joined before
	}
	co.addFallbacks(op)
	if op.From == local.FromHints {
		op.Self = op.Index(co.Opts.ID)
	}
}

// addFallbacks lets the next live nodes off the list stand in for the dead replicas.
func (co *coordinator) addFallbacks(op *inflight.Op) {
	var it *ring.FallbackIter // made when a replica is down
	for replica := range op.Replicas {
		if replica == co.Place.Self || co.Host.Alive(op.IDs[replica]) && op.From == local.FromData {
			continue
		}
		if it == nil {
			it = new(co.Place.Ring.Fallbacks(co.Place.Number))
		}
		// A fallback that coordinates is the first, whoever stands before it in the views of others.
		id, ok := co.Opts.ID, true
		if op.From == local.FromData || len(op.StandIn) > 0 {
			id, ok = co.nextFallback(it, op)
		}
		if !ok {
			return
		}
		co.addFallback(op, id, replica)
	}
}

// addFallback lets a node off the list stand in for a replica.
func (co *coordinator) addFallback(op *inflight.Op, id object.NodeID, replica int) {
	op.Nodes = append(op.Nodes, quorum.Node{DC: co.Place.Ring.DC(ring.NodeID(id)), Of: op.Nodes[replica].Of, Fallback: true})
	op.IDs = append(op.IDs, id)
	op.StandIn = append(op.StandIn, replica)
}

// BeginAgain begins an operation once more of which nothing was stored.
func (co *coordinator) BeginAgain(now Time, op *inflight.Op) {
	r, waited := op.Req, op.Txn.Ticket != nil || op.Phase == inflight.Claiming
	co.ops.Resume(op)
	co.ops.Detach(op)
	if r.Members != nil {
		co.ops.Dissolve(r.Members)
		return
	}
	if r.Weak != request.NotWaited && waited && !co.ops.txns.MayLead() {
		r.Reroute(route.NoMajority)
	}
	co.begun-- // it was counted when it was begun
	co.begin(now, r)
}

// Drop answers with an error of an operation that stored nothing.
func (co *coordinator) Drop(now Time, op *inflight.Op, err error) {
	if r := op.Req; co.forwarder.passesOn(r, err) {
		co.ops.Detach(op)
		co.forwarder.refuseHere(now, r, err)
		return
	}
	co.ops.Refuse(op.Req, err)
	co.ops.End(op)
}

func (co *coordinator) workOn(now Time, op *inflight.Op, w local.Work) {
	switch w.Kind {
	case local.WorkDead:
		co.nodeDied(now, op, w.Node)
	case local.WorkSwitch:
		co.switchOperation(now, op)
	case local.WorkClaim:
		co.claim.decided = true
		co.BeginAgain(now, op)
		co.claim.decided = false
	default:
		co.tickOperation(now, op)
	}
}

func (co *coordinator) nodeDied(now Time, op *inflight.Op, node object.NodeID) {
	if op.Phase == inflight.Forwarding {
		if op.Forward.Awaits(node) {
			co.forwarder.forwardLost(now, op)
		}
		return
	}
	i := op.Index(node)
	switch {
	case i < 0 || i == op.Self:
	case op.Phase == inflight.Gathering:
		co.readFailed(now, op, i)
	case op.Replicate.Sent != nil && op.Replicate.Covered>>op.Replica(i)&1 == 0:
		co.missed(now, op, i)
	}
}

func (co *coordinator) tickOperation(now Time, op *inflight.Op) {
	for i := 0; i < len(op.Replicate.Deposits); {
		d := op.Replicate.Deposits[i]
		if d.Due > now {
			i++
			continue
		}
		// The fallback did not take it in time: the hint stays here.
		op.Replicate.Deposits = slices.Delete(op.Replicate.Deposits, i, i+1)
		co.keepHints(op, d.Replica)
	}
	if op.Replicate.Spared != 0 && op.Replicate.SparedTo <= now {
		sendToSpared(op, co.Env)
	}
	if op.Replicate.Expired || op.Ends() <= now && !co.ops.WaitsForBusy(now, op) {
		co.expire(now, op)
		return
	}
	if op.Gather.SpeculateAt != 0 && op.Gather.SpeculateAt <= now {
		co.speculate(now, op)
	}
	if op.Reissue.Waits && op.Reissue.At <= now {
		op.Reissue.Waits = false
		co.reissue(now, op)
		return
	}
	co.ops.FinishLingering(op)
}

// expire ends an operation at its deadline: the client is told that nobody knows, and replicas that have not acked get a
// hint.
func (co *coordinator) expire(now Time, op *inflight.Op) {
	for _, id := range op.Forward.Tried {
		co.ops.txns.EndDetour(id)
	}
	if op.Forward.Fenced || op.Phase == inflight.Claiming {
		r := op.Req
		co.ops.Detach(op)
		co.unavailable(r)
		return
	}
	if op.Req != nil {
		co.Stats.Timeouts++
		co.ops.Answer(op.Req, op.TimeoutError(), 0)
		op.DropRequest()
		op.Reads = object.ReadSet{}
		co.ops.EndReissue(op)
	}
	if op.Committed.Entry != nil && !op.Committed.Spread {
		co.ops.txns.Ended(op)
	}
	if op.Replicate.Sent == nil || op.Replicate.Sent.Reason != wire.ReasonClient {
		co.ops.End(op)
		return
	}
	op.Phase = inflight.Lingering
	if !op.Replicate.Expired {
		op.Replicate.Expired = true
		for replica := range op.Replicas {
			if replica != op.Self && !op.Replicate.Covered.Has(replica) && !op.HasDeposit(replica) {
				co.handOff(now, op, replica)
			}
		}
	}
	if len(op.Replicate.Deposits) == 0 {
		co.ops.End(op)
	}
}
