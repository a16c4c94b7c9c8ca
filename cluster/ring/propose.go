package ring

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// MaxChanges bounds the changes of one plan.
const MaxChanges = 2 * MaxNodes

// Why a plan is refused; test with errors.Is.
var (
	// ErrPlanned: another plan is under way.
	ErrPlanned = errors.New("ring: a plan is under way")
	// ErrChange: a change does not fit these members; the text says which.
	ErrChange = errors.New("ring: bad change")
	// ErrUnknown: a change names a node that is no member.
	ErrUnknown = errors.New("ring: no such member")
	// ErrLast: no node would be left to own the partitions.
	ErrLast = errors.New("ring: the last node cannot go")
	// ErrLoss: partitions that move have lost the majority of their owners. See LossError.
	ErrLoss = errors.New("ring: data may be lost")
	// ErrStage: the stage does not allow it.
	ErrStage = errors.New("ring: not at this stage")
	// ErrNothing: the changes change nothing.
	ErrNothing = errors.New("ring: nothing changes")
)

// LossError refuses a plan that would have to copy from too few owners.
type LossError struct {
	Partitions int       // how many
	First      Partition // one of them
	Dead       []NodeID  // its owners that are dead
}

func (e *LossError) Error() string {
	return fmt.Sprintf("%v: a majority of the owners of %d partitions is dead (of partition %d: %s)", ErrLoss, e.Partitions, e.First, Names(e.Dead))
}

// Unwrap makes it an ErrLoss.
func (e *LossError) Unwrap() error { return ErrLoss }

// PlanOptions of Propose.
type PlanOptions struct {
	AcceptLoss bool              // continue from the owners that are left, even if a majority is dead
	Alive      func(NodeID) bool // nil: all nodes are alive
	By         string            // name of the operator, for people
	// Full lists the nodes that lack the disk space for more partitions. Other nodes take those partitions, even above their share and
	// the limit on peers. A full node is still among the Document.Receivers if it joins, or if a list cannot do without it.
	Full []NodeID
	// Guard refuses likely mistakes: a new datacenter without a SetReplicas, and a SetReplicas that names a datacenter without nodes
	// or empties members that stay.
	Guard bool
	// Load begins the plan with an epoch in which new owners load sorted files, unless the plan accepts loss.
	Load bool
}

// Proposal is a plan with its effects.
type Proposal struct {
	// Next is the document to propose: at stage Copying, or Stable where nothing has to move.
	Next *Document
	// Moves is how many vnodes get a node that did not hold their partition. Bound is the least that any plan for the same
	// members would move.
	Moves, Bound int
	// Partitions is how many partitions get another list. In Reordered of them only the order changes.
	Partitions, Reordered int
	Nodes                 []NodeFigure // all members before and after, by id
	Warnings              []Relaxation // placement rules that cannot be met in full afterwards
}

// NodeFigure is what a plan does to one node.
type NodeFigure struct {
	ID            NodeID
	Before, After int // vnodes
	In            int // vnodes that it has to copy
	Firsts        int // first positions afterwards
	FirstsBefore  int
	Share         float64 // of all vnodes afterwards
	Joins, Goes   bool
	Peers         int `json:",omitempty"` // nodes with which it shares partitions afterwards
	PeersBefore   int `json:",omitempty"`
}

// Propose makes the document that carries out the changes, in their order. The document is not changed.
func (d *Document) Propose(changes []Change, o PlanOptions) (*Proposal, error) {
	if d.Stage != Stable {
		return nil, fmt.Errorf("%w: it is %v", ErrPlanned, d.Stage)
	}
	if o.Alive == nil {
		o.Alive = func(NodeID) bool { return true }
	}
	s, err := d.staged(changes, o)
	if err != nil {
		return nil, err
	}
	if o.Guard {
		if err := s.guard(); err != nil {
			return nil, err
		}
	}
	next, err := s.document(o)
	if err != nil {
		return nil, err
	}
	if err := next.check(); err != nil {
		return nil, err
	}
	if len(next.Moving) > 0 && !o.AcceptLoss {
		if err := next.loss(o.Alive); err != nil {
			return nil, err
		}
	}
	return s.proposal(next), nil
}

// loss returns an error if a moving partition has no live majority of old owners.
func (d *Document) loss(alive func(NodeID) bool) error {
	r, err := d.Ring()
	if err != nil {
		return err
	}
	e := &LossError{}
	for _, p := range d.Moving {
		if r.Enough(p, alive) {
			continue
		}
		if e.Partitions++; e.Partitions == 1 {
			e.First = p
			e.Dead = slices.DeleteFunc(slices.Clone(r.PreferenceList(p)), alive)
		}
	}
	if e.Partitions > 0 {
		return e
	}
	return nil
}

