package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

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
func (ps parties) purgeWithout(key int, outsider *node) {
	w, purged := ps.w, false
	outsider.crash(ps.r, second)
	w.staging = w.now + second
	w.purge(key, func() { purged = true })
	w.after(second, nil, func() {
		if !purged && w.undisturbed(featureParticipants) && w.phase == chaos {
			w.fail("I50 participants", key, "no round has purged while node %d is down, which is no participant", outsider.index)
		}
	})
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
