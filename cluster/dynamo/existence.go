package dynamo

import (
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// The elements of a collection decide whether its key exists, which type it has, and so whether its expiry still applies. But an operation
// names only some elements, and this node's copy of the other elements can be stale:
//
//	a b c  store a set with an expiry
//	  b c  remove all members
//	a   c  compare the key row and the new member of an SADD, and agree
//	a      still has the old members, and keeps their expiry for the new set
//
// So the replicas also compare a witness, which is any live element. A node without live elements asks for those of the replicas.
// If neither settles the type, the replicas compare the digest of all elements.
//
// See "Existence and type" in docs/design/collections.md.

// needsProof reports whether the replicas must agree on the existence of a key, even if they agree on all rows that the operation names.
func needsProof(op *inflight.Op, k *object.KeyState) bool {
	r := op.Req
	removal := r.Aside && k.Scope == object.ScopeType // expiry and eviction are right for an empty key too
	return (op.Write || r.Linear()) && !removal
}

// typeIsCompared reports whether the digest of a key covers all that decides its type. For a paged string, see raiseForPages.
func typeIsCompared(k *object.KeyState) bool {
	return k.Scope == object.ScopeCount || k.Type() == object.TypeString && !k.Mixed()
}

// hasOwnWitness reports whether an element that the operation reads is a witness. With several commands it is not: the first command
// may remove that element, and the next command then depends on the other elements.
func hasOwnWitness(op *inflight.Op, k *object.KeyState) bool {
	return op.Reads.Ticks <= 1 && showsAny(k)
}

func showsAny(k *object.KeyState) bool {
	for i := range k.Elements {
		if k.Shows(&k.Elements[i].Row) {
			return true
		}
	}
	return false
}

func showsElement(k *object.KeyState, sub []byte) bool {
	i, found := k.FindElement(sub)
	return found && k.Shows(&k.Elements[i].Row)
}

// addProofs adds a proof for each key to the loaded view and the read set, where the replicas need that to agree on its type.
func (co *coordinator) addProofs(op *inflight.Op) error {
	if op.From != local.FromData {
		return nil
	}
	keys, named := op.Req.Exec.View.Keys, len(op.Reads.Elements)
	op.Reads.Elements = slices.Clip(op.Reads.Elements) // the array belongs to the operation
	for i := range keys {
		k := &keys[i]
		if !needsProof(op, k) || k.Scope == object.ScopeType && !k.ShowsElements() || typeIsCompared(k) {
			continue
		}
		if !k.Mixed() && (k.AllElements || hasOwnWitness(op, k)) {
			continue
		}
		proof, err := co.loadProof(op, i)
		if err != nil {
			return err
		}
		op.Reads.Elements = append(op.Reads.Elements, proof)
	}
	op.Gather.Proofs = op.Reads.Elements[named:]
	return nil
}

// loadProof returns the cheapest reference that can settle the type of a key, and loads it.
func (co *coordinator) loadProof(op *inflight.Op, i int) (object.ElementRef, error) {
	k := &op.Req.Exec.View.Keys[i]
	if !k.ShowsElements() && k.ExpireAt() == 0 { // an expiry needs the count, which release 0.5 compares too
		return object.ElementRef{Key: i, Sub: rows.AnyElement()}, nil
	}
	key := co.Store.Key(k, op.Slot, op.Reads.Keys[i])
	mayBeCold := co.Opts.IsCold != nil && k.Row.Packed == nil // the count needs no fetch from a storage tier
	if k.ShowsElements() && !k.Mixed() && !mayBeCold {
		sub, err := key.LoadWitness(&op.Req.Steps)
		if sub != nil || err != nil {
			k.Scope = object.ScopeElements
			return object.ElementRef{Key: i, Sub: sub}, err
		}
	}
	k.Scope = object.ScopeCount
	return object.ElementRef{Key: i, Count: true}, key.Count()
}

// lacksProof reports whether an operation has to gather again, because the merged view leaves the type of a key open. The next gather then
// compares all elements of that key, even if this node has not stored what it has learned.
func lacksProof(op *inflight.Op) (lacks bool) {
	if op.From != local.FromData {
		return false
	}
	r := op.Req
	for i := range r.Exec.View.Keys {
		if !isProven(op, i) {
			lacks, r.Pages = true, append(r.Pages, object.ElementRef{Key: i, Count: true})
		}
	}
	return lacks
}

func isProven(op *inflight.Op, i int) bool {
	k, ask := &op.Req.Exec.View.Keys[i], &op.Gather.Read.Keys[i]
	switch {
	case ofAllElements(*ask), typeIsCompared(k):
		return true
	case scopeOf(ask) == object.ScopeType:
		return op.Req.Aside || op.Gather.Rows == nil || op.Gather.Rows[i].Scope != object.ScopeType || evidenceSuffices(op, i)
	case !needsProof(op, k):
		return true
	case rows.AsksForAny(ask):
		return op.Gather.Rows == nil || (k.ExpireAt() == 0 || showsAny(k)) && evidenceSuffices(op, i)
	case k.Mixed():
		return false
	case k.AllElements: // a replica that differs has sent only what the question names
		return op.Gather.Rows == nil
	}
	return hasOwnWitness(op, k) || showsElement(k, op.Gather.Witness(i))
}

// evidenceSuffices is isProven for a key of which a replica has sent its first elements, if it has live ones.
func evidenceSuffices(op *inflight.Op, i int) bool {
	g, k := &op.Gather, &op.Req.Exec.View.Keys[i]
	if !k.Row.HasElements {
		return true
	}
	told := g.Rows[i].Elements
	switch {
	case bits.OnesCount64(uint64(g.Answered)) > 2: // a third replica has not compared the elements that the second has sent
		return false
	case len(told) < rows.Evidence: // these are all its elements
		return true
	case k.Mixed(), op.Write && op.Reads.Ticks > 1: // see hasOwnWitness
		return false
	}
	return slices.ContainsFunc(told, func(e object.ElementState) bool { return showsElement(k, e.Sub) })
}
