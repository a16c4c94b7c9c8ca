package sim

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/quorum"
)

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

// A power run has lazy disks, and all its nodes lose power at once, again and again. It has ledgers at QUORUM: counters between which
// transactions move money. Single increments of the same counters run in between. They are not synced, and may be lost.

// coin is the unit of transfers. All other increments add 1, and never add up to a coin. So a counter shows its balance whichever of them are lost.
const coin = 1 << 20

// addLedgers adds the groups of a power run. The first ledger lies in several slots, and the second ledger in one slot.
func (p *plan) addLedgers(r rng, without FaultSet) {
	if !p.has(featurePower) {
		return
	}
	p.ops, p.maxDrift = min(p.ops, 400), 600*second                       // each start moves clocks on
	p.clients, p.think = min(p.clients, 2), max(p.think, 400*millisecond) // the syncs of a busy node leave nothing to lose
	p.scatterGroup(r, p.addLedger(r))
	p.addLedger(r)
	if r.chance(0.7) {
		p.calmDown()
	}
	if !without.has(faultBlackout) {
		p.register.cuts = second
	}
}

// calmDown makes faults rare. Among many faults, few transactions get as far as their commit.
func (p *plan) calmDown() {
	p.loss, p.register.duels = p.loss/10, 5*p.register.duels
	for f := range faultScheduled {
		if !p.early.has(f) {
			p.faults[f].every *= 10
		}
	}
}

func (p *plan) addLedger(r rng) group {
	g, slot := group{level: atQuorum, ledger: true}, p.keys[r.IntN(p.common)].slot
	for range r.between(2, maxGroup) {
		k := keyPlan{class: classCounter, name: []byte("account" + strconv.Itoa(len(p.keys))), slot: slot, group: len(p.register.groups) + 1}
		g.keys = append(g.keys, p.addKey(k))
	}
	p.register.groups = append(p.register.groups, g)
	return g
}

// makeTransfer adds coins to the increments of an operation, which sum to zero.
func makeTransfer(r rng, commands []command) {
	payer := slices.IndexFunc(commands, func(c command) bool { return c.verb == verbIncr })
	for i := payer + 1; i < len(commands); i++ {
		if commands[i].verb == verbIncr {
			amount := coin * int64(r.between(1, 9999))
			commands[i].n += amount
			commands[payer].n -= amount
		}
	}
}

// cutAllPower sends a transfer, and cuts the power of all nodes during it or soon after it. Meanwhile an owner may miss the transfer, and get
// one of its rows inside a later increment.
func (t transactor) cutAllPower() {
	w, r := t.w, t.r
	keys := oneOf(r, w.plan.register.groups[1:]...).keys
	trip := 2*(w.plan.netMin+w.plan.netMean) + w.plan.syncMean
	key, deaf := oneOf(r, keys...), oneOf(r, w.replicasOf(oneOf(r, keys...))...)
	// The audit takes the ballots, whose first versions are synced.
	t.audit(keys, func() {
		if r.chance(0.4) {
			w.cut(r.around(4*trip), func(_, to *node) bool { return to == deaf })
		}
		t.guest(t.anyNode(), t.onAll(key), func() {
			t.guest(t.anyNode(), []command{{verb: verbIncr, key: oneOf(r, keys...), n: 1}}, nil)
		})
		w.after(r.around(oneOf(r, 2*trip, 5*trip, 12*trip, 12*trip+150*millisecond)), nil, func() { t.blackout(keys) })
	})
}

// blackout stops all nodes. Each keeps none, some or all of its unsynced batches. Some nodes return late, so the others decide without them.
func (t transactor) blackout(keys []int) {
	w, r := t.w, t.r
	if w.phase != chaos {
		return
	}
	w.totals.Faults[faultBlackout]++
	w.totals.effects[powerCuts]++
	for _, n := range w.nodes {
		if n.up {
			unsynced := n.store.Unsynced()
			n.die(oneOf(r, 0, 0, r.IntN(unsynced+1), unsynced), oneOf(r, 5*millisecond, 5*millisecond, 400*millisecond))
		}
	}
	for range 2 {
		w.after(r.around(300*millisecond), nil, func() {
			t.guest(t.anyNode(), []command{t.draw(oneOf(r, keys...), false)}, func() { t.audit(keys, nil) })
		})
	}
}

// audit reads all accounts of a ledger in one operation. If that succeeds, then is called; it may be nil.
func (t transactor) audit(keys []int, then func()) {
	commands := t.onAll(keys[0])
	for i := range commands {
		commands[i] = command{verb: verbGet, key: commands[i].key}
	}
	t.guest(t.anyNode(), commands, then)
}

// checkLedger is I44: the balances add up to zero for each operation that has seen all accounts, and in the final reads. The check looks at
// values and not at stamps, since a later increment carries a transfer's amount under its own stamp.
func (g *group) checkLedger(w *world) {
	final := make([]int64, len(g.keys))
	for _, rec := range w.records {
		if w.plan.groupOf(rec.commands[0].key) != g || rec.outcome != succeeded {
			continue
		}
		var seen []int64
		for i := range rec.results {
			if res := &rec.results[i]; res.looked {
				seen = append(seen, res.saw.number)
			}
		}
		if rec.client < 0 {
			final[slices.Index(g.keys, rec.commands[0].key)] = seen[0]
		}
		if len(seen) < len(g.keys) {
			continue
		}
		w.totals.audits++
		if sum := coinsOf(seen); sum != 0 {
			w.fail("I44 ledger", g.keys[0], "the balances add up to %d: %v", sum, rec)
		}
	}
	if sum := coinsOf(final); sum != 0 {
		w.fail("I44 ledger", g.keys[0], "the final balances add up to %d", sum)
	}
}

func coinsOf(counters []int64) (sum int64) {
	for _, n := range counters {
		sum += (n &^ (coin - 1)) / coin
	}
	return sum
}
