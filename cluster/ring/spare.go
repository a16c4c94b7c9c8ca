package ring

import "slices"

// spared lists the members that get no new partition if another node can take it. They keep the partitions that they have.
type spared struct {
	dead []NodeID
	full []NodeID // they lack the disk space
}

func (s spared) has(id NodeID) bool {
	return slices.Contains(s.dead, id) || slices.Contains(s.full, id)
}

// spared returns the members that the plan should copy nothing to.
//
// Dead members are spared only by a plan that adds nodes. A plan that sets a limit on peers spares no full member, because it would then
// record the limit without meeting it.
//
// A leaving member is never spared. It gets partitions only if the plan lets it join again, and that join must not end with nothing.
func (s *staging) spared(o PlanOptions) (x spared) {
	grows := !slices.ContainsFunc(s.changes, func(c Change) bool { return c.Kind != Join })
	limits := s.peers != 0 && s.peers != s.from.Peers
	for _, m := range s.from.Members {
		if m.Leaving {
			continue
		}
		if grows && !o.Alive(m.ID) {
			x.dead = append(x.dead, m.ID)
		}
		if !limits && slices.Contains(o.Full, m.ID) {
			x.full = append(x.full, m.ID)
		}
	}
	return x
}

// spare gives the new vnodes of spared members to other nodes. A list that cannot do without a spared member stays as it is.
func (m *mover) spare() {
	barred := make([]bool, len(m.members))
	for i, x := range m.members {
		barred[i] = m.spared.has(x.ID)
	}
	changed := false
	for first := 0; first < len(m.at); first += m.n {
		burdens := func(node uint16) bool { return barred[node] && !m.wasOwner(first, node) }
		if slices.ContainsFunc(m.at[first:first+m.n], burdens) {
			changed = m.refill(first, burdens) || changed
		}
	}
	if changed {
		m.adopt(slices.Collect(slices.Chunk(slices.Clone(m.at), m.n)))
	}
}

// refill replaces the unwanted nodes of the list that begins at entry first, and reports whether that was possible.
// Racks and datacenters are nested, so the order in which the entries are filled does not decide that.
func (m *mover) refill(first int, unwanted func(node uint16) bool) bool {
	list := m.at[first : first+m.n]
	was := slices.Clone(list)
	for k, node := range list {
		if unwanted(node) {
			list[k] = hole
		}
	}
	for k := range list {
		if list[k] == hole {
			list[k] = m.substitute(first+k, unwanted)
		}
	}
	if slices.Contains(list, hole) {
		copy(list, was)
		return false
	}
	for k := range list {
		m.count[was[k]]--
		m.count[list[k]]++
	}
	return true
}

// substitute is like neediest, but also takes a node that has its quota.
func (m *mover) substitute(pos int, unwanted func(node uint16) bool) uint16 {
	best, most := hole, 0
	for i, quota := range m.quota {
		node, lack := uint16(i), quota-m.count[i]
		if m.wasOwner(pos, node) {
			lack += len(m.at)
		}
		if (best == hole || lack > most) && !unwanted(node) && m.fits(pos, node) {
			best, most = node, lack
		}
	}
	return best
}

// Receivers returns the members to which the plan gives a partition that they do not have, by id.
func (d *Document) Receivers() (ids []NodeID) {
	receives := make([]bool, len(d.Members))
	for k, p := range d.Moving {
		for _, i := range d.Pending[k] {
			receives[i] = receives[i] || !slices.Contains(d.Lists[p], i)
		}
	}
	for i := range d.Members {
		if receives[i] {
			ids = append(ids, d.Members[i].ID)
		}
	}
	return ids
}
