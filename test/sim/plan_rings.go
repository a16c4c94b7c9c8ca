package sim

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// ringPlan is how a run's ring changes, and how its nodes go about it.
type ringPlan struct {
	peers   int // of the first ring; 0: no limit
	changes bool
	staged  bool // recipes change the ring, one plan at a time
	every   Time // between orders of the operator; 0: there are none
	auto    bool // plans are made by themselves
	limits  epoch.Limits
	look    Time // between gossip's news
	mute    bool // gossip names no epochs

	switches Time // between two partitions of one node that switch; 0: all at once
	pace     Time // between pieces of copies
	parks    bool // requests of newer epochs wait
	park     Time // for how long, at most
	saves    Time // of the ring's documents and of promises
	hasty    bool // only what brings the ring on: no changes of N and weights
}

// drawRings draws who founds a ring that changes, and who may join it.
func (p *plan) drawRings(r rng) {
	g := &p.rings
	g.staged = p.featureSet&(1<<featureStaged|purgeRecipes) != 0
	g.changes = g.staged || p.has(featureChanges) || p.has(featureLabels)
	if !g.changes {
		return
	}
	founders := r.between(1, 7)
	switch {
	case p.emphasis == onMoves:
		founders = oneOf(r, 3, 3, 3, 3, 4, 5, r.between(1, 7))
		p.replicas = oneOf(r, 3, 3, 3, 3, 3, 2, 4, 5, 1)
	case p.emphasis != onNothing:
		founders = len(p.members) // what they dwell on needs so many
	}
	p.members = p.members[:min(founders, len(p.members))]
	p.addMembers(r, founders)
	most := 8
	if p.emphasis == onMoves {
		most = 16 // recipes want some as well
	}
	p.addSpares(r, founders+r.between(3, most))
}

// drawMember draws a node with labels like those of the first founder.
func (p *plan) drawMember(r rng, i int) ring.Node {
	m := ring.Node{ID: ring.NodeID(r.Uint64() | 1), Weight: 1}
	if p.members[0].Rack != "" {
		m.Rack = "r" + strconv.Itoa(i%3)
	}
	if p.members[0].DC != "" {
		m.DC = "d" + strconv.Itoa(i%2)
	}
	if r.chance(0.1) {
		m.Weight = 2
	}
	return m
}

// paceRings draws how fast rings change. The times of a real cluster are shorter here, so that a run sees several plans.
func (p *plan) paceRings(r rng, without FaultSet) {
	g := &p.rings
	g.look, g.saves = r.log(50*millisecond, 400*millisecond), p.syncMean
	tenth := func(t Time) epoch.Time { return epoch.Time(r.log(t/4, t)) }
	g.limits = epoch.Limits{
		ReportEvery: tenth(200 * millisecond), StableFor: tenth(400 * millisecond), FetchTimeout: tenth(200 * millisecond),
		ProposeTimeout: tenth(2 * second), GiveUp: tenth(4 * second), Retry: tenth(50 * millisecond),
	}
	if !g.changes {
		g.look, g.limits = second, epoch.Limits{}
		return
	}
	g.auto, g.mute = r.chance(0.5) && !g.staged, r.chance(0.3)
	g.switches = oneOf(r, 0, 0, millisecond, 20*millisecond)
	g.pace = oneOf(r, 20*microsecond, 200*microsecond, 2*millisecond, 10*millisecond)
	g.parks, g.park = r.chance(0.7), oneOf(r, 20*millisecond, 200*millisecond, second)
	if !p.has(featureChanges) {
		return
	}
	g.every, g.hasty = r.log(50*millisecond, 2*second), r.chance(0.5)
	if p.dwellsOnMoves() {
		g.every = r.log(200*millisecond, 4*second) // recipes have wishes of their own
	}
	if p.profile != ProfileChaos {
		return
	}
	often := func(f fault, share float64, every, lasts Time) {
		fp := faultPlan{every: r.around(every), lasts: r.around(lasts)}
		if use := r.chance(share); use && !without.has(f) {
			p.faults[f] = fp
		}
	}
	share, aimed := 0.3, 0.3
	if p.emphasis == onMoves {
		share, aimed = 0.5, 0.7
	}
	often(faultAim, share, 300*millisecond, 200*millisecond)
	often(faultLaggard, aimed-0.25, 800*millisecond, 600*millisecond)
	often(faultDeaf, share, second, 500*millisecond)
	often(faultRival, share, second, 500*millisecond)
	often(faultOutdate, aimed, 400*millisecond, 0)
	often(faultHalfway, aimed, 300*millisecond, 0)
}

