package gossip

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// vote is the list of members that one node cannot talk to, of those that memberlist has up.
type vote struct {
	by      object.NodeID
	unheard []object.NodeID
}

// unheardBy returns the members that a majority of the others cannot talk to; one vote never suffices. A node that lists more
// than half of the others is itself broken, and its list is not counted.
//
// This makes nodes agree on liveness when links are broken. Suppose one node of five hears x and three do not. Without the vote
// the one would go on taking x for the primary of its partitions, and writes that it forwards to x would wait for acks in vain.
func unheardBy(votes []vote) map[object.NodeID]bool {
	count := map[object.NodeID]int{}
	for _, v := range votes {
		if 2*len(v.unheard) > len(votes)-1 {
			continue
		}
		for _, id := range v.unheard {
			if id != v.by {
				count[id]++
			}
		}
	}
	found := map[object.NodeID]bool{}
	for id, n := range count {
		voters := len(votes)
		if slices.ContainsFunc(votes, func(v vote) bool { return v.by == id }) {
			voters-- // no node votes about itself
		}
		if n >= 2 && 2*n > voters {
			found[id] = true
		}
	}
	return found
}

// complaints is this node's own vote. It is bounded: if there are more members, its neighbours and then the lowest ids.
func (t *table) complaints() []object.NodeID {
	var near, far []object.NodeID
	for id, e := range t.entries {
		switch {
		case !t.votes(e), e.link != linkDown && (e.misses < maxMisses || e.link == linkUp):
		case t.near(id):
			near = append(near, id)
		default:
			far = append(far, id)
		}
	}
	slices.Sort(near)
	slices.Sort(far)
	ids := slices.Concat(near, far)
	ids = ids[:min(len(ids), maxUnheard)]
	slices.Sort(ids) // as the meta bytes require
	return ids
}

// votes reports whether a member takes part in votes. Foreign nodes have no vote here.
func (t *table) votes(e *entry) bool { return e.swim && !e.told.leaving && !t.foreign(e) }

// near reports whether a node is this node or a neighbour: a member of the same datacenter.
func (t *table) near(id object.NodeID) bool {
	e := t.entries[id]
	return id == t.self || e != nil && e.told.DC == t.dc
}

// count returns the results of the votes. Only the votes of this datacenter can make a neighbour unheard. A neighbour that loses the vote
// of the whole cluster is only cut off, since the local levels can still use it.
func (t *table) count() (unheard, cutOff map[object.NodeID]bool) {
	all := append(make([]vote, 0, len(t.entries)+1), vote{t.self, t.complaints()})
	for id, e := range t.entries {
		if t.votes(e) {
			all = append(all, vote{id, e.told.unheard})
		}
	}
	far := func(id object.NodeID) bool { return !t.near(id) }
	local := make([]vote, 0, len(all))
	for _, v := range all {
		if t.near(v.by) {
			local = append(local, vote{v.by, slices.DeleteFunc(slices.Clone(v.unheard), far)})
		}
	}
	unheard, cutOff = unheardBy(local), unheardBy(all)
	for id := range cutOff {
		if unheard[id] || far(id) {
			unheard[id] = true
			delete(cutOff, id)
		}
	}
	return unheard, cutOff
}
