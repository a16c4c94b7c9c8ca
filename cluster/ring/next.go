package ring

import (
	"fmt"
	"slices"
	"strings"
)

// Known is what the conductor knows of a member.
type Known struct {
	Alive   bool
	Adopted Epoch // the epoch whose document is durable there, and by which all its partitions work
	Copied  Epoch // the epoch at stage Copying for which it has copied all that it must
	Empty   Epoch // as of this epoch it owns nothing, stores nothing and keeps no hints
}

// WaitFor says what the next document waits for. Values are permanent: append only.
type WaitFor uint8

const (
	// WaitAdopt: live members have not adopted the epoch.
	WaitAdopt WaitFor = iota + 1
	// WaitOld: no majority of a partition's old owners has adopted the epoch.
	WaitOld
	// WaitNew: no majority of a partition's new owners has adopted the epoch.
	WaitNew
	// WaitCopy: new owners have not copied all they must.
	WaitCopy
	// WaitEmpty: members that leave still store something.
	WaitEmpty
)

// String says it as operators read it.
func (w WaitFor) String() string {
	names := [...]string{"nothing", "members to adopt the epoch", "a majority of old owners to adopt the epoch",
		"a majority of new owners to adopt the epoch", "new owners to copy", "leaving members to be empty"}
	if int(w) >= len(names) {
		return fmt.Sprintf("wait %d", uint8(w))
	}
	return names[w]
}

// Wait says which nodes the next document waits for.
type Wait struct {
	For        WaitFor
	Nodes      []NodeID // ascending: the nodes that it waits for
	Partitions int      // WaitOld, WaitNew: how many partitions lack their majority
}

func (w *Wait) String() string {
	if w.Partitions > 0 {
		return fmt.Sprintf("waits for %v, in %d partitions: %s", w.For, w.Partitions, Names(w.Nodes))
	}
	return fmt.Sprintf("waits for %v: %s", w.For, Names(w.Nodes))
}

// Names lists nodes by their ids as operators know them: 16 hex digits each.
func Names(ids []NodeID) string {
	var b strings.Builder
	for i, id := range ids {
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%016x", uint64(id))
	}
	return b.String()
}

// Next is the conductor's decision: it returns the document that follows d by itself, or what that document waits for, or neither
// if nothing is to be done. known must answer for every member.
func Next(d *Document, known func(NodeID) Known) (next *Document, wait *Wait) {
	r, err := d.Ring()
	if err != nil {
		return nil, nil // a document that was decoded or made here has a ring
	}
	return r.Next(d, known)
}

// Next is the function Next for a caller that keeps the ring of d, which takes milliseconds to make in a large cluster.
func (r *Ring) Next(d *Document, known func(NodeID) Known) (next *Document, wait *Wait) {
	if wait := r.barrier(known); wait != nil {
		return nil, wait
	}
	switch d.Stage {
	case Copying:
		if wait := r.uncopied(known); wait != nil {
			return nil, wait
		}
		return d.copied(), nil
	case Reading:
		done := d.follow().finished()
		done.Since = done.touched(d.Moving)
		return done, nil
	}
	return d.withoutEmpty(known)
}

// Barrier returns what a document after d must wait for, before it may be proposed. It is nil when every live member has adopted
// d and, if d has a plan, a majority of the old and of the new owners of each partition that moves. Documents of Next have passed
// it. A plan's first document (Propose) must pass it; those of Abort and Recover need not.
func Barrier(d *Document, known func(NodeID) Known) *Wait {
	r, err := d.Ring()
	if err != nil {
		return nil
	}
	return r.barrier(known)
}

// barrier computes Barrier. It asks for majorities of all owners, dead and silent ones included. Otherwise a majority of old
// owners that is still in an earlier epoch could go on serving quorum reads among themselves after writes have left them.
func (r *Ring) barrier(known func(NodeID) Known) *Wait {
	adopted := make(map[NodeID]bool, len(r.members))
	late := &Wait{For: WaitAdopt}
	for _, m := range r.members {
		k := known(m.ID)
		adopted[m.ID] = k.Adopted >= r.epoch
		if k.Alive && !adopted[m.ID] {
			late.Nodes = append(late.Nodes, m.ID)
		}
	}
	if len(late.Nodes) > 0 {
		return late
	}
	if r.Stage() == Stable {
		return nil
	}
	ok := func(id NodeID) bool { return adopted[id] }
	old, next := &Wait{For: WaitOld}, &Wait{For: WaitNew}
	for p := range r.Partitions() {
		other := r.Moving(Partition(p))
		if other == nil {
			continue
		}
		before, after := r.PreferenceList(Partition(p)), other
		if r.Stage() == Reading {
			before, after = after, before
		}
		if !r.change.lossy {
			old.lack(before, r.dcs(), ok)
		}
		next.lack(after, r.dcs(), ok)
	}
	for _, w := range []*Wait{old, next} {
		if w.Partitions > 0 {
			slices.Sort(w.Nodes)
			return w
		}
	}
	return nil
}

// lack notes a list that has no majority.
func (w *Wait) lack(list []NodeID, dc func(NodeID) string, ok func(NodeID) bool) {
	if majority(list, dc, ok) {
		return
	}
	w.Partitions++
	for _, id := range list {
		if !ok(id) && !slices.Contains(w.Nodes, id) {
			w.Nodes = append(w.Nodes, id)
		}
	}
}

