package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
)

// rollBack starts a member from a copy of its disk that holds a key which was deleted and purged since. Or it cuts a member's power during the
// purge, which must not look like such a copy.
func (w *world) rollBack(r rng) {
	key := w.idleKey(r)
	replicas := w.replicasOf(key)
	if !w.atRest() || len(replicas) < 3 {
		return
	}
	w.staging = w.now + 2*second
	victim := replicas[r.IntN(len(replicas))]
	if r.chance(0.3) {
		w.cutPowerAtPurge(key, victim)
		return
	}
	if !w.mayLose(victim) {
		return
	}
	w.callAtAll(key, r, verbSet, func() {
		restore, checkpoint := victim.copyDisk(), victim.guard.record.Own
		w.callAtAll(key, r, verbDel, func() {
			start := func() {
				// While clocks are ahead of the time, a round's watermark may lie before the deletion.
				left := w.replicasOf(key)[0].keyState(key).Row
				quiet := w.undisturbed(featureRollBack) || w.undisturbed(featureParticipants)
				if left.IsZero() && (quiet || w.refusedByAll(victim, checkpoint)) {
					w.startOldDisk(r, victim, restore)
				}
			}
			if r.chance(0.6) {
				w.purge(key, start)
				return
			}
			w.purge(key, func() { w.joinOne(r, start) })
		})
	})
}

// refusedByAll reports whether every other member has stored a requirement above a node's checkpoint. Among other faults, a member may not
// have heard of a purge yet, and then cannot detect an old disk.
func (w *world) refusedByAll(n *node, c rollback.Checkpoint) bool {
	return !slices.ContainsFunc(w.doc.Members, func(m ring.Member) bool {
		other := w.nodeWith(m.ID)
		stored := rollback.New(rollback.Options{Node: other.id, Epoch: w.doc.Epoch, Stored: other.guard.record})
		return other != n && stored.AdmitsMember(n.id, rollback.Status{Own: c})
	})
}

// purge runs a round in a key's partition, and calls then once pings have told all members of it.
func (w *world) purge(key int, then func()) {
	primary, p := w.replicasOf(key)[0], w.partitionOf(w.plan.keys[key].slot)
	if len(primary.parts) == 0 {
		return
	}
	if primary.parts[p].Round() { // its checkpoint is from before this call
		w.await(func() bool { return primary.up && !primary.parts[p].Round() }, func() { w.purge(key, then) })
		return
	}
	before := primary.parts[p].Stats().RoundsForgot
	w.burial = burial{by: primary}
	w.beginRound(key)
	w.await(func() bool { return primary.up && primary.parts[p].Stats().RoundsForgot > before }, func() {
		w.after(w.plan.spreadTime(), nil, then)
	})
}

// joinOne lets a node join, which takes part in no round, and calls then once the ring is stable again.
func (w *world) joinOne(r rng, then func()) {
	n := w.spare(r, nil)
	if n == nil {
		return
	}
	n.appear()
	w.staging = w.now + 3*second
	w.insist(8, ring.Change{Kind: ring.Join, Member: ring.Member{Node: n.place}})
	w.await(func() bool { return w.doc.Member(n.place.ID) != nil && w.settledRing() == "" }, func() {
		w.after(w.plan.spreadTime(), nil, then)
	})
}

// startOldDisk restarts a node from a copy of its disk. Often the other nodes are down at first, and start one by one.
func (w *world) startOldDisk(r rng, victim *node, restore func()) {
	if w.phase != chaos || !victim.up || !w.mayLose(victim) || w.settledRing() != "" || w.spare(r, victim) == nil {
		return
	}
	w.staging = w.now + second
	victim.die(0, 20*millisecond)
	restore()
	if r.chance(0.5) {
		return
	}
	for _, n := range w.nodes {
		n.crash(r, 30*millisecond+r.around(100*millisecond))
	}
}

// cutPowerAtPurge stalls the sync of a member's checkpoint, and crashes the member as soon as the round purges.
func (w *world) cutPowerAtPurge(key int, victim *node) {
	primary := w.replicasOf(key)[0]
	victim.guard.stalls = w.now + 500*millisecond
	w.burial = burial{by: primary, purges: func() {
		if victim.up && w.phase == chaos {
			victim.die(0, 20*millisecond)
		}
	}}
	w.beginRound(key)
}
