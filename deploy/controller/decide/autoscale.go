package decide

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Autoscaling says how the size follows the capacity advice.
type Autoscaling struct {
	Min, Max               int
	GrowAfter, ShrinkAfter time.Duration // how long the advice must ask for a change without a break
}

func (a Autoscaling) clamp(size int) int { return min(max(size, a.Min), a.Max) }

// Advice is the cluster's capacity advice.
type Advice struct {
	Wanted int // nodes; None if the advice is to keep the size
	Reason string
}

// trend is an unbroken run of advice in one direction.
type trend struct {
	from, to int // sizes; to is the smallest change that was advised
	since    time.Time
}

// extend returns the trend after another piece of advice.
func (t trend) extend(next trend) trend {
	switch {
	case t.from != next.from || cmp.Compare(t.to, t.from) != cmp.Compare(next.to, next.from):
		return next
	case t.to > t.from:
		t.to = min(t.to, next.to)
	default:
		t.to = max(t.to, next.to)
	}
	return t
}

// autoscale returns the size that follows the advice.
func (d *step) autoscale(size int) int {
	auto, last := d.Set.Autoscaling, d.out.Memory.trend
	d.out.Memory.trend = trend{}
	if auto.Min < MinSize || auto.Min > auto.Max {
		d.warn("AutoscalingPaused", "The annotation rondo/autoscaling is invalid. Set it with the chart's values.")
		return size
	}
	if auto.clamp(size) != size {
		d.say("Autoscaling", "The size %d is outside the limits of %d to %d pods.", size, auto.Min, auto.Max)
	}
	if d.Advice == nil && last.to > last.from { // an overloaded cluster does not always answer
		d.out.Memory.trend = last
	}
	if d.Ring == nil || d.Ring.Planned || d.Ring.has(func(m Member) bool { return m.Leaving }) {
		return auto.clamp(size)
	}
	if d.Ring.has(func(m Member) bool { return m.Ordinal == None }) {
		d.warn("AutoscalingPaused", "The cluster has members outside this StatefulSet, so the advice does not apply to its size.")
		return auto.clamp(size)
	}
	// A leave that has not begun is decided anew each time. So a fault cancels it, and a new installation adopts the size of its volumes.
	size = auto.clamp(max(size, podsFor(d.Ring.Members)))
	wanted, reason := d.advisedSize(size)
	if wanted > auto.Max && size == auto.Max {
		d.warn("MaximumReached", "The cluster needs more than %d nodes. Raise autoscaling.maxReplicas.", size)
	}
	wanted, delay := auto.clamp(wanted), auto.GrowAfter
	if wanted == size || wanted < size && !d.mayShrink(wanted) {
		return size
	}
	if wanted < size {
		delay = auto.ShrinkAfter
	}
	t := last.extend(trend{from: size, to: wanted, since: d.Now})
	d.out.Memory.trend = t
	if d.Now.Sub(t.since) < delay {
		d.say("WaitingToScale", "The size changes from %d to %d if the capacity advice holds for %v.", size, t.to, delay)
		return size
	}
	if t.to != d.Set.Size {
		d.say("Autoscaling", "Changing the size from %d to %d: %s.", size, t.to, reason)
	}
	return t.to
}

// advisedSize returns the size that suits the present advice.
func (d *step) advisedSize(size int) (wanted int, reason string) {
	members := len(d.Ring.Members)
	switch missing := d.missing(size); {
	case d.Advice == nil:
	case len(missing) > 0:
		// A pod that cannot start blocks rollouts and evictions. Removing it also removes the members with higher ordinals.
		first, _ := d.pod(missing[0].Ordinal)
		if first.Failing && d.Advice.Wanted < members && (first.Ordinal == members || d.Advice.Wanted != None) {
			return first.Ordinal, "the pods that cannot start are no longer needed"
		}
	case d.Advice.Wanted == None || members != size:
	case !d.podsAtRest():
		d.say("AutoscalingPaused", "The size does not change while pods restart.")
	default:
		return d.Advice.Wanted, d.Advice.Reason
	}
	return size, ""
}

// mayShrink reports whether the last pods can be spared. The advice has judged other candidates, but a StatefulSet cannot choose its pods.
func (d *step) mayShrink(size int) bool {
	if !d.Ring.Healthy || slices.ContainsFunc(d.Pods, func(p Pod) bool { return p.Ordinal < size && !p.Ready() }) {
		return false
	}
	if size >= podsFor(d.Ring.Members) {
		return true
	}
	staying := map[string]int{}
	for _, m := range d.Ring.Members {
		staying[m.Rack]++
		if m.Ordinal >= size {
			staying[m.Rack]-- // a rack that would be empty counts too
		}
	}
	counts := slices.Sorted(maps.Values(staying))
	if counts[len(counts)-1]-counts[0] > 1 {
		d.warn("AutoscalingPaused", "The cluster does not shrink, because its first %d pods are not spread evenly over the racks.", size)
		return false
	}
	return true
}
