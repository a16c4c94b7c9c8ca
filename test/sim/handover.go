package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// drawHandovers makes about half of the stable runs handovers, in which only the primaries change: live nodes are held down by others,
// each from another moment on and for another time, nodes are sick, or the ring changes by plan. The operations on a key must still have
// the results of a single Redis.
func (p *plan) drawHandovers(r rng, c Config) {
	if p.handovers = (r.chance(0.4) || p.has(featureSick) || p.has(featureLate) || p.has(featureHiccups)) && p.profile == ProfileStable; !p.handovers {
		return
	}
	p.faults = [faultKinds]faultPlan{}
	p.loss, p.tail, p.deadline = 0, 0, 2*second
	p.netMean, p.syncMean = min(p.netMean, 5*millisecond), min(p.syncMean, 5*millisecond)
	p.think = min(p.think, 5*millisecond)
	p.levels, p.weights = []quorum.Choice{{Level: quorum.Quorum}}, []int{1}
	p.skew, p.rate = min(p.skew, 5*millisecond), 0
	g := &p.rings
	g.parks, g.park, g.saves = true, second, p.syncMean
	g.switches = min(g.switches, millisecond)
	if g.changes {
		return
	}
	if fp := (faultPlan{every: r.log(20*millisecond, 500*millisecond), lasts: r.log(10*millisecond, 300*millisecond)}); !c.Without.has(faultSuspect) {
		p.faults[faultSuspect] = fp
	}
}

// hold makes the other nodes hold down a live node that hears them and is heard. They begin and end at different times, and
// sometimes one of them does not.
func (w *world) hold(held *node, lasts Time, r rng) {
	if w.holdsUntil > w.now && r.chance(0.8) {
		return // with two of them there is seldom a majority left
	}
	w.holdsUntil = w.now + lasts
	for _, n := range w.nodes {
		begins, ends := r.around(5*millisecond), lasts+r.around(10*millisecond)
		if n == held || r.chance(0.1) {
			continue
		}
		until := w.now + begins + ends // a pause of the node delays both events
		w.after(begins, n, func() { n.suspect(held, until) })
		w.after(begins+ends, n, func() {
			if n.until[held.index] <= w.now {
				n.view(held, true)
			}
		})
	}
}

// areRivals reports whether two nodes cannot ask each other for the permission to write, as if their link were down. Both then run writes.
func (w *world) areRivals(partition int, a, b object.NodeID) bool {
	if !w.plan.unasked || w.phase != chaos {
		return false
	}
	list := w.ring.PreferenceList(ring.Partition(partition))
	list = list[:min(len(list), 2)]
	return slices.Contains(list, ring.NodeID(a)) && slices.Contains(list, ring.NodeID(b))
}
