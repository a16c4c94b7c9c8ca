package sim

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/datatype/object"
)

// operator gives orders to change the ring, often at a bad time.
type operator struct {
	orders  rng
	asking  int // commands without an outcome
	aims    []aim
	wishes  [][]ring.Change // plans, one after the other
	halfway halfway
	staging Time // a recipe that has nodes taken for dead has the stage until then
	timeout Time // of the next call of a recipe, if not the run's
}

// scheduleOrders lets the operator begin.
func (w *world) scheduleOrders() {
	relabeller{w, w.plan.rng("labels")}.start()
	if every := w.plan.rings.every; every > 0 {
		parties{w, w.plan.rng("fallback rule")}.toggle()
		peerLimiter{w, w.plan.rng("peer limits")}.start()
		w.repeat(w.orders, every, func() { w.orderOne(w.orders) })
	}
}

// keepCustody repeats custody until the cluster has healed.
func (w *world) keepCustody() {
	if w.phase == healing {
		w.custody()
	}
	w.after(300*millisecond, nil, w.keepCustody)
}

func (w *world) orderOne(r rng) {
	g := &w.plan.rings
	if w.asking > 2 {
		return
	}
	weights := []int{30, 22, 12, 0, 0, 8, 8, 8}
	if w.plan.has(featureLosses) {
		weights[3], weights[4] = 14, 10
	}
	if g.hasty {
		weights[5], weights[6], weights[7] = 0, 0, 2
	}
	if len(w.waiting()) > 0 && !g.auto && r.chance(0.7) {
		w.admit(r)
		return
	}
	if n := w.absentee(); n != nil && r.chance(0.5) {
		w.mend(r, n)
		return
	}
	switch r.pick(weights) {
	case 0:
		w.invite(r)
	case 1:
		w.dismiss(r)
	case 2:
		w.exchange(r)
	case 3:
		w.lose(r)
	case 4:
		w.expel(r)
	case 5:
		w.command(r, w.anybody(r), ring.Change{Kind: ring.SetReplicas, Replicas: oneOf(r, 1, 2, 3, 3, 3, 4, 5)})
	case 6:
		if m := w.somebody(r); m != nil {
			w.command(r, w.anybody(r), ring.Change{Kind: ring.SetWeight, ID: ring.NodeID(m.id), Weight: uint32(r.between(1, 4))})
		}
	case 7:
		w.tell(w.anybody(r), epoch.Command{Kind: epoch.CommandAbort})
	}
}

// invite starts one to three nodes that wait to join.
func (w *world) invite(r rng) {
	if len(w.doc.Members) > 8 {
		return
	}
	for range oneOf(r, 1, 1, 2, 3) {
		if n := w.spare(r, nil); n != nil {
			n.appear()
		}
	}
}

// spare returns a node that was never there; with a place, one at that place if there is any.
func (w *world) spare(r rng, at *node) *node {
	var fit []*node
	for _, n := range w.nodes {
		if !n.present && (at == nil || n.place.Rack == at.place.Rack && n.dc == at.dc) {
			fit = append(fit, n)
		}
	}
	if len(fit) == 0 {
		return nil
	}
	return fit[r.IntN(len(fit))]
}

// waiting returns the nodes that wait to join.
func (w *world) waiting() (changes []ring.Change) {
	for _, n := range w.nodes {
		if n.up && n.saved.doc == nil && w.doc.Member(ring.NodeID(n.id)) == nil {
			changes = append(changes, ring.Change{Kind: ring.Join, Member: ring.Member{Node: n.place}})
		}
	}
	return changes
}

// admit lets the waiting nodes join, and perhaps a member leave in the same plan.
func (w *world) admit(r rng) {
	changes := w.waiting()
	if m := w.somebody(r); m != nil && r.chance(0.3) {
		changes = append(changes, ring.Change{Kind: ring.Leave, ID: ring.NodeID(m.id)})
	}
	w.command(r, w.anybody(r), changes...)
}

// dismiss makes a member leave: by gossip if plans are automatic, else by command.
func (w *world) dismiss(r rng) {
	m := w.somebody(r)
	if m == nil || len(w.doc.Members) == 1 || len(w.doc.Members) < 4 && r.chance(0.6) {
		return
	}
	if w.plan.rings.auto && r.chance(0.7) {
		m.departs = true
		return
	}
	w.command(r, w.anybody(r), ring.Change{Kind: ring.Leave, ID: ring.NodeID(m.id)})
}

