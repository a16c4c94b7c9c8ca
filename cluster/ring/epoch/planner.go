package epoch

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
)

// planner turns changes into a plan, by what the conductor knows at one instant. Previews, commands and automatic plans all use it.
type planner struct {
	doc     *ring.Document
	fact    func(ring.NodeID) ring.Known
	view    View
	aborted *ring.PlanNote // the stuck plan that doc has aborted for these changes; nil: none
	full    []ring.NodeID  // View.Full, and the nodes that an aborted plan has filled
}

var errJoinerFull = errors.New("the disk of the new node is full. Free disk space there, or add a further node")

// draft is a plan that can begin.
type draft struct {
	*ring.Proposal
	// interim ends a stuck plan, and must be decided first. It is nil on a stable ring.
	interim *ring.Document
}

func (m *Machine) planner() planner {
	return planner{doc: m.doc, fact: m.fact, view: m.view, full: slices.Concat(m.view.Full, m.conduct.filled)}
}

// alive takes a new node for alive, since the conductor may hear of it later than the node that got the command. Machine.begin waits for it.
func (p planner) alive(id ring.NodeID) bool { return p.doc.Member(id) == nil || p.fact(id).Alive }

// plan returns the plan for a command. It refuses a plan that would copy to a full node, and with a *deadError a plan that would wait
// for a dead node.
func (p planner) plan(c Command) (draft, error) {
	d, err := p.draft(c)
	if err != nil {
		return draft{}, err
	}
	if dead := p.blockers(d.Next); len(dead) > 0 {
		return draft{}, p.refusal(c, dead)
	}
	if full := p.fullReceivers(d.Next); len(full) > 0 {
		return draft{}, fmt.Errorf("the plan would copy data to a node whose disk is full: %s. Free disk space there, or add a node first", describe(d.Next, p.view, full))
	}
	return d, nil
}

// sift returns why each of several groups of changes cannot join the possible groups before it in one plan; nil if it can.
func (p planner) sift(c Command, groups [][]ring.Change) (possible []ring.Change, errs []error) {
	errs = make([]error, len(groups))
	for i, group := range groups {
		further := slices.DeleteFunc(slices.Clone(group), func(x ring.Change) bool { return includes(possible, x) })
		c.Changes = slices.Concat(possible, further)
		if len(further) > 0 && !p.underWay(c.Changes) {
			_, errs[i] = p.plan(c)
		}
		if errs[i] == nil {
			possible = c.Changes
		}
	}
	return possible, errs
}

func (p planner) draft(c Command) (d draft, err error) {
	base, aborted := p.doc, p.aborted
	if p.interrupts(c.Changes) {
		d.interim, err = p.endStuckPlan(c)
		if err != nil {
			return draft{}, err
		}
		base = d.interim
		if p.doc.Stage == ring.Copying {
			aborted = p.doc.Plan
		}
	}
	if aborted != nil {
		c.Changes = p.inherit(base, aborted, c.Changes)
		if len(c.Changes) == 0 {
			return draft{}, errJoinerFull
		}
	}
	d.Proposal, err = p.propose(base, c)
	return d, err
}

// propose prefers a plan that fills no disk by View.Growth. That is only an estimate, so it refuses no plan.
func (p planner) propose(base *ring.Document, c Command) (*ring.Proposal, error) {
	o := ring.PlanOptions{AcceptLoss: c.AcceptLoss, By: c.By, Alive: p.alive, Full: slices.Clone(p.full), Guard: true, Load: true}
	first, err := base.Propose(c.Changes, o)
	for next := first; err == nil; {
		known, fits := len(o.Full), len(p.fullReceivers(next.Next)) == 0
		for _, n := range next.Nodes {
			if growth, ok := p.view.Growth[n.ID]; ok && n.Before > 0 && float64(n.In) > growth*float64(n.Before) {
				fits = false
				if !slices.Contains(o.Full, n.ID) {
					o.Full = append(o.Full, n.ID)
				}
			}
		}
		if fits {
			return next, nil
		}
		if len(o.Full) == known {
			break
		}
		next, err = base.Propose(c.Changes, o)
	}
	if first == nil {
		return nil, err
	}
	return first, nil
}

// fullReceivers returns the full nodes that still have to copy new partitions in the plan of d.
func (p planner) fullReceivers(d *ring.Document) []ring.NodeID {
	if d.Stage != ring.Copying || len(p.full) == 0 {
		return nil
	}
	return slices.DeleteFunc(d.Receivers(), func(id ring.NodeID) bool {
		return !slices.Contains(p.full, id) || d == p.doc && p.fact(id).Copied == d.Epoch
	})
}

// blockers returns the dead nodes without which the plan of d cannot end: they must copy, or a moving partition has no majority without them.
func (p planner) blockers(d *ring.Document) (dead []ring.NodeID) {
	if d.Stage == ring.Stable || !slices.ContainsFunc(d.Members, func(x ring.Member) bool { return !p.alive(x.ID) }) {
		return nil
	}
	loaded := *d
	loaded.Loading = false // more nodes may have to copy than to load
	_, wait := ring.Next(&loaded, func(id ring.NodeID) ring.Known {
		if !p.alive(id) {
			return ring.Known{}
		}
		return ring.Known{Alive: true, Adopted: d.Epoch, Copied: d.Epoch}
	})
	if wait == nil {
		return nil
	}
	return wait.Nodes
}

