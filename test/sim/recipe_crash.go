package sim

import "github.com/rondokv/rondo/cluster/quorum"

// snatch takes a node away right after somebody was shown what it has not synced: a write of a primary with a slow disk reaches
// some of the others or none, is read, and is gone from the primary.
func (w *world) snatch(r rng) {
	key := r.IntN(w.plan.common)
	replicas := w.replicasOf(key)
	if len(replicas) < 3 || !replicas[0].up {
		return
	}
	victim, rest := replicas[0], replicas[1:]
	lasts := 100*millisecond + Time(r.Int64N(int64(400*millisecond)))
	victim.slowUntil = max(victim.slowUntil, w.now+lasts)
	share := oneOf(r, 0.5, 0.5, 1)
	one := r.chance(0.5) // one of the others has the write, and the last replica, which asks the victim first, reads it in vain
	for i, n := range rest {
		if l := w.link(victim, n); one && i == len(rest)-1 || !one && r.chance(share) {
			l.loss = 1
			w.after(2*millisecond, nil, func() { l.loss = 0 })
		}
	}
	write := oneOf(r, verbSet, verbSet, verbHSet, verbGetSet)
	switch w.plan.keys[key].class {
	case classCounter:
		write = verbIncr
	case classSiblings:
		write = verbPut
	case classText:
		write = verbSet
	}
	gone := func() {
		w.after(1, victim, func() { // not within the step that has answered
			if w.phase != chaos || victim.store.Unsynced() == 0 {
				return
			}
			victim.die(0, 2*millisecond)
			// Each replica asks another one first, and the first that asks who still has it makes it good.
			first := r.IntN(len(replicas))
			if one {
				first = len(replicas) - 1
			}
			for i := range replicas {
				w.after(5*millisecond+Time(i)*4*millisecond, nil, func() {
					w.volley(replicas[(first+i)%len(replicas)], key, r, atQuorum, 0, verbGet)
				})
			}
		})
	}
	w.volley(victim, key, r, atQuorum, 0, write)
	w.after(3*millisecond+2*(w.plan.netMin+w.plan.netMean), nil, func() {
		for _, n := range replicas {
			if one && n == victim || !one && r.chance(0.6) {
				w.call(n, key, r, [2]quorum.Choice{atQuorum, atQuorum}, gone, verbGet)
			}
		}
	})
}

// brink reads a key about when it expires by the clock of a node that is ahead, and at once at the next replica, which asks
// another one: what has expired stays so. Now and then all crash then, and those whose wall clocks are behind are back first: their
// clocks must not be.
func (w *world) brink(r rng) {
	key := r.IntN(w.plan.common)
	replicas := w.replicasOf(key)
	if len(replicas) < 3 || w.plan.keys[key].class != classText {
		if len(replicas) > 1 && w.plan.keys[key].class == classHash {
			w.reprieve(key, replicas[0], replicas[1], r)
		}
		return
	}
	at := r.IntN(len(replicas))
	fast, next := replicas[at], replicas[(at+1)%len(replicas)]
	for _, n := range w.nodes {
		n.offset = -w.plan.skew / 2
	}
	fast.offset = w.plan.skew / 2
	both := [2]quorum.Choice{atQuorum, atQuorum}
	reread := func() { w.call(next, key, r, both, nil, verbGet) }
	w.call(fast, key, r, both, func() {
		k := w.keys[key].ended
		if len(k) == 0 {
			return
		}
		last := k[len(k)-1]
		left := Time(last.rec.results[last.i].at-fast.clock.Read().UnixMilli()) * millisecond
		trip := 2 * (w.plan.netMin + w.plan.netMean)
		for i := range Time(6) {
			w.after(max(0, left-trip+i*trip/4), nil, func() { w.call(fast, key, r, both, reread, verbGet) })
		}
		if r.chance(0.4) {
			w.after(max(0, left)+4*trip+5*millisecond, nil, func() { w.restart(fast, replicas, key, r) })
		}
	}, verbSetEx)
}

// reprieve lets a PERSIST of a hash come late to a node that has taken the expiry for passed, and has written an element since.
func (w *world) reprieve(key int, a, b *node, r rng) {
	late, trip := w.link(b, a), 2*(w.plan.netMin+w.plan.netMean)+w.plan.syncMean
	send := func(in Time, n *node, c command) {
		w.after(in, nil, func() {
			w.callWith(n, r, [2]quorum.Choice{atOne, atOne}, nil, func(*client) command {
				c.key = key
				return c
			})
		})
	}
	expires := 5*trip + 20*millisecond
	send(0, a, command{verb: verbHSet, field: fieldName(0)})
	send(trip, a, command{verb: verbExpire, n: int64(expires / millisecond)})
	w.after(3*trip, nil, func() {
		late.holds = true
		b.suspect(a, w.now+expires)
	})
	send(3*trip+1, b, command{verb: verbPersist})
	send(2*trip+expires, a, command{verb: verbHSet, field: fieldName(1)})
	w.after(3*trip+expires, nil, func() { w.release(late) })
	send(5*trip+expires, a, command{verb: verbGet})
}

// restart lets all crash, without loss, and the one whose clock is ahead come back late.
func (w *world) restart(fast *node, replicas []*node, key int, r rng) {
	for _, n := range w.nodes {
		down := millisecond
		if n == fast {
			down = 200 * millisecond
		}
		if n.up && w.phase == chaos {
			n.die(n.store.Unsynced(), down)
		}
	}
	for i := range Time(3) {
		w.after((4+3*i)*millisecond, nil, func() {
			for _, n := range replicas {
				w.volley(n, key, r, atQuorum, 0, verbGet)
			}
		})
	}
}
