package sim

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
