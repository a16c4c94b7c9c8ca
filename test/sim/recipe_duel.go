package sim

import (
	"github.com/rondokv/rondo/cluster/wire"
)

// duel disturbs the register of a group at the moments that the faults of a run seldom hit.
func (t transactor) duel() {
	w, r := t.w, t.r
	key := oneOf(r, oneOf(r, w.plan.register.groups...).keys...)
	if w.now < w.truce {
		return
	}
	if w.plan.has(featureSpans) && r.chance(0.8) {
		t.layAmbush(key)
		return
	}
	owners := w.replicasOf(key)
	if len(owners) < 2 {
		return
	}
	trip := 2*(w.plan.netMin+w.plan.netMean) + w.plan.syncMean
	lasts := r.around(12 * trip)
	w.totals.Faults[faultDuel]++
	w.trace.line(w.now, owners[0].index, onFault, [3]uint64{uint64(faultDuel), uint64(key), uint64(lasts)}, faultDuel.String)
	switch r.IntN(5) {
	case 0, 1:
		t.rivals(key, lasts, trip)
	case 2:
		t.withhold(key, lasts)
	case 3:
		t.guest(owners[0], t.commands(key, false), func() { t.cutPower(key, r.around(trip)*Time(r.IntN(3))) })
	default: // the leader dies, or stands still, in the middle of a transaction
		t.guest(t.anyNode(), t.commands(key, false), nil)
		w.after(r.around(2*trip), nil, func() {
			switch {
			case w.phase != chaos:
			case r.chance(0.5):
				owners[0].crash(r, lasts)
			default:
				owners[0].pause(lasts)
				t.rivals(key, lasts, trip)
			}
		})
	}
}

// rivals lets two owners lead at once. Each of them hears only some of the other owners, and both have clients.
func (t transactor) rivals(key int, lasts, trip Time) {
	w, r := t.w, t.r
	owners := w.replicasOf(key)
	if len(owners) < 2 {
		return
	}
	a, b, deaf := owners[0], owners[1], oneOf(r, owners...)
	t.guest(a, t.commands(key, false), nil)
	w.after(r.around(trip), nil, func() {
		if w.phase != chaos {
			return
		}
		w.cut(lasts, func(from, to *node) bool { return from == a && to == b || from == b && to == a })
		w.cut(lasts/2, func(from, to *node) bool { return from == a && to == deaf })
		b.suspect(a, w.now+lasts)
		for range 6 {
			w.after(r.around(lasts/2), nil, func() { t.guest(oneOf(r, a, b), t.commands(key, r.chance(0.4)), nil) })
		}
	})
}

// withhold keeps the rows of committed transactions from some owners, or from all, while their entries get through.
func (t transactor) withhold(key int, lasts Time) {
	w, r := t.w, t.r
	owners := w.replicasOf(key)
	for _, n := range owners[1:] {
		if l := w.link(owners[0], n); r.chance(0.7) {
			l.sheds = 1
			w.after(lasts, nil, func() { l.sheds = 0 })
		}
	}
	t.guest(owners[0], t.commands(key, false), func() {
		if r.chance(0.5) {
			owners[0].pause(lasts)
		}
		for range 3 {
			w.after(r.around(lasts/4), nil, func() { t.guest(oneOf(r, owners...), t.commands(key, true), nil) })
		}
	})
}

// cutPower crashes most owners of a key in a while, and reads the key when they are back. The first owner stays down for longer.
func (t transactor) cutPower(key int, in Time) {
	w, r := t.w, t.r
	w.after(in+oneOf(r, 0, 120*millisecond), nil, func() {
		if w.phase != chaos {
			return
		}
		for i, n := range w.replicasOf(key) {
			if down := 5 * millisecond; i == 0 {
				n.crash(r, oneOf(r, down, 300*millisecond))
			} else if r.chance(0.8) {
				n.crash(r, down)
			}
		}
		w.after(100*millisecond, nil, func() { t.guest(t.anyNode(), t.commands(key, true), nil) })
	})
}

// ambush is a duel in a transaction over several slots. At one of its steps a node fails: the coordinator, the primary that gets the step,
// or the primary of another slot. Other clients then use the keys.
type ambush struct {
	transactor
	at          wire.StepKind // 0: it has struck
	lasts, trip Time
}

