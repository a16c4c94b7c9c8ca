package sim

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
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

// addRecoveredKeys adds the keys whose writes are recovered as on a real node.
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

// contend is the round of the recipe failover in which several clients overwrite one key while its primary dies.
func (f *failover) contend() {
	w, r := f.w, f.r
	key := w.plan.recovered
	primary := w.replicasOf(key)[0]
	origins := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == primary || w.doc.Member(n.place.ID) == nil })
	w.totals.Faults[faultDuel]++
	var dies Time
	switch r.IntN(4) {
	case 0:
		f.contendAtSilent(primary, origins)
		dies = 8 * f.trip
	case 1: // the primary runs the writes, and some replies are lost
		dies = r.around(6 * f.trip)
		deaf := oneOf(r, origins...)
		w.cut(dies+microsecond, func(from, to *node) bool { return from == primary && to == deaf })
		for range r.between(3, 6) {
			f.after(r.around(2*f.trip), func() { f.plain(oneOf(r, deaf, oneOf(r, origins...)), oneOf(r, verbSet, verbSet, verbSet, verbDel)) })
		}
	default:
		dies = f.contendUnseen(primary, origins)
	}
	f.after(dies, func() { primary.crash(r, 10*maxChaos) })
	for range r.between(1, 4) {
		f.after(dies+r.around(w.plan.deadline/2), func() { f.plain(oneOf(r, origins...), oneOf(r, verbSet, verbDel, verbGetSet, verbGet)) })
	}
	f.after(dies+3*w.plan.deadline, func() { f.plain(oneOf(r, origins...), verbGet) })
}

// contendAtSilent sends SETs to a primary that has stopped.
//
// I62: if nothing else has failed, no such SET ends with an error, however many other writes come in between.
func (f *failover) contendAtSilent(primary *node, origins []*node) {
	w, before := f.w, f.w.ring
	healthy := w.plan.onlyFailovers && f.settled()
	primary.pause(10 * maxChaos)
	for range f.r.between(3, 6) {
		n := oneOf(f.r, origins...)
		pinged := n.Observe(primary.Now()) == nil
		c := f.guest(n)
		if c == nil {
			continue
		}
		c.told = func(rec *record) {
			stayed := rec.id%leavingClients != 1 && !errors.Is(rec.err, errBroken) // neither the client nor its node has gone
			if healthy && pinged && stayed && w.ring == before {
				w.totals.contended++
				if rec.err != nil {
					w.fail("I62 overwrite", w.plan.recovered, "a majority is healthy, yet %v", rec)
				}
			}
			f.ended(rec)
		}
		f.sendPlain(n, c, verbSet)
	}
}

// settled reports whether all nodes run and reach each other, and no rows are on their way to a replica.
func (f *failover) settled() bool {
	for _, n := range f.w.nodes {
		if !n.up || n.pausedUntil > f.w.now || n.dead != 0 {
			return false
		}
		for p, part := range n.parts {
			if len(part.Hinted()) > 0 || len(f.w.ring.Moving(ring.Partition(p))) > 0 {
				return false
			}
		}
	}
	return true
}

// contendUnseen loses the rows and the receipt of a SET. Another client then sees its value at the primary, and replaces it. A repeat would
// bring the value back. It returns when the primary is to die.
func (f *failover) contendUnseen(primary *node, origins []*node) Time {
	w, r := f.w, f.r
	shed := func(share float64) {
		for _, n := range origins {
			w.link(primary, n).sheds = share
		}
	}
	shed(1)
	f.plain(oneOf(r, origins...), verbSet)
	f.after(3*f.trip, func() {
		shed(0)
		f.plain(primary, oneOf(r, verbDel, verbDel, verbGetSet, verbGet))
	})
	return 12 * f.trip
}

// plain sends one command at QUORUM on the key of the round.
func (f *failover) plain(n *node, v verb) {
	if c := f.guest(n); c != nil {
		f.sendPlain(n, c, v)
	}
}

