package coord

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The elements of a collection decide whether its key exists, which type it has, and so whether its expiry still applies. But an operation
// names only some elements, and this node's copy of the other elements can be stale:
//
//	a b c  store a set with an expiry
//	  b c  remove all members
//	a   c  compare the key row and the new member of an SADD, and agree
//	a      still has the old members, and keeps their expiry for the new set
//
// So the replicas also need a proof of the type. An operation restarts with the next proof if the previous proof leaves the type open:
//
//  1. The sum of all elements, which is in the key row. A replica with another sum names a witness, which is any live element, and this
//     node looks that element up. So a write that is on its way costs no round trip.
//  2. A witness of this node, which the replicas compare and repair like a named element.
//  3. The digest of all elements.
//
// A node without live elements asks for those of the replicas, in place of the first two proofs.
//
// See "Existence and type" in docs/design/collections.md.

// needsProof reports whether the replicas must agree on the existence of a key, even if they agree on all rows that the operation names.
func needsProof(op *inflight.Op, k *object.KeyState) bool {
	removal := op.Req.Aside && k.Scope == object.ScopeType // expiry and eviction are right for an empty key too
	return !removal
}

// typeIsCompared reports whether the digest of a key covers all that decides its type. For a paged string, see eval.raiseForPages.
func typeIsCompared(k *object.KeyState) bool {
	return k.Scope == object.ScopeCount || k.Type() == object.TypeString && !k.Mixed()
}

// viewMayWitness reports whether an element that the operation reads can be a witness. In a write of several commands it cannot: the first
// command may remove that element, and the next command then depends on the other elements.
func viewMayWitness(op *inflight.Op) bool { return !op.Write || op.Reads.Ticks <= 1 }

func hasOwnWitness(op *inflight.Op, k *object.KeyState) bool {
	return viewMayWitness(op) && showsAny(k)
}

