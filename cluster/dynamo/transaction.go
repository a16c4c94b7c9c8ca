package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/eval"
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/dynamo/internal/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// transactions returns the role that runs transactions, and makes it on first use.
func (co *coordinator) transactions() *txn.Transactions {
	if co.ops.txns == nil {
		co.ops.txns = txn.New(&co.ops.Table, co, co.claim, co.voter, co.hints)
		co.ops.Locks = co.ops.txns
	}
	return co.ops.txns
}

// guardOf returns what replicas check before their rows count for an operation.
func guardOf(en *local.Env, op *inflight.Op) wire.Guard {
	switch {
	case op.Txn.Ticket != nil:
		return wire.GuardBallot
	case op.Choice.Sloppy || !meetsMajority(op, &en.Place):
		return wire.GuardNone
	case op.Reads.Flush != 0: // it shows no rows, and the clocks of a majority put its stamp above all committed entries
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
func (co *coordinator) meetsTransaction(op *inflight.Op) bool {
	if !co.voter.Exists() && co.ops.txns == nil || op.Txn.Ticket != nil || op.From == local.FromHints {
		return false
	}
	keys := op.Reads.Keys
	own := op.Write && (co.voter.LockedByOwn(keys) || co.ops.txns.Contested(keys))
	if own && co.transactions().HoldsUp(op) {
		return true
	}
	guard := guardOf(co.Env, op)
	return guard != wire.GuardNone && (co.voter.Locked(keys) || guard == wire.GuardLeases && co.voter.Linear())
}

// KeepGathered implements txn.Coordinator.
func (co *coordinator) KeepGathered(op *inflight.Op) {
	keys := op.Req.Exec.View.Keys
	co.storeView(op, keys, make([]bool, len(keys)))
	co.ops.Storing = nil // if the store refuses them, they are gathered again
}

// Spread implements txn.Coordinator.
func (co *coordinator) Spread(now Time, op *inflight.Op, level quorum.Choice, stored bool) {
	co.joinFallbacks(op)
	if err := co.ops.Require(op, level, true); err != nil {
		panic("dynamo: a level that was possible under this ballot is not: " + err.Error())
	}
	if !stored {
		op.Fail(op.Self)
	}
	co.ops.List(op)
	co.sendRows(now, op, wire.ReasonClient, op.Committed.Entry.Rows, nil)
}

// A write that searches or counts elements need not tell the replicas which elements it reads. Its keys are locked, so the replicas usually have
// the same elements, and the summaries in the key rows prove that. The write then loads this node's own elements as it runs:
//
//	compare the summaries ─┬─ equal at a majority ──> evaluate once, with Input.Load
//	                       └─ they differ ──> explore, gather the elements that the write reads, evaluate
//
// See "Gathering by summaries" in docs/design/transactions.md.

// needsElements reports whether equal summaries would not be enough for one of the keys. The rules for pages and for expiring fields look
// at all elements that an operation has read, and an evaluation with Input.Load does not keep these in its view.
func needsElements(keys []object.KeyState) bool {
	for i := range keys {
		k := &keys[i]
		if object.Paged(k) || slices.ContainsFunc(k.Row.Summaries, func(s object.Summary) bool { return s.Expires != 0 }) {
			return true
		}
	}
	return false
}

// differs reports whether a replica has compared some keys, and has found a difference.
func differs(m *wire.ReadReply, keys int) bool {
	for key := 0; key < keys && m.Status == wire.StatusOK; key++ {
		if !local.IsSame(m, key) {
			return true
		}
	}
	return m.Status == wire.StatusMany
}

// errNotCompared refuses a key whose summaries the replicas have not compared.
var errNotCompared = errors.New("dynamo: the key was not compared")

// evaluateCompared is evaluate for a transaction whose summaries a majority shares. It loads the view itself. It returns ErrReadMore if the
// transaction has found another key, or if this node's rows have changed since the comparison.
func (co *coordinator) evaluateCompared(op *inflight.Op) (object.Stamp, error) {
	r, keys := op.Req, len(op.Reads.Keys)
	for range eval.ExploreTries {
		reads := r.Reads()
		if len(reads.Keys) != keys {
			break
		}
		reads.Elements, reads.Blind = request.WithCounts(reads.Elements, keys), false
		op.Reads = reads
		co.ops.Resume(op)
		if err := eval.Load(r, co.Env, &op.Reads, local.FromData); err != nil {
			return object.Stamp{}, err
		}
		if changedSinceGather(op, co.Opts.Secret) {
			r.ByElements = true
			break
		}
		if reads.Open {
			r.Exec.In.Load, r.Exec.In.LoadsLast = co.elementLoader(r), true
		}
		stamp, err := eval.Run(r, co.Env, &op.Reads)
		r.Exec.In.Load, r.Exec.In.LoadsLast = nil, false
		co.ops.Extend(op, timing.WorkOfGather(r.Exec.View.Keys, &op.Reads).Time())
		if o := OutcomeOf(r.Op); !errors.Is(err, request.ErrReadMore) || o.Batch && o.Members == 0 {
			return stamp, err
		}
	}
	return object.Stamp{}, request.ErrReadMore
}

// changedSinceGather reports whether the view differs from the view that the replicas have compared. Locks do not stop a hint, a repair
// or an expiry.
func changedSinceGather(op *inflight.Op, secret object.Secret) bool {
	keys := op.Req.Exec.View.Keys
	for i, compared := range op.Gather.Digests[op.Self*len(keys):][:len(keys)] {
		if keys[i].Digest(secret) != compared {
			return true
		}
	}
	return false
}

// elementLoader returns an Input.Load that adds elements to the keys of the view, but adds no key.
func (co *coordinator) elementLoader(r *request.Call) func(*object.ReadSet) error {
	load, keys := eval.Loader(r, co.Env), r.Exec.View.Keys
	return func(more *object.ReadSet) error {
		if len(more.Keys) > len(keys) {
			return errNotCompared
		}
		err := load(more)
		for i, e := range more.Elements {
			if co.Disowned != 0 && (i == 0 || e.Key != more.Elements[i-1].Key) {
				object.Disown(&keys[e.Key], co.Disowned) // evaluate has done that only for the first view
			}
		}
		return err
	}
}
