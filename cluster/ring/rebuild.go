package ring

import (
	"fmt"
	"slices"
)

// Rebuild places the ring that follows old, for other members or another N, and moves few vnodes. The result depends only on old
// and the set of members. The old ring is not changed.
func Rebuild(old *Ring, members []Node, o Options) (*Ring, error) {
	if o.SlotsPerPartition != 0 && o.SlotsPerPartition != old.slots {
		return nil, fmt.Errorf("%w: %d, not %d", ErrPartitions, old.slots, o.SlotsPerPartition)
	}
	o.SlotsPerPartition = old.slots
	l, err := newLayout(members, o, old.held())
	if err != nil {
		return nil, err
	}
	m := move(l, old)
	m.arrange(m.changed)
	return m.ring(old.epoch + 1), nil
}

// changed reports whether p's list has new nodes. Only then may its order change too.
func (m *mover) changed(p int) bool {
	was := m.replica[p*m.oldN : (p+1)*m.oldN]
	return m.n != m.oldN || slices.ContainsFunc(m.at[p*m.n:(p+1)*m.n], func(i uint16) bool { return !slices.Contains(was, i) })
}

// move fills a table for the layout. Nodes that stay keep their positions; otherwise the order within a list has no meaning.
func move(l *layout, old *Ring) *mover {
	m := newMover(l, old)
	switch {
	case len(l.byDC) > 0:
		m.gather(old)
		return m
	case l.wantedCircles() > 0:
		m.meetCircles(old)
	default:
		m.meetQuotas()
	}
	m.spare()
	return m
}

// meetCircles fills the table with copysets. Disk space goes before the limit on peers: if the copysets need a copy to a full member,
// the table only meets the quotas. A join then takes an equal part from all members, and copies almost nothing between them.
func (m *mover) meetCircles(old *Ring) {
	at, circles := placeCopysets(m.layout, old)
	m.circles = circles
	for pos, node := range at {
		if slices.Contains(m.spared.full, m.members[node].ID) && !m.wasOwner(pos, node) {
			m.meetQuotas()
			return
		}
	}
	m.adopt(slices.Collect(slices.Chunk(at, m.n)))
}

// meetQuotas fills the table with as few moves as possible, whatever peers the nodes get.
func (m *mover) meetQuotas() {
	m.keep()
	bound := m.bound()
	m.direct()
	m.paths()
	m.settle(bound)
}

// adopt fills the table from lists, and destroys them. Nodes that stay keep their positions if the list keeps its length.
func (m *mover) adopt(lists [][]uint16) {
	for p, list := range lists {
		was, places := m.replica[p*m.oldN:(p+1)*m.oldN], m.at[p*m.n:(p+1)*m.n]
		for k := range places {
			places[k] = hole
		}
		at := 0
		for k, node := range was {
			if i := slices.Index(list, node); i >= 0 && node != hole {
				list = slices.Delete(list, i, i+1)
				if m.n != m.oldN {
					k = at
				}
				places[k] = node
				at++
			}
		}
		for k := range places {
			if places[k] == hole {
				places[k], list = list[0], list[1:]
			}
		}
	}
	m.recount()
}

// lowerBound returns the least number of vnodes that any table for these members moves.
func lowerBound(old *Ring, members []Node, o Options) (int, error) {
	l, err := newLayout(members, o, old.held())
	if err != nil {
		return 0, err
	}
	parts := l.byDC
	if len(parts) == 0 {
		parts = []*layout{l}
	}
	sum := 0
	for _, l := range parts {
		m := newMover(l, old)
		m.keep()
		sum += m.bound()
	}
	return sum, nil
}

// held returns how many vnodes a node has.
func (r *Ring) held() func(NodeID) int {
	count := make([]int, len(r.members))
	for _, i := range r.table {
		count[i]++
	}
	return func(id NodeID) int {
		if i, ok := find(r.members, id); ok {
			return count[i]
		}
		return 0
	}
}

// mover turns the old table into one that satisfies the layout.
type mover struct {
	*table
	replica []uint16 // the old lists with the members of the new ring, oldN entries each; hole: the node has left
	oldN    int
	pos     [][]int32 // entries of a member, in no order that matters
	order   []int     // partitions in mixed order, so that a node's moves come from everywhere

	via   []int // of a search: the entry by which a member was reached; -1: not reached
	queue []int

	budget int // links that settle's searches may still examine
}

func newMover(l *layout, old *Ring) *mover {
	m := &mover{
		table:   &table{layout: l, at: make([]uint16, l.parts*l.n), count: make([]int, len(l.members))},
		replica: make([]uint16, len(old.table)), oldN: old.n,
		pos: make([][]int32, len(l.members)), via: make([]int, len(l.members)), order: all(l.parts),
	}
	became := indexesIn(l.members, old.members)
	for at, i := range old.table {
		m.replica[at] = became[i]
	}
	rnd, block := random(old.epoch), l.block()
	for i := l.parts/block - 1; i > 0; i-- {
		j := rnd.below(i + 1)
		for k := range block {
			a, b := i*block+k, j*block+k
			m.order[a], m.order[b] = m.order[b], m.order[a]
		}
	}
	return m
}

// wasOwner reports whether node held the partition of entry pos in the old table.
func (m *mover) wasOwner(pos int, node uint16) bool {
	p := pos / m.n
	return slices.Contains(m.replica[p*m.oldN:(p+1)*m.oldN], node)
}

// held returns how many vnodes each member has in the old table.
func (m *mover) held() []int {
	held := make([]int, len(m.members))
	for _, i := range m.replica {
		if i != hole {
			held[i]++
		}
	}
	return held
}