// exchange replaces a live node by a new one.
func (w *world) exchange(r rng) {
	m := w.somebody(r)
	if m == nil {
		return
	}
	if n := w.spare(r, m); n != nil {
		n.appear()
		w.command(r, w.anybody(r), ring.Change{Kind: ring.Replace, ID: ring.NodeID(m.id), Member: ring.Member{Node: n.place}})
	}
}

// lose removes a node for good, with its disk.
func (w *world) lose(r rng) {
	if m := w.somebody(r); m != nil && w.mayLose(m) {
		m.gone, w.lost = true, true
		w.totals.NodesLost++
		if m.up {
			m.die(0, 0)
		}
	}
}

// expel removes a node that is only down, or that others take for dead. It comes back and must notice.
func (w *world) expel(r rng) {
	m := w.somebody(r)
	if m == nil || !w.mayLose(m) || w.staging > w.now {
		return
	}
	m.crash(r, r.around(second))
	w.lost = true
	for _, n := range w.nodes {
		if n != m {
			n.suspect(m, w.now+second)
		}
	}
	w.command(r, w.anybody(r), ring.Change{Kind: ring.Remove, ID: ring.NodeID(m.id)})
}

// mayLose reports whether the cluster can survive the loss of a node. Only one at a time may be lost, and a majority of every
// list must remain, and of the voters of every epoch that some node may still be in.
func (w *world) mayLose(m *node) bool {
	oldDisk := func(m ring.Member) bool { return w.nodeWith(m.ID).guard.oldDisk }
	if w.absentee() != nil || w.fewest() < 3 || slices.ContainsFunc(w.doc.Members, oldDisk) {
		return false
	}
	known := w.doc.Epoch
	for i := range w.doc.Members {
		if s := &w.nodeOf(object.NodeID(w.doc.Members[i].ID)).saved; s.doc != nil {
			known = min(known, s.doc.Epoch)
		}
	}
	for _, d := range w.docs[known:] {
		if voters := slices.DeleteFunc(slices.Clone(d.Voters), func(v ring.NodeID) bool { return v == ring.NodeID(m.id) }); len(voters) <= len(d.Voters)/2 {
			return false
		}
	}
	return true
}

// fewest is the length of the shortest list.
func (w *world) fewest() int {
	least := w.ring.Replicas()
	for _, p := range w.doc.Moving {
		least = min(least, len(w.doc.Lists[p]), len(w.doc.Pending[0]))
	}
	if w.doc.Plan != nil {
		least = min(least, w.doc.Plan.Replicas)
	}
	return least
}

// absentee returns a member that is gone for good. (One may also have been let in by an order that came late, after it had left.)
func (w *world) absentee() *node {
	for i := range w.doc.Members {
		if n := w.nodeOf(object.NodeID(w.doc.Members[i].ID)); n.gone || n.stopped {
			return n
		}
	}
	return nil
}

// mend removes or replaces a node that is gone. If plans are automatic, the new node asks for the replacement itself.
func (w *world) mend(r rng, m *node) {
	if n := w.spare(r, m); n != nil && r.chance(0.5) {
		n.appear()
		if w.plan.rings.auto {
			n.replaces = ring.NodeID(m.id)
			return
		}
		w.command(r, w.anybody(r), ring.Change{Kind: ring.Replace, ID: ring.NodeID(m.id), Member: ring.Member{Node: n.place}})
		return
	}
	w.command(r, w.anybody(r), ring.Change{Kind: ring.Remove, ID: ring.NodeID(m.id)})
}

// custody is what the operator does once the faults have ended: it removes lost nodes. That must also end a plan that waits for one.
func (w *world) custody() {
	var removals []ring.Change
	for i := range w.doc.Members {
		if n := w.nodeWith(w.doc.Members[i].ID); n.gone || n.stopped {
			removals = append(removals, ring.Change{Kind: ring.Remove, ID: ring.NodeID(n.id)})
		}
	}
	if len(removals) > 0 && w.asking == 0 {
		w.command(w.orders, w.anybody(w.orders), removals...)
	}
}

// somebody returns a member that is not leaving.
func (w *world) somebody(r rng) *node {
	var fit []*node
	for i := range w.doc.Members {
		if n := w.nodeOf(object.NodeID(w.doc.Members[i].ID)); !w.doc.Members[i].Leaving && !n.gone && !n.stopped && !n.departs {
			fit = append(fit, n)
		}
	}
	if len(fit) == 0 {
		return nil
	}
	return fit[r.IntN(len(fit))]
}

