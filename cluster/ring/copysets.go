package ring

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring/copyset"
)

// Copysets of whole partitions cannot meet every quota. A node may be so many percent above or below its share, before rounding.
const (
	aboveSharePercent = 5
	belowSharePercent = 10
)

// CircleCount returns on how many circles so many nodes stand, with the Replicas and Peers of o. It returns 0 without a limit on peers,
// or if even one circle would make all nodes peers.
func CircleCount(nodes int, o Options) int {
	each := copyset.PeersPerCircle(o.Replicas)
	if o.Peers == 0 || each <= 0 || nodes-1 <= each {
		return 0
	}
	return max(1, o.Peers/each)
}

func (l *layout) wantedCircles() int {
	return CircleCount(len(l.members), Options{Replicas: l.n, Peers: l.peers})
}

// placeCopysets returns the entries of a table in which nodes have few peers, and its circles. old may be the zero Ring.
func placeCopysets(l *layout, old *Ring) (at []uint16, circles []Circle) {
	rnd := random(old.epoch)
	p := &copyset.Problem{
		Replicas: l.n, Members: l.shares(), Circles: l.wantedCircles(), Random: rnd.below,
		Levels: []copyset.Level{{Domain: l.rackOf, Limit: l.rackLimit}, {Domain: l.dcOf, Limit: l.dcLimit}},
	}
	p.Old, p.Kinds = oldCopysets(l, old)
	placed := p.Place()
	for _, order := range placed.Circles {
		circle := make(Circle, len(order))
		for k, i := range order {
			circle[k] = l.members[i].ID
		}
		circles = append(circles, circle)
	}
	if !p.Balanced(placed.Lists) { // weights go before the limit on peers
		m := newMover(l, newRing(old.epoch, l.slots, l.members, slices.Concat(placed.Lists...)))
		m.meetQuotas()
		placed.Lists = slices.Collect(slices.Chunk(m.at, l.n))
	}
	p.Spare(placed.Lists)
	return slices.Concat(placed.Lists...), circles
}

// shares returns the quotas as they would be with very many partitions, and how far a table may differ from them.
func (l *layout) shares() []copyset.Member {
	fine := &layout{members: l.members, parts: copyset.Whole, n: l.n}
	fine.domains()
	fine.limits()
	fine.quotas(nil)
	members, size := make([]copyset.Member, len(l.members)), copyset.Whole/l.parts
	for i, share := range fine.quota {
		least, most := (share-share/100*belowSharePercent)/size, ceil(share+share/100*aboveSharePercent, size)
		most = min(most, ceil(share, size)*11/10) // with few partitions, rounding up would add more than a tenth
		members[i] = copyset.Member{Share: share, Least: min(least, l.quota[i]), Most: max(most, l.quota[i])}
		members[i].Down = slices.Contains(l.spared.dead, l.members[i].ID)
	}
	return members
}

// oldCopysets returns the old ring in the terms of package copyset. It leaves out the circles of other datacenters.
func oldCopysets(l *layout, old *Ring) (was copyset.Placement, kinds []int) {
	nodes, became := slices.Clone(l.members), indexesIn(l.members, old.members)
	for i, m := range old.members {
		if became[i] == hole {
			became[i], nodes = uint16(len(nodes)), append(nodes, m)
		}
	}
	for _, a := range nodes {
		kinds = append(kinds, slices.IndexFunc(nodes, func(b Node) bool { return a.Weight == b.Weight && a.Rack == b.Rack && a.DC == b.DC }))
	}
	stays := func(node uint16) bool { return int(node) < len(l.members) }
	was.Lists = make([][]uint16, l.parts)
	for pos, i := range old.table {
		if stays(became[i]) {
			was.Lists[pos/old.n] = append(was.Lists[pos/old.n], became[i])
		}
	}
	for _, circle := range old.circles {
		order := make([]uint16, len(circle))
		for k, id := range circle {
			i, _ := find(old.members, id)
			order[k] = became[i]
		}
		if slices.ContainsFunc(order, stays) {
			was.Circles = append(was.Circles, order)
		}
	}
	return was, kinds
}

// The range and the default of Options.Peers. docs/design/membership.md gives the reasons for the default.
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
