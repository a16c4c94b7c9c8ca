package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// plain is the inflight.Role of the operations that need no register: they store their rows at once. An operation that meets a transaction
// begins again as a transaction.
type plain struct{ *dispatcher }

// read runs an operation that writes nothing.
func (pl plain) read(now timing.Time, r *request.Call, reads *object.ReadSet, from local.Source) {
	op := pl.create(r, reads, from)
	if err := pl.gather(now, op, r.ReadLevel); err != nil {
		pl.dispatcher.Drop(now, op, err)
	}
}

// write runs an operation that may write, at the primary or at a fallback.
func (pl plain) write(now timing.Time, r *request.Call, reads *object.ReadSet, from local.Source) {
	op := pl.create(r, reads, from)
	op.Blind, op.Flush = reads.Blind, reads.Flush != nil
	op.Gather.Stalls = pl.permission.Stalls()
	if err := pl.beginWrite(now, op); err != nil {
		pl.dispatcher.Drop(now, op, err)
	}
}

func (pl plain) create(r *request.Call, reads *object.ReadSet, from local.Source) *inflight.Op {
	if reads.Open && from == local.FromData {
		eval.Explore(r, pl.Env, reads)
	}
	op := pl.ops.Create(r)
	op.Role, op.Reads, op.From = pl, *reads, from
	return op
}

// beginWrite makes sure that enough nodes are alive, and gathers what the operation looks at. The error says that nothing was
// stored and that the operation is not under way.
func (pl plain) beginWrite(now timing.Time, op *inflight.Op) error {
	r := op.Req
	pl.coord.JoinFallbacks(op)
	if err := pl.ops.RequireNow(op, r.WriteLevel, true); err != nil {
		return err
	}
	if op.From == local.FromHints && !pl.Host.HintRoom() {
		return pl.hintsFull(op)
	}
	if l := r.WriteLevel; !r.Aside && (l.Sloppy || !l.Level.ReadsMajority(pl.Place.Least(), pl.Place.Ring)) {
		pl.Opts.WeakWrite()
	}
	if op.Blind && pl.Place.NeedsPermission(r) && !pl.mayOffer(op) {
		pl.txns.need().Divert(now, op, route.Locked)
		return nil
	}
	if gathersSiblings(pl.Env, r, &op.Reads) {
		op.Blind, op.Reads.Blind = false, false
		return pl.gather(now, op, r.WriteLevel)
	}
	if op.Blind {
		return pl.coord.WriteBlind(now, op)
	}
	return pl.gather(now, op, pl.gatherLevel(r))
}

// mayOffer reports whether a blind write may run as a tentative write. Its node must be able to send it again as a transaction.
func (pl plain) mayOffer(op *inflight.Op) bool {
	r := op.Req
	born := r.Try().Born
	repeatable := r.From.Origin.Node == 0 || born != 0 && !pl.Receipts.Searched(born)
	if pl.voter.Paused() { // the copies of the nodes could have this write, and lack an earlier write
		return false
	}
	leads := pl.Place.TwoDecide() && pl.voter.Follows(pl.Opts.ID)
	return repeatable && leads && !slices.ContainsFunc(op.Reads.Keys, pl.KeepsSiblings)
}

// hintsFull is the error of an operation whose hints would be all that there is of it, when no more are taken.
func (pl plain) hintsFull(op *inflight.Op) error {
	pl.Stats.HintsRefused++
	op.Tally.Fail(op.Self)
	c := op.Tally.Reachable()
	c.Have = min(c.Have, c.Need-1)
	return &quorum.UnavailableError{Count: c}
}

// gatherLevel is at which level an operation looks before it writes: a write that a quorum acks must have seen what one
// acked before. While the number of replicas changes, ONE may be a majority of the new list and none of the other.
func (pl plain) gatherLevel(r *request.Call) quorum.Choice {
	sloppier := r.ReadLevel.Sloppy && !r.WriteLevel.Sloppy
	if r.WriteLevel.Level.Majority(pl.Place.Least()) && (sloppier || !r.ReadLevel.Level.Majority(pl.Place.Most())) {
		return quorum.Choice{Level: quorum.Quorum, Sloppy: r.WriteLevel.Sloppy}
	}
	return r.ReadLevel
}

// gather reads the replicas. The error says that the operation is not under way.
func (pl plain) gather(now timing.Time, op *inflight.Op, level quorum.Choice) error {
	if err := pl.coord.RequireGather(op, level); err != nil {
		return err
	}
	if pl.meetsTransaction(op) {
		pl.txns.need().Divert(now, op, route.Locked)
		return nil
	}
	if err := eval.Load(op.Req, pl.Env, &op.Reads, op.From); err != nil {
		return err
	}
	return pl.coord.Gather(now, op)
}

