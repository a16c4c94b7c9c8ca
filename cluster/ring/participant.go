package ring

import (
	"fmt"
	"slices"
)

// FallbackRule says which nodes may stand in for the owners of a partition, and keep its hints.
type FallbackRule string

const (
	// AllFallbacks admits every node that owns some partition. It is the default.
	AllFallbacks FallbackRule = "all"
	// NearestFallbacks admits the first N of those nodes.
	NearestFallbacks FallbackRule = "nearest"
)

// FallbackRule returns the rule of this epoch.
func (r *Ring) FallbackRule() FallbackRule {
	if r.nearest {
		return NearestFallbacks
	}
	return AllFallbacks
}

// Participants returns the nodes that may take rows or hints of p: its owners, then its fallbacks.
//
// Invariant: under NearestFallbacks they are the same nodes in all epochs from Since(p) on.
func (r *Ring) Participants(p Partition) []NodeID {
	ids := slices.Clone(r.Owners(p))
	it := r.Fallbacks(p)
	for id, ok := it.Next(); ok; id, ok = it.Next() {
		ids = append(ids, id)
	}
	return ids
}

// Excludes reports whether the fallback rule forbids a node to take hints of p.
func (r *Ring) Excludes(p Partition, id NodeID) bool {
	return r.nearest && !slices.Contains(r.Participants(p), id)
}

func (s *staging) setFallbacks(rule FallbackRule) error {
	if rule != AllFallbacks && rule != NearestFallbacks {
		return fmt.Errorf("%w: fallbacks %.20q: choose %s or %s", ErrChange, rule, AllFallbacks, NearestFallbacks)
	}
	s.nearest = rule == NearestFallbacks
	return nil
}

// regrouped returns the partitions that get other participants when reads switch to the pending lists. They need not move, since their
// fallbacks are the owners of the following partitions.
func (d *Document) regrouped() (changed []Partition) {
	if !d.Nearest {
		return nil
	}
	lists := slices.Clone(d.Lists)
	for k, p := range d.Moving {
		lists[p] = d.Pending[k]
	}
	before, after := nearestNodes(d.Lists), nearestNodes(lists)
	for p := range lists {
		if !slices.Equal(before[p], after[p]) {
			changed = append(changed, Partition(p))
		}
	}
	return changed
}

// nearestNodes returns, sorted, the first 2N nodes from each list on. It goes backwards, since a walk from each list could take quadratic time.
// The first lap finds the nodes that follow the last list.
func nearestNodes(lists [][]uint16) [][]uint16 {
	nearest := make([][]uint16, len(lists))
	var following []uint16
	for range 2 {
		for p, list := range slices.Backward(lists) {
			following = slices.DeleteFunc(following, func(node uint16) bool { return slices.Contains(list, node) })
			following = slices.Concat(list, following[:min(len(following), len(list))])
			nearest[p] = slices.Sorted(slices.Values(following))
		}
	}
	return nearest
}
