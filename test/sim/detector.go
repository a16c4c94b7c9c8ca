package sim

import (
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
)

// detector is a node's view of which nodes are alive: slow, wrong at times, and different from the others' views.
type detector struct {
	interval Time
	confirm  int    // checks in a row until the view changes
	dead     uint64 // bit by node: thought dead
	doubts   []int  // checks in a row that contradict the view
	until    []Time // suspected without reason until then
}

func (d *detector) init(n *node) {
	w := n.w
	d.interval = w.plan.detect * Time(1+n.random.IntN(3))
	d.confirm = 1 + n.random.IntN(3)
	places := len(w.plan.members) + len(w.plan.spares)
	d.doubts, d.until = make([]int, places), make([]Time, places)
}

// alive reports whether the node takes another for alive. It always takes itself for alive.
func (n *node) alive(other *node) bool {
	return other == n || other != nil && n.dead>>other.index&1 == 0
}

// linked reports whether the link to another node is thought to work. A broken link is noticed when the other node is found dead.
func (n *node) linked(other *node) bool {
	w := n.w
	return n.alive(other) || other != nil && other.up && other.pausedUntil <= max(w.now, other.hiccupUntil) &&
		(w.phase != chaos || w.link(n, other).cuts == 0 && w.link(other, n).cuts == 0)
}

// startDetector starts the detector. Runs with stable views have none.
func (n *node) startDetector() {
	if n.w.plan.profile == ProfileChaos {
		n.w.after(n.random.around(n.interval), nil, n.detect)
	}
}

func (n *node) detect() {
	w := n.w
	for _, other := range w.nodes {
		if other == n || !n.up || n.pausedUntil > w.now || !other.present {
			continue
		}
		reachable := other.up && other.pausedUntil <= w.now && n.until[other.index] <= w.now &&
			(w.phase != chaos || w.link(n, other).cuts == 0 && w.link(other, n).cuts == 0)
		if reachable == n.alive(other) {
			n.doubts[other.index] = 0
			continue
		}
		if n.doubts[other.index]++; n.doubts[other.index] < n.confirm && w.phase == chaos {
			continue
		}
		n.doubts[other.index] = 0
		n.view(other, reachable)
	}
	w.after(n.interval, nil, n.detect)
}

// view changes whether the node takes another for alive.
func (n *node) view(other *node, alive bool) {
	if n.alive(other) == alive {
		return
	}
	n.w.totals.Views++
	n.dead ^= 1 << other.index
	n.w.trace.line(n.w.now, n.index, onView, [3]uint64{uint64(other.index), n.dead, 0}, nil)
	n.look()
	if alive {
		n.w.chaser.greet(n)
	}
	for p := range n.parts {
		if alive {
			n.arm(p) // hints for it may go now
			continue
		}
		n.step(p, func(part *dynamo.Partition) { part.Unreachable(n.time(), other.id) })
	}
}

// suspect takes another node for dead, at once and for a while, whatever it does.
func (n *node) suspect(other *node, until Time) {
	if !n.up || n.pausedUntil > n.w.now {
		return
	}
	n.until[other.index] = max(n.until[other.index], until)
	n.view(other, false)
}

// holdsDown reports whether the node avoids another node that is up.
func (n *node) holdsDown(other *node) bool {
	return other != nil && other.up && n.until[other.index] > n.w.now
}

// refused reports whether a connection to another node would be refused at once: its process is gone.
func (n *node) refused(other *node) bool { return !other.up && n.confirm == 1 }

// unreachable handles a broken connection.
func (n *node) unreachable(other *node) {
	if !other.up {
		n.view(other, false)
	}
}

func (w *world) nodeName(id object.NodeID) string {
	if n := w.nodeOf(id); n != nil {
		return "n" + strconv.Itoa(n.index)
	}
	return "?"
}

// sickView is a node's view of the states that the nodes have announced.
type sickView map[object.NodeID]sickness.State

// lateness says until when a node takes a peer for overdue, and for late.
type lateness struct{ overdue, late Time }

func (n *node) sicknessOf(id object.NodeID) sickness.State {
	if s := n.sickness[id]; s.Sick() || n.lateness[id].late <= n.w.now {
		return s
	}
	return sickness.Late
}

func (n *node) sick(id object.NodeID) bool    { return n.sicknessOf(id).Sick() }
func (n *node) overdue(id object.NodeID) bool { return n.w.now < n.lateness[id].overdue }