// Execute implements inflight.Role.
func (pl plain) Execute(now timing.Time, op *inflight.Op) error {
	ended := pl.coord.EndIfStale(now, op, pl.permission.Stalls())
	switch {
	case ended:
	case op.Write && pl.meetsTransaction(op), !op.Write && pl.refusesOwnRead(op):
		pl.txns.need().Divert(now, op, route.Locked)
	case !op.Write && op.Gather.Rows != nil && len(op.Reads.Keys) > 1 && guardOf(pl.Env, op) == wire.GuardEntries:
		pl.txns.need().Divert(now, op, route.ReplicasDiffer) // a repair may have brought a replica a part of a transaction
	default:
		return pl.coord.Apply(now, op)
	}
	return nil
}

// refusesOwnRead reports whether this node would now refuse the Read that it has sent. The evaluation loads its rows again, and they may
// have a transaction without an earlier one.
func (pl plain) refusesOwnRead(op *inflight.Op) bool {
	return op.Gather.Read != nil && op.From == local.FromData && pl.voter.Refuses(pl.Opts.ID, op.Gather.Read, op.Reads.Keys)
}

// ReadMore implements inflight.Role.
func (pl plain) ReadMore(now timing.Time, op *inflight.Op) { pl.dispatcher.BeginAgain(now, op) }

// Locked implements inflight.Role. A replica that refuses a write may only have missed this node's latest version of the register.
func (pl plain) Locked(now timing.Time, op *inflight.Op) {
	switch tx := pl.txns.need(); {
	case op.Phase == inflight.Gathering && op.Flush:
		tx.AwaitBallot(now, op)
	case op.Phase == inflight.Gathering:
		tx.Divert(now, op, route.Locked)
	case op.Write && pl.voter.Follows(pl.Opts.ID) && pl.permission.Undisputed():
		tx.Reminded(pl.Opts.ID)
	}
}

// Guard implements inflight.Role. A flush must not meet the fence of another node's ballot.
func (pl plain) Guard(op *inflight.Op) (wire.Guard, wire.Ballot) {
	if op.Flush && pl.Place.NeedsPermission(op.Req) {
		return wire.GuardBallot, pl.voter.OwnBallot()
	}
	return guardOf(pl.Env, op), wire.Ballot{}
}

// guardOf returns what replicas check before their rows count for an operation.
func guardOf(en *local.Env, op *inflight.Op) wire.Guard {
	switch {
	case op.Choice.Sloppy || !meetsMajority(op, &en.Place):
		return wire.GuardNone
	case op.Reads.Flush != nil: // it shows no rows, and the clocks of a majority put its stamp above all committed entries
		return wire.GuardNone
	case op.Req.Aside:
		return wire.GuardLeases
	}
	return wire.GuardEntries
}

// meetsMajority reports whether an operation must see every transaction that was acknowledged at QUORUM.
func meetsMajority(op *inflight.Op, pl *local.Placement) bool {
	if op.Blind {
		return op.Choice.Level.Majority(pl.Least())
	}
	return op.Choice.Level.ReadsMajority(pl.Least(), pl.Ring)
}

// meetsTransaction reports whether a plain operation has to run as a transaction, because of what this node knows of its keys.
//
// A write below QUORUM waits only for this node's own transactions: see txn/turn.go.
func (pl plain) meetsTransaction(op *inflight.Op) bool {
	if !pl.voter.Exists() && !pl.txns.exist() && len(pl.ops.Offered) == 0 || op.From == local.FromHints {
		return false
	}
	keys := op.Reads.Keys
	own := op.Write && (pl.voter.LockedByOwn(keys) || pl.txns.Contested(keys) || pl.ops.Offers(keys))
	if own && pl.txns.need().HoldsUp(op) {
		return true
	}
	guard := guardOf(pl.Env, op)
	return guard != wire.GuardNone && (pl.voter.Locked(keys) || op.Write && pl.voter.Fenced() || guard == wire.GuardLeases && pl.voter.Linear())
}

// gathersSiblings reports whether a blind operation has to gather because one of its keys keeps siblings: it replaces only the values
// that it has seen. It ignores the read level, so that it needs no more nodes than a blind write. A write that fallbacks may acknowledge
// stays blind.
func gathersSiblings(en *local.Env, r *request.Call, reads *object.ReadSet) bool {
	return reads.Blind && !request.TakesFallbacks(r) && slices.ContainsFunc(reads.Keys, en.KeepsSiblings)
}
