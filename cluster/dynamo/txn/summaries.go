package txn

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// A write that searches or counts elements need not tell the replicas which elements it reads. Its keys are locked, so the replicas usually have
// the same elements, and the summaries in the key rows prove that. The write then loads this node's own elements as it runs:
//
//	compare the summaries ─┬─ equal at a majority ──> evaluate once, with Input.Load
//	                       └─ they differ ──> explore, gather the elements that the write reads, evaluate
//
// See "Gathering by summaries" in docs/design/transactions.md.

// summariesAgainAfter is how long a partition gathers elements after summaries have differed. A replica may stay behind until a repair, and
// each failed comparison costs a round trip.
const summariesAgainAfter = 1000 * timing.Millisecond

// bySummaries reports whether a transaction that has its turn compares only the summaries of its keys.
func (tx *Transactions) bySummaries(now timing.Time, op *inflight.Op) bool {
	ownCounts := !op.Req.Linear() && op.Req.Pages == nil // Call.Reads has added no count
	needsAll := op.Reads.Open || slices.ContainsFunc(op.Reads.Elements, func(e object.ElementRef) bool { return e.Run != nil || e.Count && ownCounts })
	return needsAll && op.Write && !op.Req.ByElements && now >= tx.summariesAt && tx.Place.Least() > 1
}

// needsElements reports whether equal summaries would not be enough for one of the keys. The rules for expiring fields look at all elements
// that an operation has read, and an evaluation with Input.Load does not keep these in its view.
func needsElements(keys []object.KeyState) bool {
	for i := range keys {
		if slices.ContainsFunc(keys[i].Row.Summaries, func(s object.Summary) bool { return s.Expires != 0 }) {
			return true
		}
	}
	return false
}

// hasPages reports whether one of the keys is a paged string.
func hasPages(keys []object.KeyState) bool {
	for i := range keys {
		if object.Paged(&keys[i]) {
			return true
		}
	}
	return false
}

// summariesSuffice reports whether a transaction may gather its loaded keys by summaries. Pages raise a weak level, and the transaction must
// then gather again, which evaluate does not do.
func (tx *Transactions) summariesSuffice(r *request.Call) bool {
	keys, replicas := r.Exec.View.Keys, tx.Place.Most()
	strict := request.IsStrictMajority(r.ReadLevel, replicas) && request.IsStrictMajority(r.WriteLevel, replicas)
	return !needsElements(keys) && (strict || !hasPages(keys))
}

// errNotCompared refuses a key whose summaries the replicas have not compared.
var errNotCompared = errors.New("dynamo: the key was not compared")

// evaluate runs a transaction that has gathered. After a gather by summaries it loads the view itself, and returns ErrReadMore if the
// transaction has found another key, or if this node's rows have changed since the comparison.
func (tx *Transactions) evaluate(op *inflight.Op) (object.Stamp, error) {
	r, keys := op.Req, len(op.Reads.Keys)
	if r.Holder != 0 { // an earlier try has run
		r.Exec.Discard()
		return object.Stamp{}, nil
	}
	if !op.Gather.Summaries {
		return eval.Run(r, tx.Env, &op.Reads)
	}
	for range eval.ExploreTries {
		reads := r.Reads()
		if len(reads.Keys) != keys {
			break
		}
		reads.Elements, reads.Blind = request.WithCounts(reads.Elements, keys), false
		op.Reads = reads
		tx.ops.Resume(op)
		if err := eval.Load(r, tx.Env, &op.Reads, local.FromData); err != nil {
			return object.Stamp{}, err
		}
		if changedSinceGather(op, tx.Opts.Secret) {
			r.ByElements = true
			break
		}
		if reads.Open {
			r.Exec.In.Load, r.Exec.In.LoadsLast = tx.elementLoader(r), true
		}
		stamp, err := eval.Run(r, tx.Env, &op.Reads)
		r.Exec.In.Load, r.Exec.In.LoadsLast = nil, false
		tx.ops.Extend(op, timing.WorkOfGather(r.Exec.View.Keys, &op.Reads).Time())
		if o := r.Op.Outcome(); !errors.Is(err, request.ErrReadMore) || o.Batch && o.Members == 0 {
			return stamp, err
		}
	}
	return object.Stamp{}, request.ErrReadMore
}

// changedSinceGather reports whether any key differs from the key that the replicas have compared.
func changedSinceGather(op *inflight.Op, secret object.Secret) bool {
	for i := range op.Req.Exec.View.Keys {
		if op.ChangedSinceGather(i, secret) {
			return true
		}
	}
	return false
}

// elementLoader returns an Input.Load that adds elements to the keys of the view, but adds no key.
func (tx *Transactions) elementLoader(r *request.Call) func(*object.ReadSet) error {
	load, keys := eval.Loader(r, tx.Env), r.Exec.View.Keys
	return func(more *object.ReadSet) error {
		if len(more.Keys) > len(keys) {
			return errNotCompared
		}
		err := load(more)
		for i, e := range more.Elements {
			if tx.Disowned != 0 && (i == 0 || e.Key != more.Elements[i-1].Key) {
				object.Disown(&keys[e.Key], tx.Disowned) // eval.Run has done that only for the first view
			}
		}
		return err
	}
}