// anybody returns a node that takes commands, nil if none does.
func (w *world) anybody(r rng) *node {
	var fit []*node
	for _, n := range w.nodes {
		if n.up && n.pausedUntil <= w.now && n.epoch() > 0 {
			fit = append(fit, n)
		}
	}
	if len(fit) == 0 {
		return nil
	}
	return fit[r.IntN(len(fit))]
}

// command asks a node for changes: shown first and then committed, or at once.
func (w *world) command(r rng, n *node, changes ...ring.Change) {
	c := epoch.Command{Kind: epoch.CommandChange, Changes: changes, By: "operator"}
	if r.chance(0.7) {
		w.tell(n, c)
		return
	}
	c.Kind = epoch.CommandPlan
	w.ask(n, c, func(o epoch.Outcome) {
		if o.Code == epoch.CodeOK {
			w.tell(n, epoch.Command{Kind: epoch.CommandCommit, By: "operator"})
		}
	})
}

func (w *world) tell(n *node, c epoch.Command) { w.ask(n, c, func(epoch.Outcome) {}) }

// ask gives a command to a node.
func (w *world) ask(n *node, c epoch.Command, then func(epoch.Outcome)) {
	if n == nil || n.machine == nil {
		return
	}
	c.Changes = withReplicas(w.doc, c.Changes)
	w.trace.line(w.now, n.index, onOrder, [3]uint64{uint64(c.Kind), uint64(len(c.Changes)), 0}, func() string {
		text := ""
		for _, x := range c.Changes {
			text += " " + x.Kind.String() + " " + w.nodeName(object.NodeID(x.ID)) + " " + w.nodeName(object.NodeID(x.Member.ID))
		}
		return text
	})
	w.totals.Commands++
	w.asking++
	answered := false
	done := func() {
		if !answered {
			answered = true
			w.asking--
		}
	}
	w.after(5*second, nil, done) // the node may crash
	n.conduct(func(m *epoch.Machine) {
		n.asked[m.Command(n.now(), c)] = func(o epoch.Outcome) { done(); then(o) }
	})
}

// relabeller is the operator who changes datacenters and racks. Many of these orders must be refused.
type relabeller struct {
	w *world
	r rng
}

func (l relabeller) start() {
	if l.w.plan.has(featureLabels) {
		l.w.after(l.r.around(200*millisecond), nil, l.order)
	}
}

func (l relabeller) order() {
	w, r := l.w, l.r
	if w.phase != chaos {
		return
	}
	w.after(r.around(500*millisecond), nil, l.order)
	var changes []ring.Change
	perDC := map[string]int{}
	kind := r.IntN(4)
	for _, m := range w.doc.Members {
		c := ring.Change{Kind: ring.SetDC, ID: m.ID}
		switch kind {
		case 0:
			c.Kind, c.Member.Rack = ring.SetRack, "r"+strconv.Itoa(r.IntN(3))
		case 1: // regroups the members
			c.Member.DC = "d" + strconv.Itoa(r.IntN(2))
		default:
			c.Member.DC = map[string]string{"": "d2", "d0": "d1", "d1": "d0", "d2": "d3", "d3": "d2"}[m.DC]
			perDC[c.Member.DC] = r.between(2, 3)
		}
		changes = append(changes, c)
	}
	if kind == 3 && w.plan.featureSet&losingFeatures == 0 { // mayLose does not count by datacenter
		changes = append(changes, ring.Change{Kind: ring.SetReplicas, PerDC: perDC})
	}
	w.command(r, w.anybody(r), changes...)
}

// bringsDC reports whether a change admits a node of a new datacenter.
func bringsDC(d *ring.Document, c ring.Change) bool { return c.Member.ID != 0 && !d.HasDC(c.Member.DC) }

// withReplicas confirms N in a plan that brings a new datacenter, as an operator must.
func withReplicas(d *ring.Document, changes []ring.Change) []ring.Change {
	if !slices.ContainsFunc(changes, func(c ring.Change) bool { return bringsDC(d, c) }) {
		return changes
	}
	return append([]ring.Change{{Kind: ring.SetReplicas, Replicas: d.Replicas}}, changes...)
}

// regrouped is part of I18. It returns a partition in which a replica would count other replicas as local than before.
func regrouped(before, d *ring.Document) (partition int, found bool) {
	for p, list := range before.Lists {
		for _, i := range list {
			for _, j := range list {
				a, b := &before.Members[i], &before.Members[j]
				x, y := d.Member(a.ID), d.Member(b.ID)
				if x != nil && y != nil && a.DC != "" && x.DC != "" && (a.DC == b.DC) != (x.DC == y.DC) {
					return p, true
				}
			}
		}
	}
	return 0, false
}
