package decide

import "slices"

// Gate is the partition with which a manifest pauses its rollout for the check of an upgrade. The chart has this number too.
const Gate = 1_000_000

// Check is the pod that runs rondo upgrade check with the image and the settings of a revision. Kubernetes repeats it until it passes.
type Check struct {
	Revision string
	Passed   bool
	Failure  string // why it cannot start, or has failed last; empty if it has not failed
}

// CheckName returns the name of the pod of a Check.
func CheckName(set string) string { return set + "-check" }

// upgrade restarts the pods of releases before 0.10 together, once the check has passed. Their nodes cannot share a cluster with later
// releases, so the first updated pod of a rollout would never become ready. It reports whether that restart is under way.
func (d *step) upgrade() (restarting bool) {
	set, check := &d.out.Set, d.Check
	switch {
	case set.Outdated: // the revision may not be that of the pod template
	case !d.upgradeIsDue():
		d.out.DeleteCheck = check != nil
		if set.Partition == Gate && len(d.Pods) > 0 { // missing pods may return with the earlier release
			set.Partition, set.Halted = 0, ""
		}
	case set.Revision == "" || set.pausedByUser():
		d.warn("UpgradePaused", "All pods must restart together for release %s. Set spec.updateStrategy to RollingUpdate with the partition 0.", set.Release)
	case check != nil && check.Revision != set.Revision:
		d.out.DeleteCheck = true
	case check != nil && check.Passed:
		d.restartTogether()
		return true
	case check != nil && check.Failure != "":
		d.warn("UpgradeRefused", "The check of release %s fails, so the pods keep their release: %s", set.Release, check.Failure)
	default:
		d.out.CreateCheck = check == nil
		d.say("CheckingUpgrade", "The pod %s checks release %s. If this lasts, check that pod and the controller's log.", CheckName(set.Name), set.Release)
	}
	return false
}

// upgradeIsDue reports whether the pod template is of 0.10 or later, and some pod is not.
func (s *State) upgradeIsDue() bool {
	return s.Set.Release != "" && slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Release == "" })
}

func (set *Set) pausedByUser() bool {
	return set.Partition > 0 && set.Partition != Gate && set.Halted == ""
}

// restartTogether needs no ring, because a mixed cluster may have no quorum.
func (d *step) restartTogether() {
	set := &d.out.Set
	set.Partition, set.Halted = 0, ""
	for _, p := range d.Pods {
		if p.Release == "" && !p.Terminating() {
			d.out.Delete = append(d.out.Delete, p)
		}
		if p.Release == "" || p.Terminating() {
			set.Released = append(set.Released, p.UID)
		}
	}
	d.say("RestartingTogether", "The check has passed. All pods of the earlier release restart now with release %s.", set.Release)
}
