package advise

import (
	"cmp"
	"slices"
)

// step returns of which number the group's size should be a multiple. With as many racks as replicas, each rack holds all data.
// A single node then relieves only its own rack, and shifts data between all nodes of that rack.
func (g *group) step() int {
	if countDomains(g.nodes) != g.copies || slices.ContainsFunc(g.nodes, func(m *member) bool { return m.Rack == "" }) {
		return 1
	}
	return max(1, g.copies)
}

// roundDown returns the most new nodes, up to k, that complete a step.
func (g *group) roundDown(k int) int { return max(0, k-(len(g.nodes)+k)%g.step()) }

// roundUp returns the fewest new nodes, at least k, that complete a step.
func (g *group) roundUp(k int) int { return g.roundDown(k + g.step() - 1) }

// oneOfEachRack returns the best node to remove from each of the racks with the most nodes.
func oneOfEachRack(nodes []*member) (out []*member) {
	racks, most := map[domain][]*member{}, 0
	for _, m := range nodes {
		racks[m.domain] = append(racks[m.domain], m)
		most = max(most, len(racks[m.domain]))
	}
	for _, rack := range racks {
		if len(rack) == most {
			out = append(out, slices.MinFunc(rack, easierToRemove))
		}
	}
	slices.SortFunc(out, easierToRemove)
	return out
}

// easierToRemove puts the node with less data first, and then the node with the greater id.
func easierToRemove(a, b *member) int {
	return cmp.Or(cmp.Compare(a.stored(), b.stored()), cmp.Compare(b.ID, a.ID))
}

func without(nodes []*member, gone ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(nodes), func(m *member) bool { return slices.Contains(gone, m) })
}