func (p *plan) drawSickness(r rng) {
	if p.has(featureSick) {
		p.sickness = faultPlan{every: r.log(100*millisecond, 2*second), lasts: r.log(50*millisecond, 3*second)}
	}
	if p.has(featureLate) {
		p.lateness = faultPlan{every: r.log(20*millisecond, second), lasts: r.log(5*millisecond, 700*millisecond)}
	}
}

// sickNodes makes nodes sick, also several at once and without a cause. Each node hears of it at its own time, or never.
type sickNodes struct {
	w *world
	r rng
}

func (s sickNodes) schedule() {
	if every := s.w.plan.sickness.every; every > 0 {
		s.w.after(s.r.around(every), nil, s.strike)
	}
}

func (s sickNodes) strike() {
	w, r := s.w, s.r
	if w.phase != chaos {
		return
	}
	n, lasts := w.nodes[r.IntN(len(w.nodes))], r.around(w.plan.sickness.lasts)
	cause := oneOf(r, sickness.DiskFull, sickness.DiskSlow, sickness.CPUStarved)
	w.totals.effects[sickened]++
	w.trace.line(w.now, n.index, onFault, [3]uint64{uint64(faultSick), uint64(cause), uint64(lasts)}, faultSick.String)
	if !w.plan.handovers && r.chance(0.7) {
		s.impair(n, cause, lasts)
	}
	for _, observer := range w.nodes {
		if observer != n && r.chance(0.1) {
			continue
		}
		delay := r.around(lasts / 8)
		w.after(delay, nil, func() { s.announce(observer, n, cause) })
		w.after(delay+lasts, nil, func() { s.announce(observer, n, sickness.CatchingUp) })
		w.after(delay+lasts+lasts/4, nil, func() { s.announce(observer, n, sickness.Healthy) })
	}
	s.schedule()
}

func (s sickNodes) impair(n *node, cause sickness.State, lasts Time) {
	w := s.w
	switch cause {
	case sickness.DiskFull:
		n.fullUntil, n.fullShare = max(n.fullUntil, w.now+lasts), 1
	case sickness.DiskSlow:
		n.slowUntil = max(n.slowUntil, w.now+lasts)
	default:
		const stops = 8
		for i := range Time(stops) {
			w.after(i*lasts/stops, n, func() {
				if w.phase == chaos {
					n.pause(lasts / (stops + 1))
				}
			})
		}
	}
}

func (s sickNodes) announce(observer, n *node, state sickness.State) {
	if s.w.phase != chaos {
		return // see cure
	}
	observer.sickness[n.id] = state
	if !observer.up || observer.pausedUntil > s.w.now {
		return
	}
	for p := range observer.parts {
		observer.step(p, func(part *dynamo.Partition) { part.TakeOver(observer.time()) })
	}
}

// cure ends all sickness when the faults end.
func (s sickNodes) cure() {
	for _, n := range s.w.nodes {
		clear(n.sickness)
		clear(n.lateness)
	}
}

// latePeers lets some nodes judge a peer late, each at its own time. Often the peer is not slow at all.
type latePeers struct {
	w *world
	r rng
}

func (l latePeers) schedule() {
	if every := l.w.plan.lateness.every; every > 0 {
		l.w.after(l.r.around(every), nil, l.strike)
	}
}

func (l latePeers) strike() {
	w, r := l.w, l.r
	if w.phase != chaos {
		return
	}
	peer, lasts, share := w.nodes[r.IntN(len(w.nodes))], r.around(w.plan.lateness.lasts), oneOf(r, 0.3, 0.7, 1)
	w.trace.line(w.now, peer.index, onFault, [3]uint64{uint64(faultSick), uint64(sickness.Late), uint64(lasts)}, func() string { return "late" })
	if r.chance(0.3) && peer.pausedUntil <= w.now && !w.plan.onlyHiccups { // there, two pauses must not add up
		peer.pause(min(lasts, unnoticedPause))
		peer.hiccupUntil = peer.pausedUntil
	}
	for _, observer := range w.nodes {
		if observer != peer && r.chance(share) {
			w.after(r.around(10*millisecond), observer, func() {
				observer.judge(peer, lateness{overdue: w.now + lasts, late: w.now + lasts + r.around(lasts)})
			})
		}
	}
	l.schedule()
}

// unnoticedPause is a pause that neither the node nor the failure detectors of its peers notice.
const unnoticedPause = 150 * millisecond