// uncopied returns the nodes that still have to copy.
func (r *Ring) uncopied(known func(NodeID) Known) *Wait {
	w := &Wait{For: WaitCopy}
	for _, m := range r.members {
		if r.Awaits(m.ID) && known(m.ID).Copied != r.epoch {
			w.Nodes = append(w.Nodes, m.ID)
		}
	}
	if len(w.Nodes) > 0 {
		return w
	}
	return nil
}

// follow returns the document of the next epoch without any change.
func (d *Document) follow() *Document {
	next := *d
	next.Epoch, next.Parent = d.Epoch+1, d.Hash()
	return &next
}

// copied returns the document that follows when all new owners have loaded, or have copied.
func (d *Document) copied() *Document {
	next := d.follow()
	if d.Loading {
		next.Loading, next.Since = false, next.touched(next.Moving)
		return next
	}
	next.Stage = Reading
	next.Since = next.touched(slices.Concat(next.Moving, d.regrouped()))
	return next
}

// withoutEmpty removes the leaving members that have nothing left.
func (d *Document) withoutEmpty(known func(NodeID) Known) (*Document, *Wait) {
	w := &Wait{For: WaitEmpty}
	var stay []Member
	for _, m := range d.Members {
		if m.Leaving {
			if known(m.ID).Empty == d.Epoch {
				continue
			}
			w.Nodes = append(w.Nodes, m.ID)
		}
		stay = append(stay, m)
	}
	switch {
	case len(stay) == len(d.Members) && len(w.Nodes) == 0:
		return nil, nil
	case len(stay) == len(d.Members):
		return nil, w
	}
	next := d.follow()
	next.Members = stay
	next.Lists = moveIndexes(d.Lists, nodesOf(d.Members), stay)
	next.Voters = elect(d.Voters, stay)
	return next, nil
}

// Abort makes the document that gives the plan up: the old lists apply, and nodes that were to join leave again once they store
// nothing. It is possible at stage Copying only: later the new owners alone may hold what was read.
func (d *Document) Abort() (*Document, error) {
	if d.Stage != Copying {
		return nil, fmt.Errorf("%w: only a plan that is copying can be aborted, it is %v", ErrStage, d.Stage)
	}
	next := d.follow()
	next.Stage, next.Loading, next.Moving, next.Pending, next.Plan = Stable, false, nil, nil, nil
	next.Since = next.touched(d.Moving)
	next.Members = slices.Clone(d.Members)
	for i := range next.Members {
		next.Members[i].Leaving = next.Members[i].Leaving || d.joins(&next.Members[i])
	}
	next.Voters = elect(d.Voters, next.Members)
	return next, nil
}

// joins reports whether m is a member only because of the plan.
func (d *Document) joins(m *Member) bool {
	return slices.ContainsFunc(d.Plan.Changes, func(c Change) bool {
		return (c.Kind == Join || c.Kind == Replace) && c.Member.ID == m.ID
	})
}

// Recover makes the first document of a new lineage, after a majority of the voters is lost for good. All members but the
// survivors are removed, and data that only the removed ones held is lost. cluster is the new cluster id. The survivors vote. The
// others stay members until the plan is done, since their partitions are handed on in the usual stages, but no node waits for
// them. A plan at stage Copying is given up. One at stage Reading is finished: nodes that it removes are removed, even if they
// are alive by now.
func Recover(d *Document, survivors []NodeID, cluster string) (*Document, error) {
	base := d
	var err error
	switch d.Stage {
	case Copying:
		if base, err = d.Abort(); err != nil {
			return nil, err
		}
	case Reading:
		base = d.follow().finished()
		base.Since = base.touched(d.Moving)
	}
	var changes []Change
	for _, id := range survivors {
		if d.Member(id) == nil {
			return nil, fmt.Errorf("%w: node %016x", ErrUnknown, id)
		}
	}
	for i := range base.Members {
		if id := base.Members[i].ID; !slices.Contains(survivors, id) {
			changes = append(changes, Change{Kind: Remove, ID: id})
		}
	}
	if cluster == d.Cluster {
		return nil, fmt.Errorf("%w: a new lineage needs another id", ErrChange)
	}
	next := base.follow()
	if len(changes) > 0 {
		changes = append(changes, base.dropLostDCs(survivors)...)
		p, err := base.Propose(changes, PlanOptions{AcceptLoss: true, By: "recover", Alive: func(id NodeID) bool { return slices.Contains(survivors, id) }})
		if err != nil {
			return nil, err
		}
		next = p.Next
	}
	next.Cluster, next.Epoch, next.Parent = cluster, d.Epoch+1, d.Hash()
	next.Since = next.touched(next.Moving)
	for p, since := range next.Since {
		next.Since[p] = min(since, next.Epoch)
	}
	var left []Member
	for _, m := range next.Members {
		if slices.Contains(survivors, m.ID) {
			left = append(left, m)
		}
	}
	next.Voters = elect(d.Voters, left)
	if err := next.check(); err != nil {
		return nil, err
	}
	return next, nil
}
