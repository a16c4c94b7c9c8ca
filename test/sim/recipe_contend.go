package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
)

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
	rec.transacts = true
	w.begin(n, rec, c)
}
