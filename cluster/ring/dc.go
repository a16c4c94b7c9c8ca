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
		in, err := newLayout(here, Options{Replicas: o.PerDC[dc], SlotsPerPartition: l.slots}, held)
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
		to := indexesIn(t.members, in.members)
		for pos, i := range in.wrap().at {
			t.at[pos/in.n*t.n+place+pos%in.n] = to[i]
			t.count[to[i]]++
		}
		place += in.n
	}
	return t
}

// gather rebuilds each datacenter by itself and joins the lists. Nodes that stay keep their positions if the list keeps its
// length.
func (m *mover) gather(old *Ring) {
	lists := make([][]uint16, m.parts)
	for _, in := range m.byDC {
		to := indexesIn(m.members, in.members)
		for pos, i := range move(in, old).at {
			lists[pos/in.n] = append(lists[pos/in.n], to[i])
		}
	}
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
	for _, i := range m.at {
		m.count[i]++
	}
}