// stage adds a recipe that changes the ring, and needs to find the ring at rest.
func (p *plan) stage(r rng, without FaultSet) {
	if !p.has(featureStaged) {
		return
	}
	g := &p.rings
	recipe := oneOf(r, faultLaggard, faultOutdate, faultHalfway, faultShrink, faultStrand, faultLinger)
	if !without.has(recipe) {
		p.addEarly(recipe, faultPlan{every: r.around(300 * millisecond), lasts: r.around(500 * millisecond)})
	}
	p.addMembers(r, 3)
	g.pace, g.switches = oneOf(r, 20*microsecond, millisecond), oneOf(r, 0, 0, millisecond)
	g.limits.ReportEvery, g.look = epoch.Time(50*millisecond), 100*millisecond
	p.deadline = 800 * millisecond
	p.clients, p.ops = r.between(2, 3), 1000 // some seconds of it
	p.think, p.slides, p.padded, p.multi, p.hurried = r.log(10*millisecond, 40*millisecond), true, false, 0, 0
	p.netMin = min(p.netMin, millisecond)
	p.netMean, p.syncMean = r.log(100*microsecond, 2*millisecond), r.log(50*microsecond, 5*millisecond)
	p.detect, p.hintBytes, p.limits.RepairOneIn = 20*millisecond, 1, 1<<20
	switch recipe {
	case faultStrand:
		p.hintBytes, p.limits.HintWindow, p.replicas = 0, 0, oneOf(r, 1, 1, 2, 3)
	case faultLinger:
		p.hintBytes, p.limits.HintWindow, p.limits.HintTimeout = 0, 0, 0
	}
	p.skew, p.rate, g.saves = oneOf(r, 0, 5*millisecond), 0, p.syncMean
	p.addSpares(r, 24)
}

// moves makes a run of changes of the ring: clients are slow enough to see several, most writes reach few, and little but the
// moves themselves brings what is missing to who lacks it.
func (p *plan) moves(r rng, often func(f fault, every, lasts Time)) {
	p.think = r.log(2*millisecond, 30*millisecond)
	p.ops = max(p.ops, 500)
	p.loss = oneOf(r, 0, 0, 0.02, 0.1, 0.2)
	p.netMean = r.log(100*microsecond, 5*millisecond)
	p.syncMean = r.log(50*microsecond, 20*millisecond)
	p.tail = oneOf(r, 0, 0, 0.01, 0.03)
	p.detect = r.log(20*millisecond, 200*millisecond)
	p.skew = oneOf(r, 0, 5*millisecond, 100*millisecond, second/2)
	if r.chance(0.7) {
		p.hintBytes = 1 // none
	}
	if r.chance(0.5) {
		p.limits.RepairOneIn = 1 << 20
	}
	if r.chance(0.8) {
		p.slides = true
	}
	if r.chance(0.3) {
		often(faultSuspect, 500*millisecond, 300*millisecond)
	}
	if r.chance(0.3) {
		often(faultCrash, second, 200*millisecond)
	}
	if r.chance(0.4) {
		often(faultSplit, 2*second, 500*millisecond)
	}
	if r.chance(0.4) {
		often(faultIsolate, second, 500*millisecond)
	}
}

func (g *ringPlan) String() (text string) {
	if g.peers > 0 {
		text = fmt.Sprintf("; peers %d", g.peers)
	}
	if !g.changes {
		return text
	}
	return text + fmt.Sprintf("; ring changes each %d ms, staged %t, auto %t, look %d ms, report %d ms, stable for %d ms, propose %d ms, switch %d us, pace %d us, parks %t %d ms",
		g.every/millisecond, g.staged, g.auto, g.look/millisecond, Time(g.limits.ReportEvery)/millisecond, Time(g.limits.StableFor)/millisecond,
		Time(g.limits.ProposeTimeout)/millisecond, g.switches/microsecond, g.pace/microsecond, g.parks, g.park/millisecond)
}

