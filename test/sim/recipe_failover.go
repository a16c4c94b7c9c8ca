package sim

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
)

// A recovery run recovers all that a real node does. Its recipe makes the primary of a key fail during a write.

// stageFailovers adds the recipe of a recovery run.
func (p *plan) stageFailovers(r rng, without FaultSet) {
	if !p.has(featureRecovery) {
		return
	}
	p.failovers, p.replicas = !without.has(faultDuel), oneOf(r, 3, 3, 3, 4)
	const ownFaults = 1<<featureDuels | 1<<featureStreaks | 1<<featurePower // Without cannot turn these off beside the failovers
	p.onlyFailovers = without|1<<faultDuel == 1<<faultEnd-1 && p.featureSet&ownFaults == 0
	p.addMembers(r, p.replicas)
	p.clients, p.ops, p.think, p.deadline = 2, 900, 300*millisecond, 300*millisecond
	p.hurried, p.unasked, p.skew, p.rate, p.hintBytes = 0, false, 0, 0, 0
	p.netMin, p.netMean, p.syncMean = 100*microsecond, r.log(100*microsecond, 2*millisecond), r.log(50*microsecond, millisecond)
	p.detect, p.maxDrift = r.log(10*millisecond, 40*millisecond), 60*second // each start moves clocks on
	p.limits.InFlight, p.limits.Speculate = 0, timing.Millisecond
}

// addRecoveredKeys adds the keys whose plain SETs and pops leave receipts.
func (p *plan) addRecoveredKeys() {
	p.recovered = len(p.keys)
	for i, class := range []class{classText, classText, classQueue} {
		name := append([]byte("recovered"+class.String()), fieldName(i))
		p.addKey(keyPlan{class: class, name: name, slot: p.keys[0].slot, receipts: true})
	}
}

// failover is the recipe of a recovery run. It is a client that is busy until its last round has ended.
type failover struct {
	transactor
	client client
	trip   Time
	open   int // the round's operations and faults that have not ended
}

func (f *failover) start() {
	p := f.w.plan
	f.trip, f.client.busy = 2*(p.netMin+p.netMean)+p.syncMean, true
	f.w.clients = append(f.w.clients, &f.client)
	f.rest()
}

// rest starts the nodes that are down, and begins the next round when all detectors have noticed.
func (f *failover) rest() {
	w := f.w
	for _, n := range w.nodes {
		if n.mayStart() {
			n.start()
		}
	}
	w.after(12*w.plan.detect, nil, func() {
		if w.opsLeft > 0 && w.now < maxChaos {
			f.after(0, f.round)
			return
		}
		f.client.busy = false
		w.clientDone()
	})
}

// after makes an event a part of the round.
func (f *failover) after(in Time, do func()) {
	f.open++
	f.w.after(in, nil, func() {
		do()
		f.ended(nil)
	})
}

func (f *failover) ended(*record) {
	f.open--
	if f.open == 0 {
		f.w.after(0, nil, f.rest)
	}
}

func (f *failover) round() {
	groups := f.w.plan.register.groups
	if f.w.ring.Replicas() < 3 { // the ring has shrunk
		return
	}
	key := oneOf(f.r, groups[oneOf(f.r, 0, len(groups)-1, len(groups)-1)].keys...) // no vote on the first group is decisive, since it is at LINEAR
	switch f.r.IntN(10) {
	case 0, 1:
		f.isolateVote(key)
	case 2:
		f.suspectHome(key)
	case 3, 4:
		f.contend()
	default:
		f.failPrimary()
	}
}

// suspectHome makes a node repeat a burst of transactions while their home still works on the first tries.
func (f *failover) suspectHome(key int) {
	w := f.w
	lowest := slices.MinFunc(w.plan.groupOf(key).keys, func(a, b int) int { return cmp.Compare(w.plan.keys[a].slot, w.plan.keys[b].slot) })
	owners := w.replicasOf(lowest)
	leader, origin := owners[0], oneOf(f.r, owners[1:]...)
	f.burst(origin, key)
	f.after(f.r.around(20*f.trip), func() { origin.suspect(leader, w.now+f.trip) })
}

