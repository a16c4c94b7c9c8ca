package keyspace

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// electorate finds the replicas that a level needs, in one view of the cluster.
type electorate struct {
	view
	self  object.NodeID
	level quorum.Choice
	guard guard // of all questions

	known *voterTable
}

// voterTable has the voters of the partitions in one view at one level, as far as they were needed. Commands share it.
type voterTable struct {
	view        view
	level       quorum.Choice
	byPartition []atomic.Pointer[voters]
}

func newElectorate(r Reader, v view) *electorate {
	e := &electorate{view: v, self: r.keys.o.ID, level: r.level, guard: guard{epoch: v.Epoch()}}
	if r.level.Level.ReadsMajority(v.Replicas(), v) {
		e.guard.began = r.keys.o.Now()
	}
	t := r.keys.voters.Load()
	if t == nil || t.level != r.level || t.view.Ring != v.Ring || !slices.Equal(t.view.alive, v.alive) || !slices.Equal(t.view.sick, v.sick) {
		t = &voterTable{view: v, level: r.level, byPartition: make([]atomic.Pointer[voters], v.Partitions())}
		r.keys.voters.Store(t)
	}
	e.known = t
	return e
}

// partitionEnd returns the slot behind the partition of a slot.
func partitionEnd(r *ring.Ring, slot uint64) uint64 {
	return (slot | uint64(r.SlotsPerPartition()-1)) + 1 // the size divides the number of slots, so it is a power of two
}

// indexOf returns the index of a node in the ring's members; -1 if it is no member.
func (v view) indexOf(id ring.NodeID) int {
	return slices.IndexFunc(v.Members(), func(m ring.Node) bool { return m.ID == id })
}

// of returns the voters of a slot, or a *quorum.LevelError.
func (e *electorate) of(slot uint64) (*voters, error) {
	p := e.PartitionOf(ring.Slot(slot))
	if v := e.known.byPartition[p].Load(); v != nil {
		return v, nil
	}
	v := &voters{ids: e.PreferenceList(p)}
	need := quorum.Requirement{Choice: e.level, Local: e.DC(ring.NodeID(e.self)), Nodes: make([]quorum.Node, len(v.ids))}
	for i, id := range v.ids {
		need.Nodes[i] = quorum.Node{DC: e.DC(id), Of: quorum.Before}
	}
	err := v.empty.Start(need)
	if err != nil {
		return nil, err
	}
	for i, id := range v.ids {
		if v.empty.Counts(i) && slices.Contains(e.alive, object.NodeID(id)) {
			v.reachable |= 1 << i
		}
		if slices.Contains(e.sick, id) {
			v.sick |= 1 << i
		}
		v.members, v.lastFirst = append(v.members, e.indexOf(id)), append(v.lastFirst, i)
	}
	own, n := e.indexOf(ring.NodeID(e.self)), len(e.Members())
	slices.SortFunc(v.lastFirst, func(a, b int) int { return (v.members[b]-own+n)%n - (v.members[a]-own+n)%n })
	v.self = v.bit(e.self)
	for s := range replicaSet(min(1<<len(v.ids), knownSets)) {
		if v.wins(s) {
			v.winners |= 1 << s
		}
	}
	v.usual = v.eligible(0)
	v.least = v.fewest(v.usual)
	e.known.byPartition[p].Store(v)
	return v, nil
}

// replicaSet has a bit for each position of a preference list.
type replicaSet uint16

func (s replicaSet) has(i int) bool { return s&(1<<i) != 0 }

func (s replicaSet) first() replicaSet { return s & -s }

// knownSets is for how many of the least sets of replicas voters remember whether they meet the level.
const knownSets = 64

// voters are the replicas of one partition. They are immutable.
type voters struct {
	ids        []ring.NodeID // the preference list
	members    []int         // the index of each id in the ring's members
	lastFirst  []int         // the positions on the list, in the order in which fewest leaves them out
	self, sick replicaSet
	reachable  replicaSet   // and counted by the level
	empty      quorum.Tally // has no answers; only its copies count
	winners    uint64       // a bit for each of the knownSets that meets the level

	usual, least replicaSet // the results of wanted while no replica has failed
}

// bit returns the set of one node, which is empty if the node is no replica.
func (v *voters) bit(node object.NodeID) replicaSet {
	if i := slices.Index(v.ids, ring.NodeID(node)); i >= 0 {
		return 1 << i
	}
	return 0
}

// enough reports whether some replicas meet the level.
func (v *voters) enough(s replicaSet) bool {
	if s < knownSets {
		return v.winners&(1<<s) != 0
	}
	return v.wins(s)
}

func (v *voters) wins(s replicaSet) bool {
	t := v.empty
	for i := range v.ids {
		if s.has(i) {
			t.Ack(i)
		}
	}
	return t.Verdict() == quorum.Won
}

// eligible returns the replicas whose answers count. If one replica meets the level, that is only the first, because it runs the writes.
// Sick replicas count only if the level needs them.
func (v *voters) eligible(failed replicaSet) replicaSet {
	s := v.reachable &^ failed
	if v.sick != 0 && v.enough(s&^v.sick) {
		s &^= v.sick
	}
	if v.enough(s.first()) {
		return s.first()
	}
	return s
}

// fewest returns as few of some replicas as the level needs. It takes this node, and then the members that follow this node. All partitions
// thus prefer the same nodes, and a command asks few nodes.
func (v *voters) fewest(s replicaSet) replicaSet {
	for _, i := range v.lastFirst {
		if !v.self.has(i) && v.enough(s&^(1<<i)) {
			s &^= 1 << i
		}
	}
	return s
}

// wanted returns the replicas to ask: all eligible replicas if wide is set, and otherwise the fewest.
func (v *voters) wanted(failed replicaSet, wide bool) replicaSet {
	all, least := v.usual, v.least
	if failed != 0 {
		all = v.eligible(failed)
		least = v.fewest(all)
	}
	if wide {
		return all
	}
	return least
}

// failure returns why the level cannot be met without the failed replicas; nil if it can. causes are their errors.
func (v *voters) failure(failed replicaSet, causes []error) error {
	if v.enough(v.reachable &^ failed) {
		return nil
	}
	t := v.empty
	for i := range v.ids {
		if !(v.reachable &^ failed).has(i) {
			t.Fail(i)
		}
	}
	unavailable := t.Check()
	if unavailable == nil {
		return nil
	}
	var cause error
	for _, err := range causes {
		if errors.Is(err, errNotNow) {
			return errors.Join(err, unavailable)
		}
		if !errors.Is(err, ask.ErrNoAnswer) {
			cause = cmp.Or(cause, err)
		}
	}
	if cause == nil && v.enough(v.reachable) {
		return errors.Join(errSilent, unavailable)
	}
	return cmp.Or(cause, unavailable)
}
