package copyset

import "slices"

// assign returns the list of each partition, and uses up the partitions of the sets. Partitions that can keep more replicas choose
// first. The remaining partitions fill the sets in order, so neighbouring partitions tend to share their nodes.
func assign(p *Problem, sets []set) [][]Node {
	setsOf := make([][]*set, len(p.Members))
	for i, s := range sets {
		for _, node := range s.nodes {
			setsOf[node] = append(setsOf[node], &sets[i])
		}
	}
	lists := make([][]Node, len(p.Old.Lists))
	for kept := p.Replicas; kept > 0; kept-- {
		for partition, old := range p.Old.Lists {
			if lists[partition] == nil {
				lists[partition] = takeSimilar(setsOf, old, kept)
			}
		}
	}
	for partition := range lists {
		if lists[partition] != nil {
			continue
		}
		for sets[0].partitions == 0 {
			sets = sets[1:]
		}
		lists[partition] = sets[0].take()
	}
	return lists
}

// takeSimilar takes a partition from a set that keeps so many nodes of an old list. It returns nil if there is no such set.
func takeSimilar(setsOf [][]*set, old []Node, kept int) []Node {
	for _, node := range old {
		for _, s := range setsOf[node] {
			if s.partitions > 0 && common(s.nodes, old) >= kept {
				return s.take()
			}
		}
	}
	return nil
}

func (s *set) take() []Node {
	s.partitions--
	return s.nodes
}

func common(a, b []Node) (n int) {
	for _, node := range a {
		if slices.Contains(b, node) {
			n++
		}
	}
	return n
}