// interrupts reports whether the changes may end the running plan, because that plan is stuck. A removal or replacement ends the wait for a
// dead node. A further node ends the wait for a full node, and so does a task without changes, which only plans again.
func (p planner) interrupts(changes []ring.Change) bool {
	if slices.ContainsFunc(changes, takesOut) && len(p.blockers(p.doc)) > 0 {
		return true
	}
	adds := slices.ContainsFunc(changes, func(c ring.Change) bool { return admits(c) && p.doc.Member(c.Member.ID) == nil })
	return (adds || len(changes) == 0) && len(p.fullReceivers(p.doc)) > 0
}

// endStuckPlan returns the stable document that follows a stuck plan. A plan at stage Reading cannot be aborted. So it is finished without
// its dead nodes, which gives up the guarantee of the barrier.
func (p planner) endStuckPlan(c Command) (*ring.Document, error) {
	if p.doc.Stage == ring.Copying {
		next, err := p.doc.Abort()
		if err != nil {
			return nil, err
		}
		next.Voters = p.doc.Voters // after a recovery, an election would choose lost members
		return next, nil
	}
	if !c.AcceptLoss {
		return nil, fmt.Errorf("%w: partitions that move have no majority without %s", ring.ErrLoss, describe(p.doc, p.view, p.blockers(p.doc)))
	}
	next, wait := ring.Next(p.doc, func(id ring.NodeID) ring.Known {
		if !p.alive(id) && (!p.doc.Stays(id) || indexOut(c.Changes, id) >= 0) {
			return ring.Known{Adopted: p.doc.Epoch}
		}
		return p.fact(id)
	})
	if next == nil {
		return nil, fmt.Errorf("%w: it %v", ring.ErrPlanned, wait)
	}
	return next, nil
}

// inherit adds the joins, removals and replacements of an aborted plan to the changes that have interrupted it. base is the ring after the
// abort. Leaves and settings are not inherited, because the operator chose them for a cluster without that fault. Nor is the
// admission of a full node.
func (p planner) inherit(base *ring.Document, aborted *ring.PlanNote, changes []ring.Change) []ring.Change {
	changes = slices.Clone(changes)
	var inherited []ring.Change
	for _, old := range aborted.Changes {
		overridden := indexOut(changes, old.ID) >= 0
		if old.Kind == ring.Remove && !overridden && !p.alive(old.ID) {
			inherited = append(inherited, old)
		}
		if !admits(old) {
			continue
		}
		dismissal := ring.Change{Kind: ring.Remove, ID: old.Member.ID}
		switch i := indexOut(changes, old.Member.ID); {
		case i >= 0 && changes[i].Kind == ring.Replace: // the new node owns nothing, so its replacement takes over its change
			changes[i].Kind, changes[i].ID = old.Kind, old.ID
			inherited = append(inherited, dismissal)
		case i >= 0: // the command removes the new node
		case overridden && !p.alive(old.Member.ID):
			inherited = append(inherited, dismissal)
		case !overridden && base.HasDC(old.Member.DC) && !slices.Contains(p.full, old.Member.ID):
			inherited = append(inherited, old)
		}
	}
	return append(inherited, changes...)
}

// underWay reports whether the ring is carrying out all of the changes already.
func (p planner) underWay(changes []ring.Change) bool {
	return len(changes) > 0 && !slices.ContainsFunc(changes, func(c ring.Change) bool { return !p.covers(c) })
}

func (p planner) covers(c ring.Change) bool {
	plan, x := p.doc.Plan, p.doc.Member(c.ID)
	switch {
	case plan == nil:
		return c.Kind == ring.Leave && x != nil && x.Leaving
	case c.Kind == ring.Leave:
		return x != nil && !slices.ContainsFunc(plan.Target, func(t ring.Target) bool { return t.ID == c.ID && !t.Leaving })
	case c.Kind == ring.Remove: // a replacement removes the node too, unless the new node has died
		i := indexOut(plan.Changes, c.ID)
		return i >= 0 && !p.doc.Stays(c.ID) && (plan.Changes[i].Kind == ring.Remove || p.alive(plan.Changes[i].Member.ID))
	}
	return includes(plan.Changes, c)
}

func takesOut(c ring.Change) bool { return c.Kind == ring.Remove || c.Kind == ring.Replace }

func inheritable(c ring.Change) bool { return takesOut(c) || admits(c) }

func admits(c ring.Change) bool { return c.Kind == ring.Join || c.Kind == ring.Replace }

// indexOut returns the index of the change that removes or replaces a node, or -1.
func indexOut(changes []ring.Change, id ring.NodeID) int {
	return slices.IndexFunc(changes, func(c ring.Change) bool { return takesOut(c) && c.ID == id })
}

// admitted reports whether one of the changes makes a node a member.
func admitted(changes []ring.Change, id ring.NodeID) bool {
	return slices.ContainsFunc(changes, func(c ring.Change) bool { return admits(c) && c.Member.ID == id })
}

func includes(changes []ring.Change, c ring.Change) bool {
	return slices.ContainsFunc(changes, func(x ring.Change) bool { return sameChanges([]ring.Change{x}, []ring.Change{c}) })
}
