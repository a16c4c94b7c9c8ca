package corecmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/geo"
	"github.com/rondokv/rondo/datatype/object"
)

// A search for the nearest members of a crowded area reads only a circle around the center, the probe. If enough members of the area lie
// within the probe, no member outside it is nearer.
//
//	whole area ── a range is crowded ──> smaller probes ── too few members ──> larger probes, read whole ──> whole area

const (
	// A range is crowded if it has crowdedRange members, and crowdedFactor times as many as the search wants.
	crowdedRange, crowdedFactor = 128, 4
	// probeStep is the factor between the radii of two probes.
	probeStep = 4
	// leastProbe is a radius in meters. Smaller probes would have the same cells.
	leastProbe = 1
)

// wantsNearest reports whether the reply has only the nearest members of the area.
func (q *geoQuery) wantsNearest() bool {
	return q.count > 0 && q.count < math.MaxInt32/crowdedFactor && !q.any && q.direction >= 0
}

// reach returns the radius from which a probe saves nothing.
func (q *geoQuery) reach() float64 {
	const farthest = 20e6    // meters between opposite places
	if a := &q.area; a.Box { // a circle around a thin box has far more members than the box's cover
		return min(max(min(a.Width, a.Height), max(a.Width, a.Height)/probeStep)/2, farthest)
	}
	return min(q.area.Radius, farthest)
}

// searched returns the area whose cover is read.
func (o *geoSearch) searched() *geo.Area {
	if o.probe == 0 {
		return &o.area
	}
	return &geo.Area{Center: o.area.Center, Radius: o.probe}
}

// shrinkProbe follows a crowded range. The first probe would have enough members if the whole set were spread evenly over the area. Most of
// a large set may lie elsewhere, so that probe has a least size.
func (o *geoSearch) shrinkProbe(k *object.KeyState) {
	radius := o.probe / probeStep
	if o.probe == 0 {
		const least, most = 1.0 / (probeStep * probeStep * probeStep), 1.0 / probeStep
		share := float64(crowdedFactor*o.count) / float64(max(memberCount(k), 1))
		radius = o.reach() * min(max(math.Sqrt(share), least), most)
	}
	if radius < leastProbe {
		o.most = 0
		return
	}
	o.probe = radius
	o.cover = o.searched().Cover()
}

// growProbe follows a probe with too few members.
func (o *geoSearch) growProbe() {
	o.probe *= probeStep
	o.most = 0
	if o.probe >= o.reach() {
		o.probe = 0
	}
	o.cover = o.searched().Cover()
}
