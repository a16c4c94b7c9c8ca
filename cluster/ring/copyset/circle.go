package copyset

import (
	"math"
	"slices"
)

// The search opens a circle at so many random places, and for so many members that have left or are down.
const (
	randomCuts = 8
	formerCuts = 4
)

type pair [2]Node

// search chooses the circles one after the other.
type search struct {
	*Problem
	held   map[string]int // old partitions, by the key of their nodes
	counts []int          // old partitions, by member; nil: all members get their exact shares
	paired map[pair]bool  // peers in the circles that are chosen
}

// chooseCircles returns the orders of all circles, and their copysets.
func chooseCircles(p *Problem, held map[string]int, counts []int) (orders [][]Node, sets []set) {
	s := search{Problem: p, held: held, counts: counts, paired: map[pair]bool{}}
	for i := range p.Circles {
		var old []Node
		if i < len(p.Old.Circles) {
			old = p.Old.Circles[i]
		} else {
			old = sweep(p, s.missing(nil), p.shares(), nil).order
		}
		c := s.best(old)
		for _, peers := range c.pairs() {
			s.paired[peers] = true
		}
		orders, sets = append(orders, c.order), append(sets, c.sets...)
	}
	return orders, merge(sets)
}

// best returns the cheapest of several circles that resemble an old order.
func (s *search) best(old []Node) circle {
	joiners := s.missing(old)
	best, least := s.cheapest(s.exact(old, joiners))
	changes := max(len(joiners), len(old)+len(joiners)-len(s.Members), 1)
	usual := int64(changes) * int64(s.Replicas*Whole/len(s.Members))
	if s.counts == nil || least <= usual+usual/2 { // exact shares keep the room that later changes need
		return best
	}
	if near, cost := s.cheapest(s.nearby(old, joiners)); cost < least {
		return near
	}
	return best
}

func (s *search) cheapest(circles []circle) (best circle, least int64) {
	least = math.MaxInt64
	for _, c := range circles {
		if cost := s.cost(c); cost < least {
			best, least = c, cost
		}
	}
	return best, least
}

// exact returns circles in which each member has its exact share.
func (s *search) exact(old, joiners []Node) (circles []circle) {
	shares := s.shares()
	for _, cut := range s.cuts(old) {
		line := slices.Concat(old[cut:], old[:cut])
		orders := [][]Node{
			s.fillGaps(slices.Concat(line, joiners)),
			slices.Concat(line, joiners),
			// If only one rack grows, its nodes shift against the other racks. They shift half as far in both directions.
			slices.Insert(line, len(line)/2, joiners...),
		}
		for _, order := range slices.CompactFunc(orders, slices.Equal) {
			circles = append(circles, sweep(s.Problem, slices.DeleteFunc(order, s.former), shares, nil))
		}
	}
	return circles
}

// missing returns the members that an order lacks, shuffled.
func (s *search) missing(order []Node) (nodes []Node) {
	for node := range Node(len(s.Members)) {
		if !slices.Contains(order, node) {
			nodes = slices.Insert(nodes, s.Random(len(nodes)+1), node)
		}
	}
	return nodes
}

// cuts returns the places at which a sweep may begin. Some put a former or down member at the end, or in the middle.
func (s *search) cuts(order []Node) []int {
	cuts := []int{0}
	for i, node := range order {
		if (s.former(node) || s.down(node)) && len(cuts) < 2*formerCuts {
			cuts = append(cuts, (i+1)%len(order), (i+len(order)/2)%len(order))
		}
	}
	for range randomCuts {
		cuts = append(cuts, s.Random(len(order)))
	}
	slices.Sort(cuts)
	return slices.Compact(cuts)
}

// fillGaps swaps each former member with the last member of its kind. That member gets other data, but the nodes between the two
// keep their copysets.
func (s *search) fillGaps(order []Node) []Node {
	for gap := range order {
		for i := len(order) - 1; i > gap && s.former(order[gap]); i-- {
			if !s.former(order[i]) && s.Kinds[order[i]] == s.Kinds[order[gap]] {
				order[gap], order[i] = order[i], order[gap]
			}
		}
	}
	return order
}

// cost returns the size of the data that changes its copyset. It adds half an average copyset for each peer above the limit, and
// for each pair that an earlier circle has too. Data counts twice if its new copyset has a node that is down.
func (s *search) cost(c circle) int64 {
	moved, flaws := 0, 0
	for _, set := range c.sets {
		gain := max(0, set.size-s.held[key(set.nodes)]*s.partitionSize())
		if slices.ContainsFunc(set.nodes, s.down) {
			gain *= 2
		}
		moved += gain
	}
	peers := make([]int, len(s.Members))
	for _, p := range c.pairs() {
		peers[p[0]]++
		peers[p[1]]++
		if s.paired[p] {
			flaws++
		}
	}
	for _, n := range peers {
		flaws += max(0, n-PeersPerCircle(s.Replicas))
	}
	return int64(moved) + int64(flaws)*int64(Whole/s.Circles/len(s.Members)/2)
}

// PeersPerCircle returns how many peers one circle gives each of equal nodes.
func PeersPerCircle(replicas int) int { return 2 * (replicas - 1) }

// pairs returns each pair of peers once.
func (c circle) pairs() (pairs []pair) {
	later := make([][]Node, len(c.order))
	for _, s := range c.sets {
		for i, a := range s.nodes {
			for _, b := range s.nodes[i+1:] {
				if !slices.Contains(later[a], b) {
					later[a], pairs = append(later[a], b), append(pairs, pair{a, b})
				}
			}
		}
	}
	return pairs
}
