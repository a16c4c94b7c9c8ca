package coord

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Coordinator gathers the rows of operations from the replicas, and brings their changed rows to the replicas.
type Coordinator struct {
	*local.Env
	Syncs *transfer.Syncs // nil until a key needs a sync

	ops        *inflight.Table
	hints      *hint.Store
	dispatcher Dispatcher
	actors     fallbackActors
	reads      int32 // since the last read that asked all replicas
}

// Dispatcher chooses the node and the role of a request. It takes back the operations that have stored nothing.
type Dispatcher interface {
	// BeginAgain ends an operation, and begins its request once more.
	BeginAgain(timing.Time, *inflight.Op)
	// Drop ends an operation with an error, unless another owner can run its request.
	Drop(timing.Time, *inflight.Op, error)
	// Pass ends an operation, and forwards its request to a node.
	Pass(timing.Time, *inflight.Op, object.NodeID)
}

// New returns the coordinator of the operations in a table.
func New(ops *inflight.Table, hints *hint.Store, d Dispatcher) Coordinator {
	return Coordinator{Env: ops.Env, ops: ops, hints: hints, dispatcher: d}
}

// NodeDied stops an operation from waiting for a node.
func (co *Coordinator) NodeDied(now timing.Time, op *inflight.Op, node object.NodeID) {
	i := op.Index(node)
	switch {
	case i < 0 || i == op.Self:
	case op.Phase == inflight.Gathering:
		co.readFailed(now, op, i)
	case op.Phase == inflight.Offering:
		co.offerFailed(now, op, i)
	case op.Replicate.Sent != nil && op.Replicate.Covered>>op.Replica(i)&1 == 0:
		co.missed(now, op, i)
	}
}

// Tick does what is due for an operation.
func (co *Coordinator) Tick(now timing.Time, op *inflight.Op) {
	if op.Phase == inflight.Offering {
		co.tickOffer(now, op)
		return
	}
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
		co.Expire(now, op)
		return
	}
	if op.Gather.HedgeAt != 0 && op.Gather.HedgeAt <= now {
		co.hedge(now, op)
	}
	co.ops.FinishLingering(op)
}

// Expire ends an operation at its deadline: the client is told that nobody knows, and replicas that have not acked get a
// hint.
func (co *Coordinator) Expire(now timing.Time, op *inflight.Op) {
	co.timeOut(op)
	if op.Watcher != nil {
		op.Watcher.Abandon()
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

// timeOut answers the client of an operation at its deadline, if it still waits.
func (co *Coordinator) timeOut(op *inflight.Op) {
	if op.Req == nil {
		return
	}
	co.Stats.Timeouts++
	co.ops.Answer(op.Req, op.TimeoutError(), 0)
	op.DropRequest()
	op.Reads = object.ReadSet{}
}

// NextFallback returns the next live node off the list that has no part in op yet; with op nil this node is one too.
func (co *Coordinator) NextFallback(it *ring.FallbackIter, op *inflight.Op) (object.NodeID, bool) {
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
		case !co.Alive(id):
		case op == nil:
			return id, true
		case op.Index(id) < 0 && (!co.Sick(id) || countsFallbacks(op)):
			return id, true
		}
	}
}

// countsFallbacks reports whether a fallback may be needed for the operation's level. Otherwise it only keeps a hint, which this node can do.
func countsFallbacks(op *inflight.Op) bool {
	return op.Req != nil && (op.Req.ReadLevel.Sloppy || request.TakesFallbacks(op.Req))
}

// JoinFallbacks adds the fallbacks to the operation's nodes. At a fallback that coordinates this node is the first.
func (co *Coordinator) JoinFallbacks(op *inflight.Op) {
	if len(op.StandIn) > 0 {
		return // joined before
	}
	co.addFallbacks(op)
	if op.From == local.FromHints {
		op.Self = op.Index(co.Opts.ID)
	}
}

// addFallbacks lets the next live nodes off the list stand in for the dead replicas.
func (co *Coordinator) addFallbacks(op *inflight.Op) {
	var it *ring.FallbackIter // made when a replica is down
	for replica := range op.Replicas {
		if replica == co.Place.Self || co.Alive(op.IDs[replica]) && op.From == local.FromData {
			continue
		}
		if it == nil {
			it = new(co.Place.Ring.Fallbacks(co.Place.Number))
		}
		// A fallback that coordinates is the first, whoever stands before it in the views of others.
		id, ok := co.Opts.ID, true
		if op.From == local.FromData || len(op.StandIn) > 0 {
			id, ok = co.NextFallback(it, op)
		}
		if !ok {
			return
		}
		co.addFallback(op, id, replica)
	}
}

// addFallback lets a node off the list stand in for a replica.
func (co *Coordinator) addFallback(op *inflight.Op, id object.NodeID, replica int) {
	op.Nodes = append(op.Nodes, quorum.Node{DC: co.Place.Ring.DC(ring.NodeID(id)), Of: op.Nodes[replica].Of, Fallback: true})
	op.IDs = append(op.IDs, id)
	op.StandIn = append(op.StandIn, replica)
}
