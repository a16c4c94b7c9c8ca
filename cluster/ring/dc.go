package ring

import (
	"maps"
	"slices"
)

// perDC makes one layout for each datacenter, with its own N, racks and quotas. The quotas and lists of the whole are the sums.
// Datacenters without an N hold nothing.
func (l *layout) perDC(o Options, held func(NodeID) int) error {
	l.domains()
	l.quota = make([]int, len(l.members))
	for _, dc := range slices.Sorted(maps.Keys(o.PerDC)) {
		var here []Node
		for _, m := range l.members {
			if m.DC == dc {
				here = append(here, m)
			}
		}
		if len(here) == 0 {
			l.relaxed = append(l.relaxed, Relaxation{Reason: FewNodes, DC: dc, Wanted: o.PerDC[dc]})
			continue
		}
		in, err := newLayout(here, Options{Replicas: o.PerDC[dc], SlotsPerPartition: l.slots, Peers: o.Peers, spared: o.spared}, held)
		if err != nil {
			return err
		}
		l.byDC = append(l.byDC, in)
		l.n += in.n
		for i, k := range indexesIn(l.members, in.members) {
			l.quota[k] = in.quota[i]
		}
		for _, x := range in.relaxed {
			x.DC = dc
			l.relaxed = append(l.relaxed, x)
		}
	}
	if len(l.byDC) == 0 {
		return ErrNoMembers
	}
	l.rackLimit, l.dcLimit = l.n, l.n // the datacenters' own limits count
	return nil
}

// stack puts the datacenters' tables side by side.
func (t *table) stack() *table {
	place := 0
	for _, in := range t.byDC {
		to, part := indexesIn(t.members, in.members), in.wrap()
		t.circles = append(t.circles, part.circles...)
		for pos, i := range part.at {
			t.at[pos/in.n*t.n+place+pos%in.n] = to[i]
			t.count[to[i]]++
		}
		place += in.n
	}
	return t
}

// gather rebuilds each datacenter by itself and joins the lists.
func (m *mover) gather(old *Ring) {
	lists := make([][]uint16, m.parts)
	for _, in := range m.byDC {
		to, part := indexesIn(m.members, in.members), move(in, old)
		m.circles = append(m.circles, part.circles...)
		for pos, i := range part.at {
			lists[pos/in.n] = append(lists[pos/in.n], to[i])
		}
	}
	m.adopt(lists)
}