// mayBeCold reports whether reading an element may need a fetch from a storage tier, which the digest of all elements never does.
func mayBeCold(o *local.Options, k *object.KeyState) bool {
	return o.IsCold != nil && k.Row.Packed == nil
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

// provesBySum reports whether the question about a key has the sum of its elements.
func provesBySum(op *inflight.Op, k *object.KeyState) bool {
	return k.ShowsElements() && !k.Mixed() && needsProof(op, k) && !op.Req.ByWitness
}

// addSum completes the question about key i.
func (co *Coordinator) addSum(op *inflight.Op, i int, ask *wire.KeyRead) {
	k := &op.Req.Exec.View.Keys[i]
	if op.From == local.FromData && provesBySum(op, k) && !local.OfAllElements(*ask) {
		ask.Sum, ask.Witness = rows.SumOf(k), co.Store.Key(k, op.Slot, ask.Ref).LikelyWitness(viewMayWitness(op))
	}
}

// Dissents is the replica's side of a proof. It compares the sums of a Read with the loaded view, to which it may add witnesses.
func Dissents(en *local.Env, m *wire.Read) (all []wire.Dissent) {
	for i := range m.Keys {
		k, ask := &en.Local.View.Keys[i], &m.Keys[i]
		if ask.Sum == 0 || m.Hints || ask.Sum == rows.SumOf(k) {
			continue
		}
		empty := !k.ShowsElements() && !k.ExpiryPassed() // the asker may have a PERSIST
		all = append(all, wire.Dissent{Key: i, Empty: empty, Witness: bytes.Clone(witness(en, k, m.Slot, ask))})
	}
	return all
}

// witness returns the sub of a live element; nil if it finds none. It prefers the asker's choice, so that all replicas name the same element.
func witness(en *local.Env, k *object.KeyState, slot object.Slot, ask *wire.KeyRead) []byte {
	switch {
	case !k.ShowsElements() || k.Mixed():
		return nil
	case showsElement(k, ask.Witness):
		return ask.Witness
	case mayBeCold(en.Opts, k):
		return nil
	}
	key := en.Store.Key(k, slot, ask.Ref)
	sub, err := key.TryWitness(&en.Bufs, ask.Witness)
	if sub == nil && err == nil {
		sub, err = key.LoadWitness(&en.Bufs)
	}
	if err != nil {
		return nil // the next proof reports the error if it needs that row
	}
	return sub
}

// addProofs adds a proof for each key to the loaded view and the read set, where the replicas need that to agree on its type.
func (co *Coordinator) addProofs(op *inflight.Op) error {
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
		if provesBySum(op, k) || !op.Req.ByWitness && !k.Mixed() && (k.AllElements || hasOwnWitness(op, k)) {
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
func (co *Coordinator) loadProof(op *inflight.Op, i int) (object.ElementRef, error) {
	k := &op.Req.Exec.View.Keys[i]
	if !k.ShowsElements() && k.ExpireAt() == 0 { // an expiry needs the count
		return object.ElementRef{Key: i, Sub: rows.AnyElement()}, nil
	}
	key := co.Store.Key(k, op.Slot, op.Reads.Keys[i])
	if k.ShowsElements() && !k.Mixed() && !mayBeCold(co.Opts, k) {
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
// uses the next proof, even if this node has not stored what it has learned.
func (co *Coordinator) lacksProof(op *inflight.Op) (lacks bool) {
	if op.From != local.FromData {
		return false
	}
	r := op.Req
	for i := range r.Exec.View.Keys {
		switch bySum := op.Gather.Read.Keys[i].Sum != 0; {
		case rowsProve(op, i), bySum && co.sumProves(op, i):
		case bySum:
			lacks, r.ByWitness = true, true
		default:
			lacks, r.Pages = true, append(r.Pages, object.ElementRef{Key: i, Count: true})
		}
	}
	return lacks
}

// sumProves reports whether all replicas with another sum of key i confirm the type that the merged view shows.
func (co *Coordinator) sumProves(op *inflight.Op, i int) bool {
	k := &op.Req.Exec.View.Keys[i]
	d, differs := op.Gather.Dissents[i]
	switch {
	case k.Mixed():
		return false
	case !differs:
		return true
	case len(d.Witness) == 0:
		return d.Empty && !k.ShowsElements()
	case k.Count(d.Witness[0]) == 0: // the store may have changed since a read has loaded its view
		return false
	}
	if _, inView := k.FindElement(d.Witness); inView || mayBeCold(co.Opts, k) {
		return viewMayWitness(op) && showsElement(k, d.Witness)
	}
	key := co.Store.Key(k, op.Slot, op.Reads.Keys[i])
	if op.Gather.Rows != nil { // the witness joins the write-back, whose clear may cover the version that the replicas have
		sub, err := key.TryWitness(&co.Bufs, d.Witness)
		return sub != nil && err == nil
	}
	alive, err := key.HasWitness(&co.Bufs, d.Witness)
	return alive && err == nil
}

// rowsProve reports whether the digests and rows of the replicas settle the type of key i.
func rowsProve(op *inflight.Op, i int) bool {
	k, ask := &op.Req.Exec.View.Keys[i], &op.Gather.Read.Keys[i]
	switch {
	case local.OfAllElements(*ask), typeIsCompared(k):
		return true
	case !needsProof(op, k):
		return true
	case local.ScopeOf(ask) == object.ScopeType:
		if op.Gather.Rows != nil && op.Gather.Rows[i].Scope == object.ScopeType {
			return evidenceSuffices(op, i)
		}
		return ask.Sum == 0 // no replica has a live element
	case rows.AsksForAny(ask):
		return op.Gather.Rows == nil || (k.ExpireAt() == 0 || showsAny(k)) && evidenceSuffices(op, i)
	case k.Mixed():
		return false
	case k.AllElements: // a replica that differs has sent only what the question names
		return op.Gather.Rows == nil
	}
	return hasOwnWitness(op, k) || showsElement(k, op.Gather.Witness(i))
}

// evidenceSuffices is rowsProve for a key of which a replica has sent its first elements, if it has live ones.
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
	case k.Mixed(), !viewMayWitness(op):
		return false
	}
	return slices.ContainsFunc(told, func(e object.ElementState) bool { return showsElement(k, e.Sub) })
}
