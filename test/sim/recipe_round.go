package sim

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// stageRounds adds the recipes in which keys are deleted and purged while something older of them is still about. These recipes need a fast
// network and short rounds.
func (p *plan) stageRounds(r rng) {
	if p.featureSet&(1<<featureBury|purgeRecipes) == 0 {
		return
	}
	p.addMembers(r, 3)
	p.replicas, p.unasked = 3, p.has(featureBury)
	p.clients, p.ops, p.think, p.deadline = 2, 1500, r.log(10*millisecond, 40*millisecond), 800*millisecond
	p.padded, p.hurried, p.skew, p.rate, p.maxDrift = false, 0, 0, 0, 60*second // each start moves clocks on
	p.netMin, p.netMean, p.syncMean = 100*microsecond, r.log(100*microsecond, millisecond), r.log(50*microsecond, millisecond)
	p.detect, p.hintBytes, p.rings.pace = 20*millisecond, 0, 20*microsecond
	p.limits = local.Limits{
		RepairOneIn: 1 << 20, HintTimeout: 10 * millisecond, ReplayTimeout: 50 * millisecond, TellRecent: 1,
		RoundTimeout: 10 * second, RoundPause: 20 * millisecond, RoundAsk: 10 * millisecond, DeadWindow: 4,
	}
	if p.has(featureBury) {
		p.addEarly(faultBury, faultPlan{every: 300 * millisecond})
	}
	p.stagePurges(r)
}

// addRecipeKeys adds the keys that only recipes use. The cache keys come last. Clients never use a cache key, because a cache gives up
// guarantees that their checks rely on.
func (p *plan) addRecipeKeys() {
	if p.has(featureRecovery) {
		p.addRecoveredKeys()
	}
	text := func(name string, i int) keyPlan {
		return keyPlan{class: classText, slot: p.keys[0].slot, name: []byte(name + strconv.Itoa(i))}
	}
	if p.featureSet&(1<<featureBury|purgeRecipes) != 0 {
		for i := range 8 {
			p.idle = append(p.idle, p.addKey(text("idle", i)))
		}
	}
	for i := range p.cacheKeys {
		k := text("cache", i)
		k.silent = true // the write-back of a confirming read can outlast the short grace of a run, and then revives the key
		p.addKey(k)
	}
}

// heldFor is how long a late message is on its way: longer than a round takes.
const heldFor = 700 * millisecond

// burial is a round that a recipe waits for.
type burial struct {
	by      *node
	until   Time   // no other one is begun before
	gathers func() // when it begins to copy from others
	spreads func() // when it asks others to copy
	purges  func() // when it asks others to purge

	losesPurge bool // the requests to purge are lost
}

// The stages of a round that ask for a copy and for the purge, see repair.AskRound.
const (
	roundSpreads = 4
	roundPurges  = 8
)

// watch is called with all that nodes send. It reports whether the message is lost.
func (b *burial) watch(w *world, from *node, m wire.Message) (lost bool) {
	if b.by != from || w.phase != chaos {
		return false
	}
	now := func(hook *func()) {
		if do := *hook; do != nil {
			*hook = nil
			w.after(0, nil, do)
		}
	}
	switch m := m.(type) {
	case *wire.Compare:
		now(&b.gathers)
	case *wire.Ask:
		switch {
		case m.What != repair.AskRound || len(m.Body) == 0:
		case m.Body[0] == roundSpreads:
			now(&b.spreads)
		case m.Body[0] == roundPurges:
			now(&b.purges)
			return b.losesPurge
		}
	}
	return false
}

// bury has a key written and deleted, and a round begun, while something from before is not where it belongs yet.
func (w *world) bury(r rng) {
	key := w.idleKey(r)
	replicas := w.replicasOf(key)
	if w.burial.until > w.now || len(replicas) < 3 || !w.allUp() {
		return
	}
	w.burial = burial{by: replicas[0], until: w.now + second}
	w.after(second-20*millisecond, nil, func() { // before others write over it
		for _, n := range replicas {
			w.call(n, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbGet)
		}
	})
	switch r.IntN(3) {
	case 0:
		w.buryBeneathLateWrite(key, replicas, r)
	case 1:
		w.buryBeneathHint(key, replicas, r)
	case 2:
		w.buryWithLateRemoval(key, replicas, r)
	}
}

// beginRound lets the first of the replicas begin a round once what was written so far may be forgotten.
func (w *world) beginRound(key int) {
	n, p := w.burial.by, w.partitionOf(w.plan.keys[key].slot)
	w.after(2*millisecond<<w.plan.limits.DeadWindow, n, func() {
		if len(n.parts) > 0 {
			n.step(p, func(part *dynamo.Partition) { part.BeginRound(n.time()) })
		}
	})
}