// failPrimary sends a write whose primary fails. Sometimes another client uses the key during the recovery.
func (f *failover) failPrimary() {
	w, r := f.w, f.r
	text, list, side := w.plan.recovered, w.plan.recovered+2, oneOf(r, int64(-1), 1)
	key := oneOf(r, text, text, text+1, list, list, -1, -1, -1, -1)
	write, other := []command{{verb: verbSet, key: key}}, command{verb: verbGetSet, key: key}
	switch key {
	case text:
	case text + 1:
		write = append(write, command{verb: verbSet, key: text})
	case list:
		write[0], other = command{verb: verbPop, key: list, n: side}, command{verb: verbPush, key: list, n: side}
		f.write(f.anyNode(), other)
	default:
		key = oneOf(r, oneOf(r, w.plan.register.groups...).keys...)
		write[0], other = f.draw(key, false), f.draw(key, false)
	}
	f.after(10*f.trip, func() {
		if w.ring.Replicas() < 3 {
			return
		}
		n := f.disturb(w.replicasOf(key))
		f.write(n, write...)
		if w.plan.groupOf(key) != nil && r.chance(0.5) {
			f.burst(n, key)
		}
		if r.chance(0.6) {
			f.after(8*f.trip+r.around(w.plan.deadline/2), func() { f.write(n, other) })
		}
	})
}

// guest returns a client for one operation of the round; nil if none can be sent.
func (f *failover) guest(n *node) *client {
	c := f.admit(n)
	if c != nil {
		f.open++
		c.told = f.ended
	}
	return c
}

// write sends one operation. A write of two keys outside the groups is a transaction at ALL. Most pops are below QUORUM, so that
// they need a renewal.
func (f *failover) write(n *node, commands ...command) {
	w, c := f.w, f.guest(n)
	switch {
	case c == nil:
	case w.plan.groupOf(commands[0].key) != nil:
		f.send(n, c, commands)
	default:
		levels := [2]quorum.Choice{atQuorum, atQuorum}
		if len(commands) > 1 {
			levels[1].Level = quorum.All
		} else if commands[0].verb == verbPop && f.r.chance(0.8) {
			levels[1] = oneOf(f.r, atOne, sloppily)
		}
		rec := w.invoke(c.index, n, commands, levels, false, w.plan.deadline)
		rec.transacts = true
		w.begin(n, rec, c)
	}
}

// burst sends several transactions on all keys of a group to one node at once.
func (f *failover) burst(n *node, key int) {
	w := f.w
	levels := [2]quorum.Choice{atLinear, w.plan.groupOf(key).level}
	for range f.r.between(4, 8) {
		if c := f.guest(n); c != nil {
			c.coordinate(n, w.invoke(c.index, n, f.onAll(key), levels, true, w.plan.deadline))
		}
	}
}

// disturb prepares the failure of the first replica, and returns the node to which the client is to send its write.
func (f *failover) disturb(replicas []*node) (origin *node) {
	w, r, primary := f.w, f.r, replicas[0]
	origin = oneOf(r, slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == primary || w.doc.Member(n.place.ID) == nil })...)
	lasts, kind := r.around(w.plan.deadline), r.IntN(8)
	w.totals.Faults[faultDuel]++
	w.trace.line(w.now, primary.index, onFault, [3]uint64{uint64(faultDuel), uint64(kind), uint64(lasts)}, faultDuel.String)
	f.after(lasts+8*f.trip, func() {})
	switch kind {
	case 0: // the primary stands still
		f.after(r.around(f.trip), func() { primary.pause(lasts) })
	case 1: // the client's own node is the primary, and gets no acks
		f.after(r.around(f.trip), func() { w.cut(lasts, func(_, to *node) bool { return to == primary }) })
		return primary
	case 2, 3: // the write is still on its way when the client's node gives up on the primary
		l := w.link(origin, primary)
		l.late = w.plan.deadline / 3
		f.after(microsecond, func() {
			l.late = 0
			origin.suspect(primary, w.now+oneOf(r, f.trip, lasts))
		})
	default:
		f.kill(origin, replicas)
	}
	return origin
}

// kill crashes the primary before its reply, and before its rows have reached some replicas. Sometimes a second replica crashes too.
func (f *failover) kill(origin *node, replicas []*node) {
	w, r, primary := f.w, f.r, replicas[0]
	in, share := r.around(4*f.trip), oneOf(r, 0, 0.5, 1, 1)
	w.cut(in+microsecond, func(from, to *node) bool { return from == primary && to == origin })
	for _, n := range replicas[1:] {
		w.link(primary, n).sheds = float64(b2u(r.chance(share)))
	}
	if r.chance(0.25) { // a fallback gets the rows of that replica
		primary.suspect(oneOf(r, replicas[1:]...), w.now+in)
	}
	f.after(in, func() {
		const untilRest = 10 * maxChaos
		primary.crash(r, untilRest)
		for _, n := range replicas[1:] {
			w.link(primary, n).sheds = 0
		}
		if r.chance(0.25) {
			oneOf(r, replicas[1:]...).crash(r, oneOf(r, 5*millisecond, 5*millisecond, untilRest))
		}
	})
}