func (f *failover) sendPlain(n *node, c *client, v verb) {
	w := f.w
	rec := w.invoke(c.index, n, []command{{verb: v, key: w.plan.recovered}}, [2]quorum.Choice{atQuorum, atQuorum}, false, w.plan.deadline)
	w.begin(n, rec, c)
}

// loneVote is a round of a recovery run. The Accept of a write reaches only the follower whose client has sent the write, and the leader gets
// no ack. So the answer rests on two votes. One fault then tests these votes, and other clients use the key.
type loneVote struct {
	*failover
	key                     int
	leader, follower, third *node
	fault                   voteFault

	since object.HLC // the write has a later stamp
	began bool       // the leader has sent the write's entry
}

type voteFault uint8

const (
	leaderCrashes   voteFault = iota // as it sends the Accept; the next ballot does not reach the follower
	followerCrashes                  // before its vote is durable; the next ballot does not reach the leader
	leaderReads                      // while the entry is open there
	acceptIsLate                     // the third owner takes a ballot first
	voteFaults      = iota
)

// isolateVote runs a loneVote on a key of a group.
func (f *failover) isolateVote(key int) {
	w, owners := f.w, f.w.replicasOf(key)
	v := &loneVote{failover: f, key: key, leader: owners[0], third: owners[1], follower: owners[2], fault: voteFault(f.r.IntN(voteFaults))}
	f.write(v.leader, f.draw(key, false)) // the first version of a ballot is never decisive
	f.after(20*f.trip, func() {
		w.vote, v.since = v, v.leader.clock.Read()
		f.write(v.follower, f.draw(key, false))
		f.after(w.plan.deadline, func() { w.vote = nil })
	})
}

// intercepts reports whether a message is lost. v may be nil.
func (v *loneVote) intercepts(from, to *node, m wire.Message) bool {
	if v == nil {
		return false
	}
	accept, ok := m.(*wire.Accept)
	if !ok || from != v.leader {
		return v.began && to == v.leader && m.Kind() == wire.KindAccepted
	}
	if !v.began && slices.ContainsFunc(accept.Entries, v.isOfWrite) {
		v.began = true
		v.after(0, v.strike)
	}
	if v.began && to == v.follower && v.fault == acceptIsLate {
		v.after(20*v.trip, func() {
			v.w.vote = nil
			v.w.send(from, local.Envelope{To: to.id, Message: m})
		})
		return true
	}
	return v.began && to != v.follower
}

func (v *loneVote) isOfWrite(e *wire.Entry) bool {
	return e.Slot == v.w.plan.keys[v.key].slot && e.Stamp.HLC > v.since
}

func (v *loneVote) strike() {
	w, lasts := v.w, v.w.plan.deadline
	w.totals.Faults[faultDuel]++
	w.trace.line(w.now, v.leader.index, onFault, [3]uint64{uint64(faultDuel), uint64(v.fault), uint64(lasts)}, faultDuel.String)
	v.after(lasts+8*v.trip, func() {})
	switch v.fault {
	case leaderCrashes:
		w.vote = nil
		v.isolate(v.follower, lasts)
		v.leader.crash(v.r, 5*millisecond)
		v.useKey(v.leader, lasts/2, false)
	case followerCrashes:
		v.follower.slowUntil = w.now + 20*v.trip
		v.isolate(v.leader, lasts)
		v.after(2*v.trip, func() { v.follower.crash(v.r, 5*millisecond) })
		v.useKey(v.third, lasts/2, false)
	case leaderReads:
		v.useKey(v.leader, 3*v.trip, true)
	case acceptIsLate:
		w.cut(lasts, func(from, to *node) bool { return from == v.third && to == v.leader })
		v.third.suspect(v.leader, w.now+lasts)
		v.useKey(v.third, 0, false)
	}
}

// isolate cuts a node off. Messages that are under way still arrive.
func (v *loneVote) isolate(n *node, lasts Time) {
	v.w.cut(lasts, func(from, to *node) bool { return from == n || to == n })
}

func (v *loneVote) useKey(n *node, in Time, reads bool) {
	v.after(in, func() { v.write(n, v.draw(v.key, reads)) })
}
