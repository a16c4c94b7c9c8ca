package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A write that searches collections need not tell the replicas which elements it reads. Its keys are locked, so the replicas usually have
// the same elements, and the summaries in the key rows prove that. The write then loads this node's own elements as it runs:
//
//	compare the summaries ─┬─ equal at a majority ──> evaluate once, with Input.Load
//	                       └─ they differ ──> explore, gather the elements that the write reads, evaluate
//
// See "Gathering by summaries" in docs/design/transactions.md.

// summariesAgainAfter is how long a partition gathers elements after summaries have differed. A replica may stay behind until a repair, and
// each failed comparison costs a round trip.
const summariesAgainAfter = 1000 * Millisecond

// bySummaries reports whether a transaction that has its turn compares only the summaries of its keys.
func (tx *transactions) bySummaries(now Time, op *operation) bool {
	searches := op.reads.Open || slices.ContainsFunc(op.reads.Elements, func(e object.ElementRef) bool { return e.Run != nil })
	return searches && op.write && !op.req.byElements && now >= tx.summariesAt && tx.place.least() > 1
}

// withCounts returns a copy of elements that also asks for the digest of all elements of each key.
func withCounts(elements []object.ElementRef, keys int) []object.ElementRef {
	elements = slices.Grow(slices.Clip(elements), keys)
	for key := range keys {
		elements = append(elements, object.ElementRef{Key: key, Count: true})
	}
	return elements
}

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

// gatherElements begins a transaction again whose summaries are not enough.
func (tx *transactions) gatherElements(now Time, op *operation) {
	op.req.byElements = true
	tx.again(now, op)
}

// differs reports whether a replica has compared some keys, and has found a difference.
func differs(m *wire.ReadReply, keys int) bool {
	for key := 0; key < keys && m.Status == wire.StatusOK; key++ {
		if !isSame(m, key) {
			return true
		}
	}
	return m.Status == wire.StatusMany
}

// isSame reports whether a reply says that a key is as the asker has it.
func isSame(m *wire.ReadReply, key int) bool {
	return key/8 < len(m.Same) && m.Same[key/8]>>(key%8)&1 != 0
}

// summariesDiffer handles the reply of node i that differs.
func (tx *transactions) summariesDiffer(now Time, op *operation, i int) {
	op.gather.answered |= 1 << i
	if op.phase != gathering {
		tx.ops.finishLingering(op)
		return
	}
	tx.summariesAt = now + summariesAgainAfter
	tx.gatherElements(now, op)
}

// errNotCompared refuses a key whose summaries the replicas have not compared.
var errNotCompared = errors.New("dynamo: the key was not compared")

// evaluateCompared is evaluate for a transaction whose summaries a majority shares. It loads the view itself. It returns errReadMore if the
// transaction has found another key, or if this node's rows have changed since the comparison.
func (co *coordinator) evaluateCompared(op *operation) (object.Stamp, error) {
	r, keys := op.req, len(op.reads.Keys)
	for range exploreTries {
		reads := r.reads()
		if len(reads.Keys) != keys {
			break
		}
		reads.Elements, reads.Blind = withCounts(reads.Elements, keys), false
		op.reads = reads
		co.ops.resume(op)
		if err := co.loadOrLeave(r, &op.reads, fromData); err != nil {
			return object.Stamp{}, err
		}
		if op.changedSinceGather(co.opts.Secret) {
			r.byElements = true
			break
		}
		if reads.Open {
			r.exec.in.Load, r.exec.in.LoadsLast = co.elementLoader(r), true
		}
		stamp, err := co.evaluate(r, &op.reads)
		r.exec.in.Load, r.exec.in.LoadsLast = nil, false
		co.ops.extend(op, workOfGather(r.exec.View.Keys, &op.reads).Time())
		if o := OutcomeOf(r.Op); !errors.Is(err, errReadMore) || o.Batch && o.Members == 0 {
			return stamp, err
		}
	}
	return object.Stamp{}, errReadMore
}

// changedSinceGather reports whether the view differs from the view that the replicas have compared. Locks do not stop a hint, a repair
// or an expiry.
func (op *operation) changedSinceGather(secret object.Secret) bool {
	keys := op.req.exec.View.Keys
	for i, compared := range op.gather.digests[op.self*len(keys):][:len(keys)] {
		if keys[i].Digest(secret) != compared {
			return true
		}
	}
	return false
}

// elementLoader returns an Input.Load that adds elements to the keys of the view, but adds no key.
func (co *coordinator) elementLoader(r *call) func(*object.ReadSet) error {
	load, keys := co.loader(r), r.exec.View.Keys
	return func(more *object.ReadSet) error {
		if len(more.Keys) > len(keys) {
			return errNotCompared
		}
		err := load(more)
		for i, e := range more.Elements {
			if co.disowned != 0 && (i == 0 || e.Key != more.Elements[i-1].Key) {
				object.Disown(&keys[e.Key], co.disowned) // evaluate has done that only for the first view
			}
		}
		return err
	}
}
