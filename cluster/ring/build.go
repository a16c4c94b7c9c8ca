package ring

import "math/bits"

// hole marks an empty entry of a table that is being made.
const hole = ^uint16(0)

// Build places the first ring, epoch 1. The result depends on the set of members only, not on their order.
func Build(members []Node, o Options) (*Ring, error) {
	l, err := newLayout(members, o, nil)
	if err != nil {
		return nil, err
	}
	t := l.wrap()
	t.arrange(func(int) bool { return true })
	return t.ring(1), nil
}

func (t *table) ring(epoch Epoch) *Ring {
	r := newRing(epoch, t.slots, t.members, t.at)
	r.relaxed, r.circles = t.relaxed, t.circles
	return r
}

// newRing makes the ring of a table, which has equally many entries for each partition.
func newRing(epoch Epoch, slots int, members []Node, table []uint16) *Ring {
	r := &Ring{
		epoch: epoch, slots: slots, shift: uint(bits.TrailingZeros(uint(slots))), n: len(table) / (Slots / slots),
		members: members, table: table, lists: make([]NodeID, len(table)),
	}
	for at, i := range table {
		r.lists[at] = members[i].ID
	}
	return r
}

// table is a placement that is being made.
type table struct {
	*layout
	at      []uint16 // n entries a partition: members, or hole
	count   []int    // entries of a member
	circles []Circle // none, unless the limit on peers has shaped the table
}

func (t *table) recount() {
	clear(t.count)
	for _, i := range t.at {
		t.count[i]++
	}
}

// fits reports whether node may take entry pos, whichever node has it now.
func (t *table) fits(pos int, node uint16) bool {
	first := pos - pos%t.n
	rack, dc := t.rackOf[node], t.dcOf[node]
	inRack, inDC := 0, 0
	for q := first; q < first+t.n; q++ {
		other := t.at[q]
		if q == pos || other == hole {
			continue
		}
		if other == node {
			return false
		}
		inRack += b2i(t.rackOf[other] == rack)
		inDC += b2i(t.dcOf[other] == dc)
	}
	return inRack < t.rackLimit && inDC < t.dcLimit
}

// wrap makes a first table. Without a limit on peers, it lays the quotas around the partitions and mixes them.
func (l *layout) wrap() *table {
	t := &table{layout: l, at: make([]uint16, l.parts*l.n), count: make([]int, len(l.members))}
	if len(l.byDC) > 0 {
		return t.stack()
	}
	if l.wantedCircles() > 0 {
		t.at, t.circles = placeCopysets(l, &Ring{})
		t.recount()
		return t
	}
	v := 0
	for _, i := range l.order() {
		for range l.quota[i] {
			t.at[v%l.parts*l.n+v/l.parts] = uint16(i)
			v++
		}
		t.count[i] = l.quota[i]
	}
	rnd, block := random(1), l.block()
	for range 8 * len(t.at) / block {
		a, b := rnd.below(len(t.at)/block), rnd.below(len(t.at)/block)
		for j := range block {
			t.swap(a/t.n*t.n*block+a%t.n+j*t.n, b/t.n*t.n*block+b%t.n+j*t.n)
		}
	}
	return t
}

// block returns how many neighbouring partitions are mixed as one block, so that the partitions of a node come in runs. Blocks
// are small enough that each node leads two of them for every other node that could take over.
func (l *layout) block() int {
	block := 1
	for block < 16 && 4*block*len(l.members)*len(l.members) <= l.parts {
		block *= 2
	}
	return block
}

// swap exchanges two entries of different partitions if both fit.
func (t *table) swap(a, b int) bool {
	if a/t.n == b/t.n || t.at[a] == t.at[b] || !t.fits(a, t.at[b]) || !t.fits(b, t.at[a]) {
		return false
	}
	t.at[a], t.at[b] = t.at[b], t.at[a]
	return true
}

// random is splitmix64 (Steele, Lea and Flood 2014). It gives the same numbers in every version of Go, since nodes that compute a
// table must agree on it.
type random uint64

func (r *random) below(n int) int {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	hi, _ := bits.Mul64(z^z>>31, uint64(n))
	return int(hi)
}
