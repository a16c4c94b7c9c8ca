package copyset

import "cmp"

// round sets the partitions of each set. It rounds all sizes down, and hands out the remaining partitions one by one.
func round(p *Problem, sets []set, held map[string]int) {
	count, had, left := make([]int, len(p.Members)), make([]int, len(sets)), len(p.Old.Lists)
	give := func(s *set, partitions int) {
		s.partitions, left = s.partitions+partitions, left-partitions
		for _, node := range s.nodes {
			count[node] += partitions
		}
	}
	for i := range sets {
		had[i] = held[key(sets[i].nodes)]
		give(&sets[i], sets[i].size/p.partitionSize())
	}
	for left > 0 {
		var best *set
		var strongest claim
		for i := range sets {
			if c := claimOf(p, &sets[i], had[i], count); best == nil || c.beats(strongest) {
				best, strongest = &sets[i], c
			}
		}
		give(best, 1)
	}
}

// claim has the reasons for and against one more partition in a set. The weightiest reason comes first.
type claim struct {
	full    int // nodes that may take no more
	starved int // nodes that must get more
	surplus int // partitions above the set's size, rounded down
	kept    int // 1 if the partition need not move
	lack    int // the size that the nodes lack to their shares
}

func claimOf(p *Problem, s *set, had int, count []int) claim {
	size := p.partitionSize()
	c := claim{surplus: s.partitions - s.size/size}
	if had > s.partitions {
		c.kept = 1
	}
	for _, node := range s.nodes {
		m := p.Members[node]
		c.lack += m.Share - count[node]*size
		switch {
		case count[node] >= m.Most:
			c.full++
		case count[node] < m.Least:
			c.starved++
		}
	}
	return c
}

func (c claim) beats(d claim) bool {
	return cmp.Or(d.full-c.full, c.starved-d.starved, d.surplus-c.surplus, c.kept-d.kept, cmp.Compare(c.lack, d.lack)) > 0
}