// document places the partitions for the target members, and determines the stage.
func (s *staging) document(o PlanOptions) (*Document, error) {
	d := s.from
	var target []Node
	note := &PlanNote{By: o.By, Changes: s.changes, AcceptLoss: o.AcceptLoss, Replicas: s.replicas, PerDC: s.perDC, Peers: s.peers}
	for _, m := range s.target {
		note.Target = append(note.Target, Target{m.Node, m.Leaving})
		if !m.Leaving {
			target = append(target, m.Node)
		}
	}
	if len(target) == 0 {
		return nil, ErrLast
	}
	opts := Options{Replicas: s.replicas, PerDC: s.perDC, SlotsPerPartition: d.Slots, Peers: s.peers, spared: s.spared(o)}
	before, err := d.Ring()
	if err != nil {
		return nil, err
	}
	after, err := Rebuild(before.rename(s.heirs), target, opts)
	if err != nil {
		return nil, err
	}
	s.before, s.after, s.note = before, after, note
	note.Moves, note.Circles = countNew(before, after), after.circles
	if note.Bound, err = lowerBound(before, target, opts); err != nil {
		return nil, err
	}
	note.Bound = min(note.Bound, note.Moves) // the bound is for exact quotas

	next := s.parent.follow()
	next.PerDC, next.Nearest = d.PerDC, s.nearest
	next.Stage, next.Plan, next.Members = Copying, note, s.union
	next.Lists = moveIndexes(d.Lists, before.members, s.union)
	lists := moveIndexes(after.indexes(), after.members, s.union)
	for p := range lists {
		if !slices.Equal(lists[p], next.Lists[p]) {
			next.Moving, next.Pending = append(next.Moving, Partition(p)), append(next.Pending, lists[p])
		}
	}
	next.Since = next.touched(next.Moving)
	touchesAll := d != s.parent || next.Nearest != d.Nearest
	if touchesAll { // operations under way use the old names of datacenters or the old fallbacks, so they begin again
		next.Since = slices.Repeat(Epochs{next.Epoch}, len(lists))
	}
	if len(next.Moving) == 0 {
		done := next.finished()
		sameOptions := done.Replicas == d.Replicas && maps.Equal(done.PerDC, d.PerDC) && done.Peers == d.Peers
		if !touchesAll && sameOptions && slices.Equal(done.Members, d.Members) {
			return nil, ErrNothing
		}
		return done, nil
	}
	next.Loading = o.Load && !o.AcceptLoss && note.Moves > 0
	return next, nil
}

// touched returns the epochs with that of the document for the partitions.
func (d *Document) touched(which []Partition) Epochs {
	since := slices.Clone(d.Since)
	for _, p := range which {
		since[p] = d.Epoch
	}
	return since
}

// finished is the document without its plan, which is carried out: target members, new lists, stable. Epoch and parent are kept.
func (d *Document) finished() *Document {
	next := *d
	next.Stage, next.Moving, next.Pending, next.Plan = Stable, nil, nil, nil
	next.Replicas, next.PerDC = d.Plan.Replicas, d.Plan.PerDC
	next.Peers, next.Circles = d.Plan.Peers, d.Plan.Circles
	next.Members = make([]Member, len(d.Plan.Target))
	for i, t := range d.Plan.Target {
		m := *d.Member(t.ID)
		m.Node, m.Leaving = t.Node, t.Leaving
		next.Members[i] = m
	}
	lists := slices.Clone(d.Lists)
	for k, p := range d.Moving {
		lists[p] = d.Pending[k]
	}
	next.Lists = moveIndexes(lists, nodesOf(d.Members), next.Members)
	next.Voters = elect(d.Voters, next.Members)
	return &next
}

// moveIndexes converts lists of indexes into from to indexes into to. REQUIRES: every member on a list is in both.
func moveIndexes(lists [][]uint16, from []Node, to []Member) [][]uint16 {
	became := indexesIn(nodesOf(to), from)
	out := make([][]uint16, len(lists))
	for p, list := range lists {
		out[p] = make([]uint16, len(list))
		for j, i := range list {
			out[p][j] = became[i]
		}
	}
	return out
}

func nodesOf(members []Member) []Node {
	nodes := make([]Node, len(members))
	for i := range members {
		nodes[i] = members[i].Node
	}
	return nodes
}
