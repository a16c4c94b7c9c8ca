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
	flowed  Time   // when no plan was last seen waiting for a full node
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
	if m.doc.Stage != ring.Copying && m.conduct.pending == nil {
		m.conduct.filled = nil
	}
	p := m.planner()
	m.replacer.look(now, p)
	if len(p.fullReceivers(m.doc)) == 0 {
		m.automatic.flowed = now
	}
	var key []byte
	for _, c := range m.wanted(now) {
		key = fmt.Appendf(key, "%v %d %d;", c.Kind, c.ID, c.Member.ID)
	}
	if a := &m.automatic; a.key != string(key) {
		a.key, a.since = string(key), now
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

// due reports whether the wanted changes have been the same for long enough, and were not refused lately.
func (m *Machine) due(now Time) bool {
	a := &m.automatic
	return now >= a.since+m.limits.StableFor && (a.refused != m.attempt() || now >= a.retry)
}

// attempt names the wanted changes together with the ring.
func (m *Machine) attempt() string { return fmt.Sprintf("%d %s", m.doc.Epoch, m.automatic.key) }

// possible returns the plan for as many of the changes as it can include, and these changes. If there is no plan, it postpones the next try.
func (m *Machine) possible(now Time, changes []ring.Change) (draft, Command, bool) {
	p, c := m.planner(), Command{Kind: CommandChange, Changes: changes, By: byAuto}
	d, err := p.plan(c)
	if err == nil {
		return d, c, true
	}
	m.event(Event{Kind: EventRefused, Epoch: m.doc.Epoch, Stage: m.doc.Stage, Text: err.Error()})
	if len(changes) > 1 {
		if c.Changes, _ = p.sift(c, slices.Collect(slices.Chunk(changes, 1))); len(c.Changes) > 0 {
			d, err = p.plan(c)
		}
	}
	if err != nil {
		m.automatic.refused, m.automatic.retry = m.attempt(), now+refusedFor*m.limits.StableFor
	}
	return d, c, err == nil
}

// detour returns the task that takes the place of a plan which has waited for a full node for StableFor, or nil. The task admits the
// waiting nodes. Without such a node, it never cancels an operator's leave or setting.
func (m *Machine) detour(now Time) *task {
	if now < m.automatic.flowed+m.limits.StableFor || len(m.planner().fullReceivers(m.doc)) == 0 || !m.due(now) {
		return nil
	}
	joins := slices.DeleteFunc(m.wanted(now), func(c ring.Change) bool { return c.Kind != ring.Join || slices.Contains(m.view.Full, c.Member.ID) })
	if len(joins) == 0 && slices.ContainsFunc(m.doc.Plan.Changes, func(c ring.Change) bool { return !inheritable(c) }) {
		return nil
	}
	_, c, ok := m.possible(now, joins)
	if !ok {
		return nil
	}
	c.Base = m.doc.Epoch
	return &task{cmd: c, first: now}
}

// plan proposes an automatic plan when it is due.
func (m *Machine) plan(now Time) {
	changes := m.wanted(now)
	if len(changes) == 0 || !m.due(now) {
		return
	}
	if m.conduct.wait = ring.Barrier(m.doc, m.fact); m.conduct.wait != nil {
		return
	}
	if d, _, ok := m.possible(now, changes); ok {
		m.propose(now, d.Next)
	}
}

// hopeless reports whether a plan waits for a copy by a node that has been dead for too long.
func (m *Machine) hopeless(now Time, w *ring.Wait) bool {
	if !m.auto || m.doc.Stage != ring.Copying || w.For != ring.WaitCopy && w.For != ring.WaitNew {
		return false
	}
	return slices.ContainsFunc(w.Nodes, func(id ring.NodeID) bool { return m.givenUp(now, id) })
}
