package epoch

import (
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/rondokv/rondo/cluster/ring"
)

// byAuto is the operator's name in plans that the conductor makes by itself.
const byAuto = "auto"

// automatic is what the machine remembers for automatic plans.
type automatic struct {
	key     string // names the wanted changes
	since   Time   // since when the key has been the same
	refused string // key and epoch of changes for which no plan was possible
	retry   Time   // when these are tried again, since other nodes may be alive by then
}

// lookAround records since when members are dead, and since when the same nodes wait or leave.
func (m *Machine) lookAround(now Time) {
	if m.doc == nil {
		return
	}
	for i := range m.doc.Members {
		id := m.doc.Members[i].ID
		k, dead := m.of(id), !m.alive(id)
		if dead && !k.dead {
			k.deadAt = now
		}
		k.dead = dead
	}
	m.replacer.look(now, m.planner())
	key := ""
	for _, c := range m.wanted(now) {
		key += fmt.Sprintf("%v %d %d;", c.Kind, c.ID, c.Member.ID)
	}
	if a := &m.automatic; a.key != key {
		a.key, a.since = key, now
	}
}

// givenUp reports whether a member has been dead for at least Limits.GiveUp.
func (m *Machine) givenUp(now Time, id ring.NodeID) bool {
	k := m.known[id]
	return k != nil && k.dead && now >= k.deadAt+m.limits.GiveUp
}

// wanted returns the changes of an automatic plan: waiting nodes join, leaving ones leave, and nodes that were leaving and are
// dead are removed. The order does not depend on that of gossip.
func (m *Machine) wanted(now Time) (changes []ring.Change) {
	for _, w := range m.view.Waiting {
		if m.doc.Member(w.ID) != nil || !presentable(&w) || !m.doc.HasDC(w.DC) || len(m.doc.Members)+len(changes) >= ring.MaxNodes {
			continue
		}
		changes = append(changes, ring.Change{Kind: ring.Join, Member: w})
	}
	for i := range m.doc.Members {
		x := &m.doc.Members[i]
		switch {
		case x.Leaving && m.givenUp(now, x.ID):
			changes = append(changes, ring.Change{Kind: ring.Remove, ID: x.ID})
		case x.Leaving:
		case slices.Contains(m.view.Leaving, x.ID):
			changes = append(changes, ring.Change{Kind: ring.Leave, ID: x.ID})
		}
	}
	slices.SortFunc(changes, func(a, b ring.Change) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Member.ID, b.Member.ID))
	})
	return slices.CompactFunc(changes, func(a, b ring.Change) bool {
		return a.Kind == b.Kind && a.ID == b.ID && a.Member.ID == b.Member.ID
	})
}

// refusedFor: a refused automatic plan is tried again after this many times StableFor.
const refusedFor = 6

// presentable reports whether a document may hold the member. A node that does not qualify must not keep others out.
func presentable(x *ring.Member) bool {
	ok := x.ID != 0 && x.Weight <= ring.MaxWeight
	for _, s := range []string{x.Rack, x.DC, x.Client, x.Forward, x.Peer, x.Gossip} {
		ok = ok && len(s) <= ring.MaxText && utf8.ValidString(s)
	}
	return ok
}

// plan proposes an automatic plan once the wanted changes have been the same for long enough. If no plan is possible, it leaves
// out removals first, then leaves.
func (m *Machine) plan(now Time) {
	a := &m.automatic
	changes := m.wanted(now)
	key := fmt.Sprintf("%d %s", m.doc.Epoch, a.key)
	if len(changes) == 0 || now < a.since+m.limits.StableFor || a.refused == key && now < a.retry {
		return
	}
	if m.conduct.wait = ring.Barrier(m.doc, m.fact); m.conduct.wait != nil {
		return
	}
	tried := 0
	for _, last := range []ring.ChangeKind{ring.Remove, ring.Leave, ring.Join} {
		changes = slices.DeleteFunc(changes, func(c ring.Change) bool { return c.Kind > last })
		if len(changes) == 0 || len(changes) == tried {
			continue
		}
		tried = len(changes)
		d, err := m.planner().plan(Command{Changes: changes, By: byAuto})
		if err == nil {
			m.propose(now, d.Next)
			return
		}
		m.event(Event{Kind: EventRefused, Epoch: m.doc.Epoch, Stage: m.doc.Stage, Text: err.Error()})
	}
	a.refused, a.retry = key, now+refusedFor*m.limits.StableFor
}

// hopeless reports whether a plan waits for a copy by a node that has been dead for too long.
func (m *Machine) hopeless(now Time, w *ring.Wait) bool {
	if !m.auto || m.doc.Stage != ring.Copying || w.For != ring.WaitCopy && w.For != ring.WaitNew {
		return false
	}
	return slices.ContainsFunc(w.Nodes, func(id ring.NodeID) bool { return m.givenUp(now, id) })
}
