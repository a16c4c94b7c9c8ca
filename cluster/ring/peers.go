package ring

import (
	"fmt"
	"slices"
)

// The range and the default of Options.Peers. docs/placement.md gives the reasons for the default.
const (
	MinPeers     = 4
	DefaultPeers = 4
	MaxPeers     = 64
)

// Circle is the order in which nodes form copysets. It is kept from one ring to the next, so that a change stays local.
type Circle []NodeID

// Peers returns the other Owners of a node's partitions.
func (r *Ring) Peers(id NodeID) (peers []NodeID) {
	for p := range r.Partitions() {
		owners := r.Owners(Partition(p))
		if !slices.Contains(owners, id) {
			continue
		}
		for _, owner := range owners {
			if owner != id && !slices.Contains(peers, owner) {
				peers = append(peers, owner)
			}
		}
	}
	return peers
}

func checkPeers(peers int) error {
	if peers != 0 && (peers < MinPeers || peers > MaxPeers) {
		return fmt.Errorf("%w: %d peers, want %d..%d", ErrOptions, peers, MinPeers, MaxPeers)
	}
	return nil
}

// checkCircles checks a limit on peers, and that each of its circles has distinct nodes for which member is true.
func checkCircles(peers int, circles []Circle, member func(NodeID) bool) error {
	if err := checkPeers(peers); err != nil {
		return bad("%w", err)
	}
	if len(circles) > peers*MaxReplicas {
		return bad("%d circles for %d peers", len(circles), peers)
	}
	for k, circle := range circles {
		ids := slices.Sorted(slices.Values(circle))
		for i, id := range ids {
			if !member(id) || i > 0 && id == ids[i-1] {
				return bad("circle %d, node %016x", k, id)
			}
		}
	}
	return nil
}

func (s *staging) setPeers(peers int) error {
	if err := checkPeers(peers); err != nil {
		return fmt.Errorf("%w: %w", ErrChange, err)
	}
	s.peers = peers
	return nil
}