// buryBeneathLateWrite lets a write arrive at one replica after the round that has forgotten its deletion.
func (w *world) buryBeneathLateWrite(key int, replicas []*node, r rng) {
	a, late := replicas[0], w.link(replicas[0], replicas[1+r.IntN(2)])
	late.holds = true
	w.timeout = 40 * millisecond // until there is a hint
	defer func() { w.timeout = 0 }()
	w.call(a, key, r, [2]quorum.Choice{atQuorum, atQuorum}, func() {
		late.holds = false
		w.after(50*millisecond, nil, func() {
			w.call(a, key, r, [2]quorum.Choice{atQuorum, atQuorum}, func() { w.beginRound(key) }, verbDel)
		})
	}, verbSet)
	w.after(heldFor, nil, func() { w.release(late) })
}

// bounce starts a node anew, over the first so many batches that it had not synced, and lets all see that it is there. Its clock goes on from its
// ceiling, seconds ahead. What it deletes can be forgotten only then, so all clocks are moved on.
func (w *world) bounce(n *node, keep int) {
	if !n.up {
		return
	}
	n.die(keep, 2*millisecond)
	w.after(3*millisecond, nil, func() {
		if !n.up {
			return
		}
		ahead := Time(n.clock.Read().Millis()-n.wall().UnixMilli()) * millisecond
		switch {
		case w.clocks != nil && w.phase != chaos: // the healed clocks must stay right
			ahead = 0
		case w.clocks != nil:
			ahead = Time(n.clock.Read().Sub(n.clock.Physical())) * millisecond
		}
		for _, other := range w.nodes {
			other.offset += max(0, ahead)
			if other != n && other.up {
				other.view(n, true)
			}
		}
	})
}

// buryBeneathHint lets the first replica alone know of a deletion, and the second, which takes it for dead for a moment, change the key when the
// round has begun. What it keeps for the first arrives late.
func (w *world) buryBeneathHint(key int, replicas []*node, r rng) {
	a, b, c := replicas[0], replicas[1], replicas[2]
	w.link(a, c).sheds = 1
	w.call(a, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbSet)
	w.after(20*millisecond, a, func() {
		w.link(a, b).sheds = 1
		w.call(a, key, r, [2]quorum.Choice{atOne, atOne}, func() {
			w.after(1, a, func() { w.bounce(a, a.store.Unsynced()) })
		}, verbDel)
	})
	w.after(40*millisecond, nil, func() {
		w.link(a, b).sheds, w.link(a, c).sheds = 0, 0
		w.beginRound(key)
	})
	w.burial.gathers = func() {
		for _, n := range w.nodes {
			if n != a {
				w.link(n, a).sheds = 1
				w.after(500*millisecond, nil, func() { w.link(n, a).sheds = 0 })
			}
		}
		b.suspect(a, w.now+5*millisecond)
		// What it shows goes to the others, too, since the third does not have it.
		w.call(b, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbGet, command{verb: verbSet, key: w.plan.idle[b2u(key == w.plan.idle[0])]})
		w.after(5*millisecond, nil, func() {
			if a.up && b.up {
				b.view(a, true)
			}
		})
	}
}

// buryWithLateRemoval lets a removal arrive at one replica alone, from a node that has lost it, when that one's rows have been gathered. That
// replica may have been started again since. Then it is shown.
func (w *world) buryWithLateRemoval(key int, replicas []*node, r rng) {
	a, b, c := replicas[0], replicas[1], replicas[2]
	late := w.link(a, b)
	w.call(a, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbSet)
	w.after(20*millisecond, a, func() {
		late.holds, w.link(a, c).sheds, a.slowUntil = true, 1, w.now+10*millisecond
		w.call(a, key, r, [2]quorum.Choice{atOne, atOne}, nil, verbDel)
		w.after(50*microsecond, a, func() { w.bounce(a, 0) })
		w.after(heldFor-20*millisecond, nil, func() { w.release(late) }) // from here, because a pause of a can delay the hold
	})
	w.after(40*millisecond, nil, func() {
		late.holds, w.link(a, c).sheds = false, 0
		w.beginRound(key)
	})
	w.burial.spreads = func() {
		if r.chance(0.6) {
			w.bounce(b, b.store.Unsynced())
		}
		w.after(4*millisecond, nil, func() { w.release(late) })
		w.after(4*millisecond+2*(w.plan.netMin+w.plan.netMean), nil, func() {
			w.link(b, a).sheds = 1 // it would hear of the removal
			w.after(10*millisecond, nil, func() { w.link(b, a).sheds = 0 })
			w.call(b, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbGet)
		})
	}
}

// cacheLifetime is local.KeyRules.Lifetime in runs that have cache keys. No run lasts until such a key expires.
func cacheLifetime(name []byte) int64 {
	if bytes.HasPrefix(name, []byte("cache")) {
		return 24 * 3600_000
	}
	return 0
}

