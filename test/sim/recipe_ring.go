package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/datatype/object"
)

// moment is an instant of a ring's change at which a node may be made to crash.
type moment uint8

const (
	momentPropose moment = iota // it has begun to propose
	momentSave                  // it has saved a promise, what it accepted, or a document
	momentAdopt                 // it has adopted a document
	momentCopy                  // it copies
	momentClear                 // it clears
	momentServe                 // somebody copies, perhaps from it
	momentCopied                // it has copied all, and said so
	moments       = iota
)

var momentNames = [moments]string{"proposer", "voter", "adopter", "target", "clearer", "source", "copier"}

// aim is a crash that waits for a moment.
type aim struct {
	at          moment
	r           rng
	until, down Time
	skip        int // moments that are let go by
}

// aimAt waits for a moment, and lets the node crash whose it is.
func (w *world) aimAt(r rng, lasts Time) {
	if len(w.aims) < 8 {
		w.aims = append(w.aims, aim{
			at: moment(r.IntN(moments)), r: r, until: w.now + 2*second, down: lasts, skip: oneOf(r, 0, 0, 1, 2, 5),
		})
	}
}

// moment is called when a node reaches a step of a ring change. It triggers the crashes that wait for that step.
func (w *world) moment(at moment, n *node) {
	if w.phase != chaos {
		return
	}
	if at == momentCopy {
		w.moment(momentServe, n)
	}
	kept := w.aims[:0]
	for _, a := range w.aims {
		switch {
		case a.until < w.now:
		case a.at != at:
			kept = append(kept, a)
		case a.skip > 0:
			a.skip--
			kept = append(kept, a)
		default:
			w.hit(&a, n)
		}
	}
	w.aims = kept
}

// hit lets a node crash soon.
func (w *world) hit(a *aim, n *node) {
	if a.at == momentServe {
		n = w.source(a.r, n)
	}
	if n == nil || !n.up {
		return
	}
	w.totals.Interrupted[a.at]++
	in := oneOf(a.r, 1, w.plan.netMean, 2*w.plan.netMean+w.plan.syncMean)
	if a.at == momentCopied {
		in = 1 + w.plan.syncMean/8*Time(a.r.IntN(2))
	}
	w.after(in, n, func() {
		if w.phase == chaos {
			if a.at == momentCopied {
				n.die(0, a.down)
				return
			}
			n.crash(a.r, a.down)
		}
	})
}

// source returns an old owner of something that a node copies.
func (w *world) source(r rng, n *node) *node {
	for _, p := range w.doc.Moving {
		for _, id := range slices.Concat(w.ring.Copiers(p), w.ring.Loaders(p)) {
			if id == ring.NodeID(n.id) {
				list := w.ring.PreferenceList(p)
				return w.nodeOf(object.NodeID(list[r.IntN(len(list))]))
			}
		}
	}
	return nil
}

// laggard keeps a replica in an old epoch while all others take it for dead, though they hear it. So it goes on as the primary of
// the ring that it knows. One other node hears it. Its clients write there, at any stage, and once more when reads have left the
// old list. Their results are then read from owners that exclude that other node.
func (w *world) laggard(r rng, lasts Time, tries int) {
	if w.occupied() {
		if tries > 0 && w.phase == chaos {
			w.after(20*millisecond, nil, func() { w.laggard(r, lasts, tries-1) })
		}
		return
	}
	key := w.quietKey(r)
	replicas := w.replicasOf(key)
	if len(replicas) < 3 {
		return
	}
	lasts = max(lasts, 400*millisecond)
	at := 0
	if r.chance(0.2) {
		at = r.IntN(len(replicas))
	}
	n, rest := replicas[at], append(replicas[:at:at], replicas[at+1:]...)
	n.late, w.staging = w.now+lasts, w.now+lasts+50*millisecond
	w.wish(r, n)
	for _, other := range w.nodes { // also who is to replace it
		other.suspect(n, w.now+lasts)
	}
	hears := rest[r.IntN(len(rest))]
	for _, other := range rest {
		if other != hears {
			w.loseAll(n, other, lasts)
		}
	}
	l := lagging{n: n, hears: hears, key: key, r: r, write: w.writeVerb(key, r), until: w.now + lasts}
	w.grant()
	for i := range Time(oneOf(r, 0, 1, 3)) {
		w.after(lasts*(i+2)/8, nil, func() { w.writeLate(&l, false) })
	}
	w.onceMoved(w.doc.Epoch, l.until, func() {
		for i := range Time(3) {
			w.after(5*millisecond+i*25*millisecond, nil, func() { w.writeLate(&l, true) })
		}
	})
	for i := range Time(3) {
		w.after(lasts*(i+2)/2, nil, func() {
			for _, other := range w.replicasOf(key) {
				w.call(other, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbGet)
			}
		})
	}
}

// lagging is a laggard at work.
type lagging struct {
	n, hears *node
	key      int
	r        rng
	write    verb
	until    Time
}

