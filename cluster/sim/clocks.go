package sim

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// clockFaults is the feature clocks: wall clocks that are wrong by seconds to days. A nil value stands for a run without the feature.
type clockFaults struct {
	w *world
	r rng

	victims []*node // only their clocks go wrong
	left    int     // steps; a run must not use up the eras

	outvoted bool // the victims were at least half of some ring
	misled   bool // a victim has had to take its wrong clock, because no peer told it the time
	healed   Time
}

const (
	maxClockError = 2 * 24 * 3600 * second
	// maxCorrection is how long the nodes may take to find the right time. They may hold a step back after many eras.
	maxCorrection = 30 * second
)

// newClockFaults prepares nodes that have not started yet.
func newClockFaults(w *world) *clockFaults {
	if !w.plan.has(featureClocks) {
		return nil
	}
	r, founders := w.plan.rng("wrong clocks"), len(w.plan.members)
	c := &clockFaults{w: w, r: r, victims: w.nodes, left: 10}
	if r.chance(0.5) {
		c.victims = nil
		for _, i := range r.Perm(founders)[:oneOf(r, 1, max(1, (founders-1)/2))] {
			c.victims = append(c.victims, w.nodes[i])
		}
	}
	switch r.IntN(4) {
	case 0:
		era := object.Era(r.between(31, 36))
		for _, n := range w.nodes[:founders] {
			n.ceiling = era.At(wallStart)
		}
	case 1:
		c.beginAhead(oneOf(r, c.victims[:1], c.victims))
	}
	return c
}

// beginAhead runs nodes with the clock of release 0.5 and a fast wall clock, which leaves their ceilings and rows ahead.
func (c *clockFaults) beginAhead(nodes []*node) {
	by := c.r.log(6*second, maxClockError)
	c.misled = true
	for _, n := range nodes {
		n.oldClock, n.wrongBy = true, by
		c.w.after(c.r.log(100*millisecond, 3*second), nil, func() { c.upgrade(n) })
	}
}

func (c *clockFaults) upgrade(n *node) {
	if !n.oldClock {
		return
	}
	if n.up {
		n.outages += b2u(c.r.chance(0.5))
		n.die(n.store.Unsynced(), c.r.around(20*millisecond))
	}
	n.oldClock, n.wrongBy = false, 0
}

// start begins the steps.
func (c *clockFaults) start() {
	if c == nil {
		return
	}
	every := c.r.log(200*millisecond, 3*second)
	var next func()
	next = func() {
		if c.w.phase == chaos && c.takeStep() {
			c.step()
			c.w.after(c.r.around(every), nil, next)
		}
	}
	c.w.after(c.r.around(every), nil, next)
}

// takeStep reports whether a wall clock may take one more step.
func (c *clockFaults) takeStep() bool {
	if c == nil {
		return true
	}
	c.left--
	return c.left >= 0
}

// step gives one victim or all victims a new time, each after a delay of its own. Some victims are killed or rebooted at that moment.
func (c *clockFaults) step() {
	w, r, nodes := c.w, c.r, c.victims
	if r.chance(0.2) {
		nodes = []*node{oneOf(r, nodes...)}
	}
	by := oneOf[Time](r, 1, 1, -1) * r.log(2*second, oneOf(r, 20*second, maxClockError))
	if nodes[0].wrongBy != 0 && r.chance(0.6) {
		by = 0
	}
	spread, dying := oneOf(r, 0, 20*millisecond, 500*millisecond), oneOf(r, 0, 0, 0, 0.3, 1)
	for _, n := range nodes {
		w.after(r.around(spread), nil, func() {
			if w.phase != chaos {
				return
			}
			n.wrongBy = by
			w.trace.line(w.now, n.index, onFault, [3]uint64{uint64(faultClockStep), uint64(by), 0}, func() string {
				return fmt.Sprintf("the wall clock is wrong by %d ms", by/millisecond)
			})
			if r.chance(dying) {
				n.crash(r, r.log(5*millisecond, second))
			}
		})
	}
}

// end makes the wall clocks right, and leaves the rest to the nodes.
func (c *clockFaults) end() {
	c.healed = c.w.now
	for _, n := range c.w.nodes {
		c.upgrade(n)
		n.steady()
		n.wrongBy = 0
	}
}

// noteRing records whether the victims are a minority of a node's ring.
func (c *clockFaults) noteRing(d *ring.Document) {
	wrong := 0
	for _, n := range c.victims {
		wrong += int(b2u(d.Member(ring.NodeID(n.id)) != nil))
	}
	c.outvoted = c.outvoted || 2*wrong >= len(d.Members)
}

// mayUseWrongTime reports whether docs/consistency.md allows some node to have followed a wrong clock.
func (c *clockFaults) mayUseWrongTime() bool { return c != nil && (c.outvoted || c.misled) }

func (w *world) trueMillis() int64 { return wallStart + int64(w.now/millisecond) }

// checkLead is I71: wrong clocks and stores of a minority take no other node further ahead than the accepted drift. A victim is protected
// too, unless a victim was misled. Until then, I22 also checks each TTL exactly.
func (c *clockFaults) checkLead(n *node) {
	w := c.w
	if c.outvoted || c.misled && slices.Contains(c.victims, n) {
		return
	}
	w.totals.effects[leadsChecked]++
	lead := Time(n.clock.Times().Read-w.trueMillis()) * millisecond
	if lead > w.fastest+w.now*Time(w.plan.rate)/1e6+w.plan.maxDrift+2*Time(hlc.Ahead) {
		w.fail("I71 minority", -1, "node %d is %d ms ahead, though most clocks are right", n.index, lead/millisecond)
	}
}

// corrected is I70: soon after the wall clocks are right, all members have the right time in one era, and take clients.
func (c *clockFaults) corrected() bool {
	if c == nil {
		return true
	}
	w := c.w
	var eras []object.Era
	for _, n := range w.nodes {
		if !c.serves(n) {
			continue
		}
		t, a := n.clock.Times(), n.poller.agreement
		eras = append(eras, t.Era)
		if n.clock.Agree(t.Present, w.trueMillis()) && n.clock.Agree(t.Read, w.trueMillis()) && t.Era == eras[0] && a.Ready() {
			w.totals.effects[erasEntered] += b2u(t.Era > 0)
			continue
		}
		if w.now-max(c.healed, n.poller.began) > maxCorrection {
			w.fail("I70 time", -1, "the wall clocks are right, and node %d has %+v; eras %v, ready %t", n.index, t, eras, a.Ready())
		}
		return false
	}
	return true
}

// stampLead returns how far the latest stamp is ahead of the right time. Readings only count on until the time has caught up.
func (c *clockFaults) stampLead() (lead Time) {
	if c == nil {
		return 0
	}
	for _, n := range c.w.nodes {
		if c.serves(n) {
			lead = max(lead, Time(n.clock.Times().Read-c.w.trueMillis())*millisecond)
		}
	}
	return lead
}

// serves reports whether a node is a running member.
func (c *clockFaults) serves(n *node) bool {
	return n.up && !n.stopped && len(n.parts) > 0 && c.w.doc.Member(ring.NodeID(n.id)) != nil
}

// catchUp heals the clocks of a run without the feature clocks. They cannot go back, so the right time catches up with all of them.
func (w *world) catchUp() {
	for _, n := range w.nodes {
		n.steady()
		reached := n.ceiling.Millis()
		if n.up {
			reached = max(reached, n.clock.Read().Millis())
		}
		w.ahead = max(w.ahead, Time(reached-wallStart)*millisecond-w.now)
	}
}
