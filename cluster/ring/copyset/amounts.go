package copyset

import (
	"cmp"
	"slices"
)

// Exact shares change a little at every node when one node joins, and the shifts add up around the circle. So a search also tries circles in
// which most nodes keep the amount of data that they have. Only the nodes near a change make up for it, within their Least and Most.

// nearbyPlaces is how many places are tried for a change.
const nearbyPlaces = 12

// shares returns the exact amount of each member.
func (p *Problem) shares() []int {
	amounts := make([]int, len(p.Members))
	for node, m := range p.Members {
		amounts[node] = m.Share
	}
	return amounts
}

// nearby returns circles that change an old order only near the members that join or leave.
func (s *search) nearby(old, joiners []Node) (circles []circle) {
	try := func(order []Node, counts []int) {
		amounts := s.localAmounts(order, joiners, counts)
		circles = append(circles, sweep(s.Problem, slices.DeleteFunc(order, s.former), amounts, s.overlap))
	}
	if len(joiners) > 0 {
		spare := func(node Node) int { return s.counts[node] - s.Members[node].Least }
		for _, place := range s.places(old, joiners[0], spare) {
			try(slices.Insert(slices.Clone(old), place, joiners...), s.counts)
		}
		return circles
	}
	try(slices.Clone(old), s.counts)
	gap := slices.IndexFunc(old, s.former)
	if gap < 0 {
		return circles
	}
	// A member may fill the gap, if its own neighbours have more room than those of the gap.
	room := func(node Node) int { return s.Members[node].Most - s.counts[node] }
	for _, place := range s.places(old, old[gap], room) {
		order, counts := slices.Clone(old), slices.Clone(s.counts)
		order[gap], order[place] = order[place], order[gap]
		counts[order[gap]] = s.formerCount(old)
		try(order, counts)
	}
	return circles
}

// formerCount returns how many partitions a former member of an order had, on average.
func (s *search) formerCount(order []Node) int {
	missing := s.Replicas*len(s.Old.Lists) - len(slices.Concat(s.Old.Lists...))
	return missing / (len(order) - len(slices.DeleteFunc(slices.Clone(order), s.former)))
}

// places returns some places of the members that are of one kind with a node. Half of them are those around which these members have
// the most room, and the others are random.
func (s *search) places(order []Node, like Node, room func(Node) int) (places []int) {
	for place, node := range order {
		if place >= s.Replicas && !s.former(node) && s.Kinds[node] == s.Kinds[like] { // the first nodes fix where the tracks begin
			places = append(places, place)
		}
	}
	around := make([]int, len(order))
	for _, place := range places {
		for _, other := range places {
			far := distance(place, other)
			around[place] += room(order[other]) * len(order) * len(order) / (len(order) + far*far)
		}
	}
	slices.SortStableFunc(places, func(a, b int) int { return cmp.Compare(around[b], around[a]) })
	for i := nearbyPlaces / 2; i < min(nearbyPlaces, len(places)); i++ {
		places[i] = places[i+s.Random(len(places)-i)]
	}
	return places[:min(nearbyPlaces, len(places))]
}

func distance(a, b int) int { return max(a-b, b-a) }

func (p *Problem) rackOf(node Node) int { return p.Levels[0].Domain[node] }

// overlap returns how much data two nodes have in common, for a sweep that keeps the tracks where they are.
func (s *search) overlap(a, b Node) (size int) {
	for _, list := range s.Old.Lists {
		if slices.Contains(list, a) && slices.Contains(list, b) {
			size += s.partitionSize()
		}
	}
	return size
}

// localAmounts returns the amount of each member of an order, close to its count of partitions.
// Each rack gets its exact share, so the limits of the levels hold.
func (s *search) localAmounts(order, joiners []Node, counts []int) []int {
	size := s.partitionSize()
	amounts := make([]int, len(s.Members))
	for node, m := range s.Members {
		amounts[node] = min(max(counts[node], m.Least), m.Most) * size
	}
	// spread adds to the amounts of the members of a rack, beginning with those that are nearest to some places. It returns what is left.
	spread := func(rack, more int, places ...int) int {
		for _, node := range s.nearest(order, rack, places) {
			m := s.Members[node]
			amount := min(max(amounts[node]+more, m.Least*size), m.Most*size, Whole)
			more -= amount - amounts[node]
			amounts[node] = amount
		}
		return more
	}
	var changes []int
	clamped := slices.Clone(amounts)
	for place, node := range order {
		if s.former(node) || slices.Contains(joiners, node) {
			changes = append(changes, place)
		} else if over := counts[node]*size - clamped[node]; over != 0 {
			spread(s.rackOf(node), over, place)
		}
	}
	lacking := make([]int, len(s.Members)) // by rack
	for node, m := range s.Members {
		lacking[s.rackOf(Node(node))] += m.Share - amounts[node]
	}
	for rack, lacks := range lacking {
		if lacks != 0 && spread(rack, lacks, changes...) != 0 {
			return s.shares()
		}
	}
	return amounts
}

// nearest returns the members of a rack, beginning with those that are nearest to some places of an order.
func (s *search) nearest(order []Node, rack int, places []int) (members []Node) {
	far := make([]int, len(s.Members))
	for i, node := range order {
		if s.former(node) || s.rackOf(node) != rack {
			continue
		}
		members, far[node] = append(members, node), len(order)
		for _, place := range places {
			far[node] = min(far[node], distance(i, place))
		}
	}
	slices.SortStableFunc(members, func(a, b Node) int { return cmp.Compare(far[a], far[b]) })
	return members
}
