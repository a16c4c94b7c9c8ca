package ring

import "slices"

// transition is the part of a document about partitions that move.
type transition struct {
	stage   Stage
	byDC    bool // majorities are wanted in each datacenter too
	lossy   bool // the plan accepts the loss of data
	since   []Epoch
	at      []int32         // by partition: the index into the fields below; -1: it does not move. nil: no partition moves
	index   [][]uint16      // the list that reads do not use, as indexes into the members
	lists   [][]NodeID      // the same as ids
	both    [][]NodeID      // first the list that reads use, then the nodes that are only on the other list
	copy    [][]NodeID      // at stage Copying: the nodes that must copy
	awaited map[NodeID]bool // the nodes that must load or copy any partition

	loaders map[Partition][]NodeID // nil unless the document is Loading; then at is nil
}

func (t *transition) moves(p Partition) int {
	if t == nil || t.at == nil {
		return -1
	}
	return int(t.at[p])
}

func (t *transition) other(p Partition) []uint16 {
	if k := t.moves(p); k >= 0 {
		return t.index[k]
	}
	return nil
}

// Stage returns how far the plan of this epoch is; Stable when there is none.
func (r *Ring) Stage() Stage {
	if r.change == nil {
		return Stable
	}
	return r.change.stage
}

// Since returns the epoch in which p's lists or its stage last changed: requests of an earlier epoch are refused. For a ring that
// was not made from a document it is the ring's epoch.
func (r *Ring) Since(p Partition) Epoch {
	if r.change == nil {
		return r.epoch
	}
	return r.change.since[p]
}

// Moving returns the list of p that reads do not use: the new one while Copying, the old one while Reading; nil when p does
// not move. It may hold the same nodes in another order. Shared: never change it.
func (r *Ring) Moving(p Partition) []NodeID {
	if k := r.change.moves(p); k >= 0 {
		return r.change.lists[k]
	}
	return nil
}

// Owners returns the nodes on either list of p, first those that reads use. Shared: never change it.
func (r *Ring) Owners(p Partition) []NodeID {
	if k := r.change.moves(p); k >= 0 {
		return r.change.both[k]
	}
	return r.PreferenceList(p)
}

// Owns reports whether id is on either list of p.
func (r *Ring) Owns(p Partition, id NodeID) bool { return slices.Contains(r.Owners(p), id) }

// Lossy reports whether the plan under way accepts the loss of data: it does not wait for lost old owners.
func (r *Ring) Lossy() bool { return r.change != nil && r.change.lossy }

// Copiers returns the new owners that must copy p from the old ones before reads may use the new list: Copying only.
// Shared: never change it.
func (r *Ring) Copiers(p Partition) []NodeID {
	if k := r.change.moves(p); k >= 0 && r.change.stage == Copying {
		return r.change.copy[k]
	}
	return nil
}

// Loading reports whether this is the epoch of stage Copying in which new owners load. No partition has a second list yet.
func (r *Ring) Loading() bool { return r.change != nil && r.change.loaders != nil }

// Loaders returns the nodes that load p in this epoch, and become its owners in the next. Shared: never change it.
func (r *Ring) Loaders(p Partition) []NodeID {
	if r.change == nil {
		return nil
	}
	return r.change.loaders[p]
}

// Awaits reports whether the plan cannot leave stage Copying without a node, because the node must copy some partition.
func (r *Ring) Awaits(id NodeID) bool { return r.change != nil && r.change.awaited[id] }

// Enough reports whether the nodes for which ok is true are a majority of p's preference list and, if N is set by datacenter, of
// its replicas in each datacenter. A new owner must copy from that many old owners.
func (r *Ring) Enough(p Partition, ok func(NodeID) bool) bool {
	return majority(r.PreferenceList(p), r.dcs(), ok)
}

// dcs returns a func that gives a node's datacenter if majorities are needed in each datacenter, otherwise nil.
func (r *Ring) dcs() func(NodeID) string {
	if r.change == nil || !r.change.byDC {
		return nil
	}
	return r.DC
}

// DC returns the datacenter of a member, "" for other nodes.
func (r *Ring) DC(id NodeID) string {
	if i, ok := find(r.members, id); ok {
		return r.members[i].DC
	}
	return ""
}

// majority reports whether ok is true for a majority of the list and, with dc, for a majority in each datacenter on it.
func majority(list []NodeID, dc func(NodeID) string, ok func(NodeID) bool) bool {
	yes := 0
	for _, id := range list {
		yes += b2i(ok(id))
	}
	if yes <= len(list)/2 {
		return false
	}
	if dc == nil {
		return true
	}
	for i, id := range list {
		at := dc(id)
		if slices.ContainsFunc(list[:i], func(x NodeID) bool { return dc(x) == at }) {
			continue
		}
		here, yes := 0, 0
		for _, x := range list[i:] {
			if dc(x) == at {
				here++
				yes += b2i(ok(x))
			}
		}
		if yes <= here/2 {
			return false
		}
	}
	return true
}

// copiers returns the owners of the new list that must copy.
//
// Every majority of the old list contains a node with each acknowledged write. The write is on a majority of the old list, or on
// half of an even list: if it was acknowledged under the list before that one, owners on both of those lists did not copy it.
//
//   - An owner that is new copies from a majority of the old owners, so it gets the write.
//   - An owner on both lists may lack the write, as at most len(old)/2 of the old owners do. If so many are on the new list that
//     they could be a majority of it, a read could miss the write. Then all new owners copy.
//   - In a plan that accepts loss, any of the remaining owners may lack it.
//
// If majorities go by datacenter, the same holds within each datacenter.
func copiers(old, next []NodeID, dc func(NodeID) string, lossy bool) []NodeID {
	fresh := make([]NodeID, 0, len(next))
	for _, id := range next {
		if !slices.Contains(old, id) {
			fresh = append(fresh, id)
		}
	}
	if stale(old, next, lossy) {
		return next
	}
	if dc == nil {
		return fresh
	}
	for _, id := range next {
		here := func(list []NodeID) (in []NodeID) {
			for _, x := range list {
				if dc(x) == dc(id) {
					in = append(in, x)
				}
			}
			return in
		}
		if stale(here(old), here(next), lossy) {
			return next
		}
	}
	return fresh
}

// stale reports whether owners on both lists that lack a write could be a majority of the new list.
func stale(old, next []NodeID, lossy bool) bool {
	stay := 0
	for _, id := range next {
		stay += b2i(slices.Contains(old, id))
	}
	lack := len(old) / 2
	if lossy {
		lack = len(old) - 1
	}
	return min(stay, lack) > len(next)/2
}