// bound returns the least number of vnodes that any table with these quotas and limits moves. It is the greater of two numbers: the
// vnodes that nodes lack to their quotas; and the entries that no old owner may fill, plus those that racks must take over from others.
// REQUIRES: the table is as keep has left it.
func (m *mover) bound() int {
	lack := 0
	for i, held := range m.held() {
		lack += max(0, m.quota[i]-held)
	}
	return max(lack, m.holes()+m.displaced())
}

// keep fills the table with the old owners that may stay. They keep their positions if the list does not grow. If a list has too
// many nodes, those furthest above quota go. If only a rack has too many, the later ones go.
func (m *mover) keep() {
	for pos := range m.at {
		m.at[pos] = hole
	}
	held := m.held()
	var stay []uint16
	for _, p := range m.order {
		first := p * m.n
		stay = append(stay[:0], m.replica[p*m.oldN:(p+1)*m.oldN]...)
		if len(stay) > m.n {
			stay = m.thin(first, stay, held)
		}
		for k, node := range stay {
			if node != hole && m.fits(first+k, node) {
				m.put(first+k, node)
			}
		}
	}
}

// thin shortens a list to N nodes, or to fewer if the racks do not allow as many. The nodes that are least above quota stay, in
// their order.
func (m *mover) thin(first int, stay []uint16, held []int) []uint16 {
	stay = slices.DeleteFunc(stay, func(node uint16) bool { return node == hole })
	rank := slices.Clone(stay)
	slices.SortStableFunc(rank, func(a, b uint16) int { return held[a] - m.quota[a] - held[b] + m.quota[b] })
	places := m.at[first : first+m.n]
	n := 0
	for _, node := range rank {
		if n < m.n && m.fits(first+n, node) {
			places[n] = node
			n++
		} else {
			held[node]--
		}
	}
	stay = slices.DeleteFunc(stay, func(node uint16) bool { return !slices.Contains(places, node) })
	for k := range places {
		places[k] = hole
	}
	return stay
}

// displaced returns how many old owners must leave lists in addition to the nodes that have left the ring. Some racks lack vnodes
// that they cannot get by filling holes, since the lists with holes have nodes of these racks already. Each such vnode displaces
// an old owner. The result is 0, which is always a valid bound, unless every old owner that is still a member was kept.
func (m *mover) displaced() (sum int) {
	lack := make([]int, len(m.racks))
	for r := range m.racks {
		lack[r] = m.racks[r].quota
	}
	kept, had := 0, 0
	for _, node := range m.replica {
		had += b2i(node != hole)
	}
	inRack := make([]int, len(m.racks))
	for p := range m.parts {
		list := m.at[p*m.n : (p+1)*m.n]
		clear(inRack)
		holes := 0
		for _, node := range list {
			if node == hole {
				holes++
				continue
			}
			kept++
			inRack[m.rackOf[node]]++
			lack[m.rackOf[node]]--
		}
		if holes > 0 {
			for r := range inRack {
				lack[r] -= min(holes, m.rackLimit-inRack[r])
			}
		}
	}
	if kept < had {
		return 0
	}
	for _, n := range lack {
		sum += max(0, n)
	}
	return sum
}

func (m *mover) holes() (n int) {
	for _, i := range m.at {
		n += b2i(i == hole)
	}
	return n
}

func (m *mover) moves() (n int) {
	for pos, i := range m.at {
		n += b2i(!m.wasOwner(pos, i))
	}
	return n
}

// put gives entry pos to node, or empties it.
func (m *mover) put(pos int, node uint16) {
	if was := m.at[pos]; was != hole {
		m.count[was]--
		s := m.pos[was]
		k := slices.Index(s, int32(pos))
		s[k] = s[len(s)-1]
		m.pos[was] = s[:len(s)-1]
	}
	m.at[pos] = node
	if node != hole {
		m.count[node]++
		m.pos[node] = append(m.pos[node], int32(pos))
	}
}

// excess returns how far the node of an entry is above its quota. A hole counts as more than any node.
func (m *mover) excess(pos int) int {
	if m.at[pos] == hole {
		return len(m.at)
	}
	return m.count[m.at[pos]] - m.quota[m.at[pos]]
}

// direct gives holes, and then the vnodes of nodes above quota, to the node that fits and lacks most.
func (m *mover) direct() {
	m.pass(func(pos int) bool { return m.at[pos] == hole })
	m.pass(func(pos int) bool { return m.excess(pos) > 0 })
}

func (m *mover) pass(goes func(pos int) bool) {
	for _, p := range m.order {
		tried := 0 // one bit for each entry of the list
		for range m.n {
			from := -1
			for k := range m.n {
				pos := p*m.n + k
				if tried>>k&1 == 0 && goes(pos) && (from < 0 || m.excess(pos) > m.excess(from)) {
					from = pos
				}
			}
			if from < 0 {
				break
			}
			tried |= 1 << (from % m.n)
			if to := m.neediest(from); to != hole {
				m.put(from, to)
			}
		}
	}
}

// neediest returns the node that lacks most among those that fit at pos, preferring an old owner of the partition; hole if there
// is none.
func (m *mover) neediest(pos int) uint16 {
	best, most := hole, 0
	for i, q := range m.quota {
		lack := q - m.count[i]
		if lack <= 0 {
			continue
		}
		if m.wasOwner(pos, uint16(i)) {
			lack += len(m.at)
		}
		if lack > most && m.fits(pos, uint16(i)) {
			best, most = uint16(i), lack
		}
	}
	return best
}
