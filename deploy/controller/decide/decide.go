package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// retryAfter is the pause after a refused leave. A node locks out a client that repeats a wrong password quickly.
const retryAfter = 10 * time.Second

// step is one decision in the making.
type step struct {
	State
	policy Policy
	out    Decision
}

// Next returns the next step towards a healthy cluster of the wanted size.
func Next(p Policy, s State, m Memory) Decision {
	d := step{State: s, policy: p, out: Decision{Set: s.Set, Memory: m}}
	set := &d.out.Set
	set.Surplus, set.Held, set.Released, set.Heartbeat, set.Settled = nil, nil, nil, time.Time{}, false
	d.out.Memory.lostRing = s.Ring == nil
	set.Size = d.requestedSize()
	switch {
	case set.Deleted:
		d.releaseAll()
	case set.Size == 0:
		set.Replicas, set.KnownReplicas, set.Settled = 0, 0, len(s.Pods) == 0
		d.out.Memory = Memory{}
		d.say("Stopped", "The size is 0. All nodes stay members, and keep their data.")
	case set.FirstOrdinal != 0:
		d.pause()
	default:
		d.converge()
	}
	return d.out
}

func (d *step) converge() {
	if set := &d.out.Set; set.Autoscaling != nil {
		set.Size = d.autoscale(set.Size)
	}
	d.sizePods()
	if restarting := d.upgrade(); restarting {
		return
	}
	d.guardRollout()
	d.replaceFailedPods()
	if d.Ring == nil {
		d.say("WaitingForRing", "No member answers: %v.", d.RingError)
		return
	}
	d.orderStops()
	d.sizeRing()
}

// pause only orders the stops. The scripts of the pods need the founders 0 to 2, so no size is right for shifted ordinals.
func (d *step) pause() {
	d.out.Set.KnownReplicas = d.Set.Replicas
	d.warn("InvalidOrdinals", "spec.ordinals.start is %d, so the controller adds and removes no nodes. Set it to 0.", d.Set.FirstOrdinal)
	if d.Ring != nil {
		d.orderStops()
	}
}

// requestedSize returns the size that the user has asked for last.
func (d *step) requestedSize() int {
	size := d.Set.Size
	if size == Malformed {
		d.warn("InvalidSize", "The annotation rondo/size was no number, so the size is now %d, the number of pods. Set it again.", d.Set.Replicas)
	}
	if size < 0 || d.Set.Replicas != d.Set.KnownReplicas { // as after kubectl scale
		size = d.Set.Replicas
	}
	if size > 0 && size < MinSize {
		d.warn("InvalidSize", "A cluster cannot have %d nodes, so the size is now %d. To stop the cluster, scale to 0.", size, MinSize)
		return MinSize
	}
	return size
}

// sizePods gives a pod to each wanted node, and to each member.
func (d *step) sizePods() {
	set := &d.out.Set
	// A member whose pod is still terminating needs no new pod, because its stop hook waits for the handover.
	lost := d.Ring.members(func(m Member) bool {
		_, exists := d.pod(m.Ordinal)
		return !exists && m.Ordinal >= max(d.Set.Replicas, set.Size)
	})
	if len(lost) > 0 {
		d.warn("RestoringPods", "Members have stopped before their handover. Starting their pods again: %s.", d.names(lost))
	}
	if d.Ring != nil {
		set.Replicas = podsFor(d.Ring.members(func(m Member) bool { return m.Ordinal < d.Set.Replicas }))
	}
	set.Replicas = max(set.Replicas, set.Size, podsFor(lost))
	set.KnownReplicas = set.Replicas
	for i := set.Size; i < max(set.Replicas, d.Set.Replicas); i++ {
		// A member that is down may have lost its volume. Then only a replacement can leave in its place.
		if !d.Ring.has(func(m Member) bool { return m.Ordinal == i && !m.Alive && !m.Leaving }) {
			set.Surplus = append(set.Surplus, PodName(set.Name, i))
		}
	}
}

// sizeRing makes the surplus members leave, or says what the cluster waits for.
func (d *step) sizeRing() {
	size := d.out.Set.Size
	down := d.Ring.members(func(m Member) bool { return !m.Alive })
	surplus := d.Ring.members(func(m Member) bool { return m.Ordinal >= size })
	undecided := slices.DeleteFunc(slices.Clone(surplus), func(m Member) bool { return m.Leaving })
	if len(undecided) == 0 || d.Ring.Planned {
		d.out.Memory.LeaveError = nil
	}
	switch missing := d.missing(size); {
	case len(down) > 0:
		d.say("WaitingForMembers", "Members do not serve: %s. If this lasts, check their pods, and run rondo status.", d.names(down))
	case len(missing) > 0:
		d.say("WaitingForJoins", "Waiting for new nodes to join: %s. If this lasts, check their pods.", d.names(missing))
	case len(undecided) > 0 && !d.Ring.Planned:
		d.leave(undecided)
	case len(surplus) > 0 || d.Ring.Changing:
		d.say("WaitingForData", "The nodes are moving data. rondo admin ring status --watch shows the progress.")
	case !d.Ring.Healthy:
		d.say("WaitingForHealth", "The cluster is not healthy. rondo status shows the reason.")
	case d.podsAtRest() && len(d.Pods) == size && !slices.ContainsFunc(d.Pods, func(p Pod) bool { return !p.Ready() }):
		d.out.Set.Settled = true
		d.say("Settled", "The cluster is healthy, and has %d nodes.", size)
	}
}

// missing returns the ordinals below size that have no member.
func (d *step) missing(size int) (missing []Member) {
	for i := range size {
		if !d.Ring.has(func(m Member) bool { return m.Ordinal == i && !m.Leaving }) {
			missing = append(missing, Member{Ordinal: i})
		}
	}
	return missing
}

func (d *step) leave(members []Member) {
	memory := &d.out.Memory
	d.say("Leaving", "Asking members to hand over their data and leave: %s.", d.names(members))
	if memory.LeaveError != nil {
		d.warn("LeaveRefused", "The members cannot leave yet: %v", memory.LeaveError)
		if d.Now.Sub(memory.leftAt) < retryAfter {
			return
		}
	}
	memory.leftAt = d.Now
	for _, m := range members {
		d.out.Leave = append(d.out.Leave, m.ID)
	}
}

// podsAtRest reports whether no pod is stopping, and no rollout is going to stop one.
func (d *step) podsAtRest() bool {
	if d.upgradeIsDue() {
		return false
	}
	return !d.Set.Outdated && d.Set.Halted == "" && !slices.ContainsFunc(d.Pods, func(p Pod) bool {
		return p.Terminating() || d.awaitsUpdate(p)
	})
}

func (d *step) say(reason, format string, args ...any) {
	d.out.Events = append(d.out.Events, Event{Reason: reason, Message: fmt.Sprintf(format, args...)})
}

func (d *step) warn(reason, format string, args ...any) {
	d.out.Events = append(d.out.Events, Event{Reason: reason, Message: fmt.Sprintf(format, args...), Warning: true})
}

// names lists members by their pods.
func (d *step) names(members []Member) string {
	var names []string
	for _, m := range slices.SortedStableFunc(slices.Values(members), func(a, b Member) int { return cmp.Compare(a.Ordinal, b.Ordinal) }) {
		if m.Ordinal == None {
			names = append(names, m.ID)
		} else {
			names = append(names, PodName(d.Set.Name, m.Ordinal))
		}
	}
	return strings.Join(slices.Compact(names), ", ")
}