// writeLate lets a client write at the laggard, and others read once it has been answered, perhaps without who has heard of it.
func (w *world) writeLate(l *lagging, apart bool) {
	if l.n.stopped || w.now >= l.until {
		return
	}
	w.call(l.n, l.key, l.r, [2]quorum.Choice{atQuorum, atQuorum}, func() {
		if apart {
			w.readApart(l.key, l.r, l.n, l.hears)
			return
		}
		for _, other := range w.replicasOf(l.key) {
			if other != l.n && other != l.hears { // who has it would repair the others
				w.readTwice(other, l.key, l.r)
			}
		}
	}, l.write)
}

// deafen lets some nodes hear nothing of the ring but what operations tell.
func (w *world) deafen(a *node, mask uint64, lasts Time) {
	var links []*link
	for _, from := range w.nodes {
		for _, to := range w.nodes {
			if from != to && (to == a || mask>>to.index&7 == 0) {
				l := w.link(from, to)
				l.deaf++
				links = append(links, l)
			}
		}
	}
	w.after(lasts, nil, func() {
		for _, l := range links {
			l.deaf--
		}
	})
}

// rival makes two voters both act as the conductor, with an order for each of them, while voters crash that have promised
// something.
func (w *world) rival(r rng) {
	voters := w.doc.Voters
	if len(voters) < 3 {
		return
	}
	lasts := 100*millisecond + Time(r.Int64N(int64(300*millisecond)))
	i := 1 + r.IntN(len(voters)-1)
	a, b := w.nodeOf(object.NodeID(voters[0])), w.nodeOf(object.NodeID(voters[i]))
	for _, v := range voters[:i] {
		b.suspect(w.nodeOf(object.NodeID(v)), w.now+lasts)
	}
	for _, n := range []*node{a, b} {
		if m := w.somebody(r); m != nil && n.up {
			w.tell(n, epoch.Command{Kind: epoch.CommandChange, By: "rival", Changes: []ring.Change{
				{Kind: ring.SetWeight, ID: ring.NodeID(m.id), Weight: uint32(r.between(1, 9))},
			}})
		}
	}
	if r.chance(0.5) && len(w.aims) < 8 {
		w.aims = append(w.aims, aim{at: momentSave, r: r, until: w.now + lasts, down: 2 * millisecond, skip: r.IntN(6)})
	}
}

// Recipes of runs that are staged: what they need is a ring that is at rest when they begin.

// onceMoved calls do when the plan that follows an epoch, or the one that it is about, has left the stage of copying: reads are of the new list
// then, or it was aborted. Nobody waits longer than until.
func (w *world) onceMoved(at ring.Epoch, until Time, do func()) {
	switch {
	case w.phase != chaos || w.now >= until:
	case w.doc.Stage == ring.Copying || w.doc.Epoch == at:
		w.after(5*millisecond, nil, func() { w.onceMoved(at, until, do) })
	default:
		do()
	}
}

// readApart lets the replicas of a key read it, several times, without the nodes that know more than the others. What those know
// must be on enough other replicas.
func (w *world) readApart(key int, r rng, knowing ...*node) {
	for _, at := range []Time{5 * millisecond, 30 * millisecond, 100 * millisecond, 250 * millisecond} {
		w.after(at, nil, func() {
			for _, n := range w.replicasOf(key) {
				if slices.Contains(knowing, n) {
					continue
				}
				for _, k := range knowing {
					w.loseAll(n, k, 20*millisecond)
				}
				w.readTwice(n, key, r)
			}
		})
	}
}

func (w *world) readTwice(n *node, key int, r rng) {
	both := [2]quorum.Choice{atQuorum, atQuorum}
	w.call(n, key, r, both, nil, verbGet)
	w.after(10*millisecond, nil, func() { w.call(n, key, r, both, nil, verbGet) })
}

// shrink cuts one replica off while something is written, and takes replicas away, one at a time, until hardly any is
// left beside it; then they come back.
func (w *world) shrink(r rng) {
	key := w.quietKey(r)
	replicas := w.replicasOf(key)
	if w.occupied() || len(replicas) < 3 {
		return
	}
	at := r.IntN(len(replicas))
	c, rest := replicas[at], append(replicas[:at:at], replicas[at+1:]...)
	lasts := 40*millisecond + Time(r.Int64N(int64(60*millisecond)))
	w.staging = w.now + lasts + 300*millisecond
	w.cut(lasts, func(from, to *node) bool { return from == c || to == c })
	for _, n := range rest {
		n.suspect(c, w.now+lasts)
	}
	w.volley(rest[0], key, r, atQuorum, lasts/4, w.writeVerb(key, r), w.writeVerb(key, r))
	w.after(lasts, nil, func() {
		least := oneOf(r, 1, 1, len(replicas)-2)
		for n := len(replicas) - 1; n >= least; n-- {
			w.wishes = append(w.wishes, []ring.Change{{Kind: ring.SetReplicas, Replicas: n}})
		}
		w.wishes = append(w.wishes, []ring.Change{{Kind: ring.SetReplicas, Replicas: w.plan.replicas}})
		w.grant()
	})
}