// stagePurges adds the recipes that combine purged tombstones with changes of the ring.
func (p *plan) stagePurges(r rng) {
	if p.featureSet&purgeRecipes == 0 {
		return
	}
	if p.has(featureHandBack) {
		p.addEarly(faultHandBack, faultPlan{every: 300 * millisecond})
	}
	if p.has(featureRollBack) || p.has(featureParticipants) {
		p.addEarly(faultRollBack, faultPlan{every: 300 * millisecond})
	}
	g, soon := &p.rings, epoch.Time(50*millisecond)
	g.look, g.mute, g.switches, g.saves = 50*millisecond, false, 0, p.syncMean
	g.limits = epoch.Limits{ReportEvery: soon, StableFor: soon, FetchTimeout: soon, Retry: soon}
	p.addSpares(r, 20)
	p.cacheKeys, p.limits.CacheGrace = 4, 100*millisecond
}

// idleKey draws a key that no client uses.
func (w *world) idleKey(r rng) int { return oneOf(r, w.plan.idle...) }

func (w *world) allUp() bool {
	return !slices.ContainsFunc(w.doc.Members, func(m ring.Member) bool { return !w.nodeWith(m.ID).up })
}

// atRest reports whether the ring is stable, every member is up, and no node has rows to hand over.
func (w *world) atRest() bool { return w.allUp() && !w.occupied() && w.settledRing() == "" }

func (w *world) nodeWith(id ring.NodeID) *node { return w.nodeOf(object.NodeID(id)) }

// await calls do once ready reports true, unless the faults end first or it takes more than two seconds.
func (w *world) await(ready func() bool, do func()) {
	until := w.now + 2*second
	var poll func()
	poll = func() {
		switch {
		case w.phase != chaos || w.now > until:
		case ready():
			do()
		default:
			w.after(5*millisecond, nil, poll)
		}
	}
	poll()
}

// callAtAll sends one command at ALL to the first replica of a key, and calls then once it has succeeded.
func (w *world) callAtAll(key int, r rng, v verb, then func()) {
	all := quorum.Choice{Level: quorum.All}
	w.call(w.replicasOf(key)[0], key, r, [2]quorum.Choice{all, all}, then, v)
}

// checkHandedOver is part of I21: without loss a node sends each row once and deletes it once. So a handover that repeats itself fails the run
// long before the run's time is over.
func (w *world) checkHandedOver(n *node, s transfer.Status) {
	if w.undisturbed(featureHandBack) && s.Role == transfer.Clear && s.Rows > 2000 {
		w.fail("I21 ends", -1, "node %d has handed over %d rows, and goes on", n.index, s.Rows)
	}
}

// handBack makes a node hand over a tombstone that the owners have purged, although the node knows of no round that has purged it.
func (w *world) handBack(r rng) {
	if !w.atRest() || len(w.replicasOf(0)) < 3 {
		return
	}
	w.staging = w.now + second
	key, leave := w.idleKey(r), w.leaveAfterHalfPurge
	if r.chance(0.5) {
		key, leave = len(w.plan.keys)-1-r.IntN(w.plan.cacheKeys), w.leaveAfterCacheGrace
	}
	w.callAtAll(key, r, verbSet, func() {
		w.callAtAll(key, r, verbDel, func() {
			w.totals.effects[handBacks]++
			leave(key, r)
		})
	})
}

// leaveAfterCacheGrace replaces a replica of a deleted cache key once the other replicas have purged the key by the clock.
func (w *world) leaveAfterCacheGrace(key int, r rng) {
	w.after(3*w.plan.limits.CacheGrace, nil, func() {
		replicas, p := w.replicasOf(key), w.partitionOf(w.plan.keys[key].slot)
		leaver := replicas[r.IntN(len(replicas))]
		for _, n := range replicas {
			if n != leaver && len(n.parts) > 0 {
				n.step(p, func(part *dynamo.Partition) { part.BeginPurge() })
			}
		}
		w.wish(r, leaver)
		w.grant()
	})
}

// leaveAfterHalfPurge lets only the primary purge a deleted key. A new owner then copies the tombstone from another replica, and is replaced
// before it has taken part in any round.
func (w *world) leaveAfterHalfPurge(key int, r rng) {
	replicas := w.replicasOf(key)
	primary, last := replicas[0], replicas[len(replicas)-1]
	w.burial = burial{by: primary, purges: func() {
		w.wish(r, last)
		w.grant()
		w.await(func() bool { return w.doc.Member(ring.NodeID(last.id)) == nil }, func() {
			for _, n := range w.replicasOf(key) {
				if !slices.Contains(replicas, n) {
					w.wish(r, n)
				}
			}
			w.grant()
		})
	}}
	w.burial.losesPurge = true
	w.beginRound(key)
}
