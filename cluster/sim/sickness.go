package sim

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
)

// sickView is a node's view of the states that the nodes have announced.
type sickView map[object.NodeID]sickness.State

func (v sickView) of(id object.NodeID) sickness.State { return v[id] }
func (v sickView) sick(id object.NodeID) bool         { return v[id].Sick() }

func (p *plan) drawSickness(r rng) {
	if p.has(featureSick) {
		p.sickness = faultPlan{every: r.log(100*millisecond, 2*second), lasts: r.log(50*millisecond, 3*second)}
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
	}
}
