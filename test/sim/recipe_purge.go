package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/datatype/object"
)

// cacheLifetime is local.Options.Lifetime in runs that have cache keys. No run lasts until such a key expires.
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
