package decide

import "slices"

// guardRollout keeps a revision that cannot start away from the other pods. Kubernetes pauses such a rollout, but it would give the new
// revision to any pod that is deleted or evicted.
func (d *step) guardRollout() {
	set := &d.out.Set
	if set.Halted == "" && set.Partition > 0 { // the user or the Gate controls this rollout
		return
	}
	set.Halted, set.Partition = "", 0
	updated := slices.DeleteFunc(slices.Clone(d.Pods), func(p Pod) bool { return p.Revision != set.Revision || p.Ordinal >= set.Replicas })
	if !set.Rolling || slices.ContainsFunc(updated, Pod.Ready) {
		return
	}
	switch failing := slices.IndexFunc(updated, func(p Pod) bool { return p.Failing }); {
	case d.Set.Halted == set.Revision && (d.Set.Partition < set.Replicas || d.Ring.has(func(m Member) bool { return m.Ordinal >= d.Set.Partition })):
		set.Partition = d.Set.Partition
	case failing >= 0 && slices.ContainsFunc(d.Pods, Pod.Ready):
		set.Partition = updated[failing].Ordinal
	default:
		return
	}
	set.Halted = set.Revision
	d.warn("RolloutStopped", "%s cannot start after the update, so the older pods keep their image and settings. kubectl describe pod or its log shows the cause.",
		PodName(set.Name, set.Partition))
}

// replaceFailedPods lets a corrected revision reach the pods that cannot start. Kubernetes would update only one founder of a new cluster,
// which cannot become ready alone. Its versions 1.35.0 to 1.35.3 update no failed pod at all.
func (d *step) replaceFailedPods() {
	if d.Set.Outdated || d.out.Set.Halted != "" {
		return
	}
	for _, p := range d.Pods {
		if p.Failing && !p.Terminating() && d.awaitsUpdate(p) {
			d.out.Delete = append(d.out.Delete, p)
			d.say("UpdatingPod", "%s cannot start, so it gets the latest image and settings now.", PodName(d.Set.Name, p.Ordinal))
		}
	}
}

func (d *step) awaitsUpdate(p Pod) bool {
	return d.Set.Revision != "" && p.Ordinal >= d.Set.Partition && p.Revision != d.Set.Revision
}
