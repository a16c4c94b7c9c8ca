package copyset

import (
	"encoding/binary"
	"slices"
)

// Whole is the size of one replica of all data.
const Whole = 1 << 26

// Node is an index into Problem.Members. A greater number is a former member.
type Node = uint16

// Member says how much data a node must get.
type Member struct {
	Share       int  // of Whole
	Least, Most int  // partitions
	Down        bool // it should get no new partitions
}

// Level divides the members into failure domains, such as racks.
type Level struct {
	Domain []int // by member; below the number of members
	Limit  int   // nodes of one domain in one copyset
}

// Problem describes the wanted placement, and the placement before it.
//
// REQUIRES: the shares add up to Replicas * Whole. No member has more than Whole, and no domain more than Limit * Whole.
type Problem struct {
	Replicas int
	Members  []Member
	Levels   []Level // each domain lies within one domain of the next level
	Circles  int
	Kinds    []int           // by node, former members included; nodes of one kind have the same weight and domains
	Random   func(n int) int // returns a number below n
	Old      Placement       // its lists have no former members, and may be empty
}

// Placement gives each partition its nodes.
type Placement struct {
	Lists   [][]Node // by partition; they may share memory, and the order within a list has no meaning
	Circles [][]Node
}

// set is a copyset with its amount of data.
type set struct {
	nodes      []Node // ascending
	size       int    // of Whole
	partitions int
}

// Place returns lists that keep the limits of the levels. They may not be Balanced if nodes have only a few partitions each.
func (p *Problem) Place() Placement {
	if p.solved() {
		return p.Old
	}
	held := map[string]int{}
	for _, list := range p.Old.Lists {
		held[key(list)]++
	}
	place := func(counts []int) Placement {
		circles, sets := chooseCircles(p, held, counts)
		round(p, sets, held)
		return Placement{Lists: assign(p, sets), Circles: circles}
	}
	if p.Circles == 1 && len(p.Old.Circles) == 1 { // the lists do not say how much of a node belongs to each of several circles
		if nearby := place(p.count(p.Old.Lists)); p.Balanced(nearby.Lists) {
			return nearby
		}
	}
	return place(nil) // exact shares leave more room for rounding
}

// count returns how many of the lists have each member.
func (p *Problem) count(lists [][]Node) []int {
	count := make([]int, len(p.Members))
	for _, node := range slices.Concat(lists...) {
		count[node]++
	}
	return count
}

// Balanced reports whether each member has between Least and Most partitions.
func (p *Problem) Balanced(lists [][]Node) bool {
	count := p.count(lists)
	for i, m := range p.Members {
		if count[i] < m.Least || count[i] > m.Most {
			return false
		}
	}
	return true
}

// Spare changes the lists that give a new partition to a node that is down back to their old nodes, where those are still valid.
func (p *Problem) Spare(lists [][]Node) {
	for i, old := range p.Old.Lists {
		burdened := func(node Node) bool { return p.down(node) && !slices.Contains(old, node) }
		if slices.ContainsFunc(lists[i], burdened) && !p.invalid(old) {
			lists[i] = old
		}
	}
}

func (p *Problem) down(node Node) bool { return p.Members[node].Down }

// solved reports whether the old placement can stay.
func (p *Problem) solved() bool {
	outdated := func(circle []Node) bool {
		return len(circle) != len(p.Members) || slices.ContainsFunc(circle, p.former)
	}
	return len(p.Old.Circles) == p.Circles && !slices.ContainsFunc(p.Old.Circles, outdated) &&
		!slices.ContainsFunc(p.Old.Lists, p.invalid) && p.Balanced(p.Old.Lists)
}

func (p *Problem) former(node Node) bool { return int(node) >= len(p.Members) }

func (p *Problem) invalid(list []Node) bool {
	for i, node := range list {
		if !p.fits(list[:i], node) {
			return true
		}
	}
	return len(list) != p.Replicas
}

// fits reports whether a node may be added to a list.
func (p *Problem) fits(list []Node, node Node) bool {
	full := func(l Level) bool { return l.count(list, l.Domain[node]) >= l.Limit }
	return !slices.Contains(list, node) && !slices.ContainsFunc(p.Levels, full)
}

// partitionSize returns the size of one partition. The number of partitions is a power of two.
func (p *Problem) partitionSize() int { return Whole / len(p.Old.Lists) }

// count returns how many nodes of a list are in a domain.
func (l Level) count(list []Node, domain int) (n int) {
	for _, node := range list {
		if l.Domain[node] == domain {
			n++
		}
	}
	return n
}

// key names a set of nodes in a map.
func key(nodes []Node) string {
	nodes = slices.Clone(nodes)
	slices.Sort(nodes)
	b := make([]byte, 0, 2*len(nodes))
	for _, node := range nodes {
		b = binary.BigEndian.AppendUint16(b, node)
	}
	return string(b)
}

// merge joins the sets that have the same nodes.
func merge(sets []set) (merged []set) {
	index := make(map[string]int, len(sets))
	for _, s := range sets {
		k := key(s.nodes)
		if i, ok := index[k]; ok {
			merged[i].size += s.size
			continue
		}
		index[k], merged = len(merged), append(merged, s)
	}
	return merged
}
