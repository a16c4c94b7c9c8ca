package sim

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
