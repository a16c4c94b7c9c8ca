package sim

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/epoch"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// cacheLifetime is dynamo.Options.Lifetime in runs that have cache keys. No run lasts until such a key expires.
func cacheLifetime(name []byte) int64 {
	if bytes.HasPrefix(name, []byte("cache")) {
		return 24 * 3600_000
	}
	return 0
}

// drawPurges turns some runs into runs of one recipe that combines purged tombstones with changes of the ring. A purge needs every member and
// a stable ring, so these runs have no other faults.
func (p *plan) drawPurges(r rng, without FaultSet) {
	g := &p.rings
	drawn, recipe := r.chance(0.1), oneOf(r, faultHandBack, faultRollBack)
	if p.parties.recipes {
		drawn, recipe = true, faultRollBack
		p.sickness = faultPlan{} // a sick node begins no round, and cannot sync a checkpoint
	}
	if !drawn || p.profile != ProfileChaos || g.staged || p.faults[faultBury].every > 0 || len(p.members) < 3 {
		return
	}
	if without.has(recipe) || without.has(faultChanges) {
		return
	}
	p.calmForRecipe(r, recipe)
	p.levels, p.weights = []quorum.Choice{atQuorum}, []int{1}
	p.unasked, p.limits.CacheGrace = false, 100*millisecond
	*g = ringPlan{changes: true, staged: true, every: 1000 * second, look: 50 * millisecond, pace: g.pace, saves: p.syncMean}
	soon := epoch.Time(50 * millisecond)
	g.limits = epoch.Limits{ReportEvery: soon, StableFor: soon, FetchTimeout: soon, Retry: soon}
	racked, dced := p.members[0].Rack != "", p.members[0].DC != ""
	for i := len(p.members) + len(p.spares); i < 20; i++ {
		p.spares = append(p.spares, drawMember(r, i, racked, dced))
	}
	p.cacheKeys = 4
}

// addCacheKeys appends the cache keys. Only recipes use them, because a cache gives up guarantees that the clients' checks rely on.
func (p *plan) addCacheKeys() {
	for i := range p.cacheKeys {
		p.keys = append(p.keys, keyPlan{class: classText, slot: p.keys[0].slot, name: []byte("cache" + strconv.Itoa(i))})
	}
}

// idleKey draws a key that the clients are done with, or have not come to yet.
func (w *world) idleKey(r rng) int {
	done, most := w.plan.ops-min(w.plan.ops, w.opsLeft), w.plan.common
	return (done*most/w.plan.ops + 3 + r.IntN(most-4)) % most
}

// atRest reports whether the ring is stable, every member is up, and no node has rows to hand over.
func (w *world) atRest() bool {
	for i := range w.doc.Members {
		if !w.nodeWith(w.doc.Members[i].ID).up {
			return false
		}
	}
	return !w.occupied() && w.settledRing() == ""
}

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
func (w *world) checkHandedOver(n *node, s dynamo.TransferStatus) {
	if w.plan.faults[faultHandBack].every > 0 && s.Role == dynamo.TransferClear && s.Rows > 2000 {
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
		w.callAtAll(key, r, verbDel, func() { leave(key, r) })
	})
}

// leaveAfterCacheGrace replaces a replica of a deleted cache key once the other replicas have purged the key by the clock.
func (w *world) leaveAfterCacheGrace(key int, r rng) {
	w.after(3*w.plan.limits.CacheGrace, nil, func() {
		replicas, p := w.replicasOf(key), w.partitionOf(w.plan.keys[key].slot)
		leaver := replicas[r.IntN(len(replicas))]
		for _, n := range replicas {
			if n != leaver && n.up {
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