// layAmbush sends an operation on all keys of a group, with an ambush.
func (t transactor) layAmbush(key int) {
	w, r, n := t.w, t.r, t.anyNode()
	a := &ambush{transactor: t, trip: 2*(w.plan.netMin+w.plan.netMean) + w.plan.syncMean}
	a.at = oneOf(r, wire.StepLock, wire.StepCheck, wire.StepPrepare, wire.StepPrepare, wire.StepCommit, wire.StepCommit, wire.StepFinish, wire.StepForget)
	a.lasts = r.around(oneOf(r, 12*a.trip, 400*millisecond))
	if c := t.admit(n); c != nil {
		c.ambush = a
		t.send(n, c, t.onAll(key))
	}
}

// watch is called for each step that a task sends. key lies in the step's slot.
func (a *ambush) watch(t *task, step wire.StepKind, key int) {
	if step != a.at {
		return
	}
	w, r := a.w, a.r
	a.at = 0
	other := oneOf(r, t.rec.commands...).key
	if w.plan.groupOf(key) == nil { // the slot of a home
		key = other
	}
	w.after(oneOf(r, 0, r.around(a.trip/2), r.around(a.trip), r.around(2*a.trip)), nil, func() {
		if w.phase != chaos {
			return
		}
		a.strike(oneOf(r, t.node, w.replicasOf(key)[0], w.replicasOf(other)[0]), other)
		for range 4 {
			w.after(r.around(oneOf(r, a.trip, a.lasts)), nil, func() {
				a.guest(a.anyNode(), a.commands(oneOf(r, key, other), r.chance(0.5)), nil)
			})
		}
	})
}

func (a *ambush) strike(victim *node, key int) {
	w, r := a.w, a.r
	w.totals.Faults[faultDuel]++
	w.totals.Ambushes++
	w.truce = w.now + 2*a.lasts + 300*millisecond // or hardly a transaction would find all its slots in working order
	w.trace.line(w.now, victim.index, onFault, [3]uint64{uint64(faultDuel), uint64(key), uint64(a.lasts)}, faultDuel.String)
	switch r.IntN(6) {
	case 0, 1:
		victim.crash(r, oneOf(r, 5*millisecond, a.lasts))
		return
	case 2:
		a.cutPower(key, 0)
		return
	case 3:
		victim.pause(a.lasts)
	case 4:
		w.cut(a.lasts, func(from, to *node) bool { return from == victim || to == victim })
	default: // its requests take effect, and it never learns that
		w.cut(a.lasts, func(_, to *node) bool { return to == victim })
	}
	for _, n := range w.nodes {
		if n != victim && r.chance(0.7) {
			n.suspect(victim, w.now+a.lasts)
		}
	}
}

// A streak is transactions over several slots, one after the other, of which the last meets an ambush. Coordinators carry votes only
// among healthy replicas that have ballots, free keys and equal rows. Other runs are seldom that calm.

// addStreaks makes a run calm between its ambushes. It gives the group at QUORUM a twin in the same slots, so their streaks share registers.
func (p *plan) addStreaks(r rng) {
	if !p.has(featureStreaks) {
		return
	}
	p.calmDown()
	p.clients, p.think = min(p.clients, 2), max(p.think, 400*millisecond)
	if p.has(featureLazy) { // only a ledger can be at QUORUM
		return
	}
	p.addGroup(r, atQuorum)
	first, twin := p.register.groups[1].keys, p.register.groups[2].keys
	for i, key := range twin {
		p.keys[key].slot = p.keys[first[i%len(first)]].slot
	}
}

// scheduleStreaks lets streaks follow each other on each group at QUORUM.
func (t transactor) scheduleStreaks() {
	w := t.w
	trip := 2*(w.plan.netMin+w.plan.netMean) + w.plan.syncMean
	for _, g := range w.plan.register.groups {
		if g.linear() {
			continue
		}
		var busyUntil Time // a transaction that fails gets this long to clear up
		w.repeat(t.r, 8*trip+10*millisecond, func() {
			if w.now < busyUntil {
				return
			}
			busyUntil = w.now + 2*second
			if key := oneOf(t.r, g.keys...); t.r.chance(0.1) {
				t.layAmbush(key)
			} else {
				t.guest(t.anyNode(), t.onAll(key), func() { busyUntil = w.now + 4*trip })
			}
		})
	}
}
