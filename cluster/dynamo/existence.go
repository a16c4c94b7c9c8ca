package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/engine/object"
)

// A write of an element keeps the expiry of a key that exists, and removes the expiry of an empty key. But replicas compare only the elements
// that the write names, and the others decide whether the key exists:
//
//	b c  store HSET h old, and EXPIRE h
//	a    runs HSET h new, and gets the key row with the expiry from b
//	a    has no element of h, and removes the expiry
//
// So such a write compares all elements, unless a named element is alive. See "What replicas compare" in docs/design/collections.md.

// fewElements is the largest collection whose existence a write doubts. Comparing a busy large collection would slow every SADD to it.
const fewElements = 16

// doubtfulKeys returns a request for the count of each key whose expiry depends on elements that a write does not compare.
func doubtfulKeys(op *inflight.Op) (counts []object.ElementRef) {
	if !op.Write || op.From != local.FromData {
		return nil
	}
	last := -1
	for i := range op.Reads.Elements {
		e := &op.Reads.Elements[i]
		if len(e.Sub) == 0 || e.Key == last {
			continue
		}
		last = e.Key
		if existenceInDoubt(&op.Req.Exec.View.Keys[e.Key]) {
			counts = append(counts, object.ElementRef{Key: e.Key, Count: true})
		}
	}
	return counts
}

func existenceInDoubt(k *object.KeyState) bool {
	if k.ExpireAt() == 0 || k.Scope != object.ScopeElements || k.AllElements || k.Alive() > fewElements || k.Type() == object.TypeString {
		return false
	}
	return !slices.ContainsFunc(k.Elements, func(e object.ElementState) bool { return k.Shows(&e.Row) })
}

// compareDoubtful adds the doubtful keys of the loaded view to the comparison that an operation is about to begin.
func (co *coordinator) compareDoubtful(op *inflight.Op) error {
	counts := doubtfulKeys(op)
	if counts == nil {
		return nil
	}
	op.Reads.Elements = slices.Concat(op.Reads.Elements, counts) // a copy: the elements belong to the operation
	for _, e := range counts {
		k := &op.Req.Exec.View.Keys[e.Key]
		k.Scope = object.ScopeCount
		if err := co.Store.Key(k, op.Slot, op.Reads.Keys[e.Key]).Count(); err != nil {
			return err
		}
	}
	return nil
}

// becameDoubtful reports whether an operation has to gather again, because a key has become doubtful since it asked the replicas. The next
// gather then compares that key, even if this node has not stored what it has learned.
func becameDoubtful(op *inflight.Op) bool {
	counts := doubtfulKeys(op)
	op.Req.Pages = append(op.Req.Pages, counts...)
	return counts != nil
}