// drawPeers limits the peers in some of the clusters that are large enough for a limit to matter.
func (p *plan) drawPeers(r rng) {
	if len(p.members) > ring.MinPeers+1 && r.chance(0.4) {
		p.rings.peers = ring.MinPeers
	}
}

// peerLimiter is an operator who changes the limit on peers. Such a plan can replace all replicas of a partition.
type peerLimiter struct {
	w *world
	r rng
}

func (l peerLimiter) start() {
	w, r := l.w, l.r
	if w.plan.rings.peers == 0 {
		return
	}
	w.repeat(r, second, func() {
		w.command(r, w.anybody(r), ring.Change{Kind: ring.SetPeers, Peers: oneOf(r, 0, ring.MinPeers, ring.MinPeers, 8)})
	})
}

// drawParties gives a cluster with ring.NearestFallbacks enough members for that rule to matter.
func (p *plan) drawParties(r rng) {
	if p.has(featureNearest) {
		p.slots = 1024
		p.addMembers(r, 8)
	}
}

// spreadTime returns how long pings take to tell all members of a purge. A ping carries only a few requirements of single members.
func (p *plan) spreadTime() Time {
	if p.has(featureNearest) {
		return 6 * p.rings.look
	}
	return 2 * p.rings.look
}

// parties has the recipes and checks of rounds that leave members out.
type parties struct {
	w *world
	r rng
}

// toggle changes the rule now and then.
func (ps parties) toggle() {
	w := ps.w
	if !w.plan.has(featureNearest) {
		return
	}
	w.after(ps.r.around(second), nil, func() {
		if w.phase == chaos {
			rule := oneOf(ps.r, ring.NearestFallbacks, ring.NearestFallbacks, ring.AllFallbacks)
			w.command(ps.r, w.anybody(ps.r), ring.Change{Kind: ring.SetFallbacks, Fallbacks: rule})
			ps.toggle()
		}
	})
}

// strike runs a round, so that later rounds can leave members out, and then a recipe.
func (ps parties) strike() {
	w, key := ps.w, ps.w.idleKey(ps.r)
	if !w.atRest() {
		return
	}
	w.staging = w.now + 2*second
	ps.setRule(ring.NearestFallbacks, func() {
		w.purge(key, func() {
			p := ring.Partition(w.partitionOf(w.plan.keys[key].slot))
			i := slices.IndexFunc(w.doc.Members, func(m ring.Member) bool { return w.ring.Excludes(p, m.ID) })
			if i < 0 || w.ring.Replicas() < 3 {
				return
			}
			w.totals.effects[purgesOfParticipants]++
			switch outsider := w.nodeWith(w.doc.Members[i].ID); ps.r.IntN(5) {
			case 0:
				ps.purgeWithout(key, outsider)
			case 1:
				ps.strandHint(key, w.nodeWith(w.ring.Participants(p)[w.ring.Replicas()]))
			case 2:
				ps.setRule(ring.AllFallbacks, func() { ps.strandHint(key, outsider) })
			default:
				w.staging = 0
				w.rollBack(ps.r)
			}
		})
	})
}

// setRule calls then once all running members work by a rule.
func (ps parties) setRule(rule ring.FallbackRule, then func()) {
	w := ps.w
	if w.ring.FallbackRule() != rule {
		w.insist(8, ring.Change{Kind: ring.SetFallbacks, Fallbacks: rule})
	}
	w.await(func() bool {
		return w.ring.FallbackRule() == rule && !slices.ContainsFunc(w.doc.Members, func(m ring.Member) bool {
			n := w.nodeWith(m.ID)
			return n.up && (n.target == nil || n.target.Epoch != w.doc.Epoch)
		})
	}, then)
}

