package sim

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/ring"
)

// relabeller is the operator who changes datacenters and racks. Many of these orders must be refused.
type relabeller struct {
	w *world
	r rng
}

func (l relabeller) start() {
	if l.w.plan.has(featureLabels) {
		l.w.after(l.r.around(200*millisecond), nil, l.order)
	}
}

func (l relabeller) order() {
	w, r := l.w, l.r
	if w.phase != chaos {
		return
	}
	w.after(r.around(500*millisecond), nil, l.order)
	var changes []ring.Change
	perDC := map[string]int{}
	kind := r.IntN(4)
	for _, m := range w.doc.Members {
		c := ring.Change{Kind: ring.SetDC, ID: m.ID}
		switch kind {
		case 0:
			c.Kind, c.Member.Rack = ring.SetRack, "r"+strconv.Itoa(r.IntN(3))
		case 1: // regroups the members
			c.Member.DC = "d" + strconv.Itoa(r.IntN(2))
		default:
			c.Member.DC = map[string]string{"": "d2", "d0": "d1", "d1": "d0", "d2": "d3", "d3": "d2"}[m.DC]
			perDC[c.Member.DC] = r.between(2, 3)
		}
		changes = append(changes, c)
	}
	if kind == 3 && w.plan.featureSet&losingFeatures == 0 { // mayLose does not count by datacenter
		changes = append(changes, ring.Change{Kind: ring.SetReplicas, PerDC: perDC})
	}
	w.command(r, w.anybody(r), changes...)
}

// bringsDC reports whether a change admits a node of a new datacenter.
func bringsDC(d *ring.Document, c ring.Change) bool { return c.Member.ID != 0 && !d.HasDC(c.Member.DC) }

// withReplicas confirms N in a plan that brings a new datacenter, as an operator must.
func withReplicas(d *ring.Document, changes []ring.Change) []ring.Change {
	if !slices.ContainsFunc(changes, func(c ring.Change) bool { return bringsDC(d, c) }) {
		return changes
	}
	return append([]ring.Change{{Kind: ring.SetReplicas, Replicas: d.Replicas}}, changes...)
}

// regrouped is part of I18. It returns a partition in which a replica would count other replicas as local than before.
func regrouped(before, d *ring.Document) (partition int, found bool) {
	for p, list := range before.Lists {
		for _, i := range list {
			for _, j := range list {
				a, b := &before.Members[i], &before.Members[j]
				x, y := d.Member(a.ID), d.Member(b.ID)
				if x != nil && y != nil && a.DC != "" && x.DC != "" && (a.DC == b.DC) != (x.DC == y.DC) {
					return p, true
				}
			}
		}
	}
	return 0, false
}
