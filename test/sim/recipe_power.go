package sim

import (
	"slices"
	"strconv"
)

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