// purgeWithout is part of I50: a round purges while a member that is no participant is down.
//
// A round waits for the pause of a backup, and pauses can follow each other for longer than the member is down. So the time of the round
// counts only between pauses. A round that ends without a purge always fails.
func (ps parties) purgeWithout(key int, outsider *node) {
	const (
		down  = second
		limit = 700 * millisecond
		every = 5 * millisecond
	)
	w, back := ps.w, ps.w.now+down
	outsider.crash(ps.r, down)
	w.staging = back
	w.purge(key, func() {})
	primary := w.replicasOf(key)[0]
	if !primary.up {
		return
	}
	part := primary.parts[w.partitionOf(w.plan.keys[key].slot)]
	before := part.Stats().RoundsForgot
	var watch func(unpaused Time)
	watch = func(unpaused Time) {
		switch {
		case !w.undisturbed(featureParticipants) || w.phase != chaos:
		case part.Stats().RoundsForgot > before:
		case unpaused >= limit, w.now >= back && !part.Round():
			w.fail("I50 participants", key, "no round has purged while node %d is down, which is no participant", outsider.index)
		case w.now < back:
			if w.backupPause <= w.now {
				unpaused += every
			}
			w.after(every, nil, func() { watch(unpaused) })
		}
	}
	watch(0)
}

// strandHint stops a node that keeps a hint of a key. It then deletes the key, and begins a round under the nearest fallbacks.
func (ps parties) strandHint(key int, keeper *node) {
	w, replicas := ps.w, ps.w.replicasOf(key)
	if len(replicas) < 3 {
		return
	}
	w.staging = w.now + 2*second
	keeper.suspect(replicas[2], w.now+50*millisecond)
	for _, m := range w.doc.Members {
		if n := w.nodeWith(m.ID); n != keeper && !slices.Contains(replicas[:2], n) {
			replicas[0].suspect(n, w.now+10*millisecond)
		}
	}
	w.call(replicas[0], key, ps.r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbSet)
	w.after(20*millisecond, keeper, func() { keeper.die(keeper.store.Unsynced(), 1500*millisecond) })
	w.after(300*millisecond, nil, func() {
		ps.setRule(ring.NearestFallbacks, func() {
			w.callAtAll(key, ps.r, verbDel, func() { w.purge(key, func() {}) })
		})
	})
}

// checkPurge is part of I50: when a round purges, only participants store rows or hints of its partition.
func (ps parties) checkPurge(m wire.Message) {
	w := ps.w
	ask, ok := m.(*wire.Ask)
	if !ok || ask.What != repair.AskRound || ask.Body[0] != roundPurges || ring.Epoch(ask.Epoch) != w.doc.Epoch {
		return
	}
	for _, member := range w.doc.Members {
		if n := w.nodeWith(member.ID); w.ring.Excludes(ring.Partition(ask.Partition), member.ID) && !n.guard.oldDisk && ps.stores(n, int(ask.Partition)) {
			w.fail("I50 participants", -1, "partition %d is purged while node %d, which is no participant, has rows or hints of it", ask.Partition, n.index)
		}
	}
}

func (ps parties) stores(n *node, partition int) (some bool) {
	err := n.store.Scan(nil, []byte{0xff}, func(key, _ []byte) bool {
		if _, hint := object.ParseHintPrefix(key); hint {
			key = key[object.HintPrefixLen:]
		}
		k, err := object.ParseRowKey(key)
		some = err == nil && ps.w.partitionOf(k.Slot) == partition
		return !some
	})
	if err != nil {
		panic(err)
	}
	return some
}

// checkFence is part of I50: the new ring fences each partition that has lost a participant.
func (ps parties) checkFence(before *ring.Ring) {
	r := ps.w.ring
	for p := range ring.Partition(r.Partitions()) {
		if r.Since(p) != r.Epoch() && slices.ContainsFunc(before.Participants(p), func(id ring.NodeID) bool { return r.Excludes(p, id) }) {
			ps.w.fail("I50 participants", -1, "partition %d loses a participant in epoch %d, and is not fenced", p, r.Epoch())
		}
	}
}