// strand leaves a write only in hints for nodes that stop being owners before it arrives: a node off the list takes all owners
// for dead and writes at ANY, and then all of them are replaced.
func (w *world) strand(r rng) {
	key := w.quietKey(r)
	for range 5 {
		if w.blind(key) {
			break
		}
		key = w.quietKey(r)
	}
	replicas := w.replicasOf(key)
	it := w.ring.Fallbacks(ring.Partition(w.partitionOf(w.plan.keys[key].slot)))
	first, ok := it.Next()
	if w.occupied() || !ok || !w.blind(key) {
		return
	}
	n := w.nodeOf(object.NodeID(first))
	lasts := 500*millisecond + Time(r.Int64N(int64(300*millisecond)))
	w.staging = w.now + lasts
	for _, other := range w.nodes {
		for _, replica := range replicas {
			if other == n || !slices.Contains(replicas, other) && r.chance(0.2) {
				other.suspect(replica, w.now+lasts)
			}
		}
	}
	w.volley(n, key, r, atAny, millisecond, verbSet)
	w.after(20*millisecond, nil, func() {
		w.wish(r, replicas...)
		w.grant()
	})
}

// blind reports whether a key may be SET by who does not look first.
func (w *world) blind(key int) bool {
	k := &w.plan.keys[key]
	return k.class == classText || k.class == classHash
}

// linger begins a plan while an operation that was answered still waits for one of its replicas, and aborts it.
func (w *world) linger(r rng) {
	key := w.quietKey(r)
	replicas := w.replicasOf(key)
	if w.occupied() || len(replicas) < 3 {
		return
	}
	lasts := 400 * millisecond
	w.staging = w.now + 2*lasts
	sleeps := 60*millisecond + 2*w.plan.syncMean
	for _, n := range replicas {
		n.late = w.now + sleeps
	}
	w.loseAll(replicas[0], replicas[1+r.IntN(len(replicas)-1)], lasts)
	before := 2*(w.plan.netMin+w.plan.netMean+w.plan.syncMean) + Time(r.Int64N(int64(10*millisecond)))
	w.after(max(millisecond, sleeps-before), nil, func() {
		w.call(replicas[0], key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, w.writeVerb(key, r))
	})
	w.wish(r, replicas[r.IntN(len(replicas))])
	w.grant()
	for _, n := range w.nodes {
		if !w.isReplica(key, n) && n.up {
			n.quietUntil = w.now + lasts
			w.after(lasts+1, n, n.noteProgress)
		}
	}
	for i := range Time(4) {
		w.after(lasts*(i+2)/6, nil, func() { w.tell(w.anybody(r), epoch.Command{Kind: epoch.CommandAbort}) })
	}
}

// beginsToCopy is called when a node has to copy a partition, before it does.
func (w *world) beginsToCopy(n *node, p int) {
	h := &w.halfway
	if w.phase != chaos || h.until < w.now || !h.early || w.doc.Stage != ring.Copying || w.doc.Loading {
		return
	}
	for key := range w.plan.common {
		if w.partitionOf(w.plan.keys[key].slot) == p && w.blind(key) {
			h.until = 0
			w.writeEarly(n, key, h.r)
			return
		}
	}
}

// writeEarly lets a write be read by its primary and one that gets both late, while a new owner has not begun to copy; that copies from
// others then.
func (w *world) writeEarly(n *node, key int, r rng) {
	const lasts, waits = 1200 * millisecond, 40 * millisecond
	replicas := w.replicasOf(key)
	if len(replicas) < 3 || !w.blind(key) {
		return
	}
	p := ring.Partition(w.partitionOf(w.plan.keys[key].slot))
	x, hears := replicas[0], replicas[1+r.IntN(len(replicas)-1)]
	n.dawdles, n.quietUntil = w.now+waits+6*millisecond+3*(w.plan.netMin+w.plan.netMean), w.now+lasts
	w.after(lasts+1, n, n.noteProgress)
	n.suspect(x, w.now+lasts)
	for _, id := range w.ring.Owners(p) {
		switch to := w.nodeOf(object.NodeID(id)); {
		case to == x:
		case slices.Contains(replicas, to):
			if to != hears {
				w.loseAll(x, to, lasts)
			}
		default:
			w.link(x, to).sheds = 1
			w.after(lasts, nil, func() { w.link(x, to).sheds = 0 })
		}
	}
	late := w.link(x, hears)
	w.after(waits, nil, func() {
		late.late = 200 * millisecond
		w.hurriedly(x, key, r, verbSet)
	})
	w.after(waits+4*millisecond, nil, func() {
		late.late = 500 * millisecond
		w.timeout = lasts
		w.call(x, key, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, verbGet)
		w.timeout = 0
	})
	w.after(waits+5*millisecond, nil, func() { late.late = 0 })
	w.onceMoved(w.doc.Epoch, w.now+2*lasts, func() { w.readApart(key, r, x, hears) })
}
