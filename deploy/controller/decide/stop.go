package decide

import (
	"errors"
	"slices"
	"time"
)

const (
	// patience limits a restart's wait for a healthy cluster, since the restart may be the cure.
	patience = 2 * time.Minute
	// dnsMargin covers the publication of a pod's address, and the pause of a client between two attempts to connect.
	dnsMargin = 3 * time.Second
	// heartbeatEvery is a third of the time that a stop hook waits for the controller.
	heartbeatEvery = 10 * time.Second
)

// orderStops decides which terminating pods may stop. The stop hook of a pod that is neither held nor released decides by itself.
// REQUIRES: the ring is known, and the number of pods is decided.
func (d *step) orderStops() {
	set := &d.out.Set
	var waiting []Pod
	for _, p := range d.Pods {
		switch {
		case !p.Terminating():
		case slices.Contains(d.Set.Released, p.UID), !d.Ring.has(func(m Member) bool { return m.Ordinal == p.Ordinal }):
			set.Released = append(set.Released, p.UID)
		default:
			waiting = append(waiting, p)
		}
	}
	slices.SortStableFunc(waiting, byDeletion)
	for _, p := range waiting {
		if d.mayStop(p) {
			set.Released = append(set.Released, p.UID)
			d.out.Memory.releasedAt = d.Now
		} else {
			set.hold(p, d.Now, d.out.Memory)
		}
	}
}

// Hold returns the StatefulSet with all terminating pods held, except the released pods. It bridges the wait for the next decision, and needs no ring.
func Hold(s State, m Memory) Set {
	set := s.Set
	set.Held, set.Heartbeat = nil, time.Time{}
	for _, p := range slices.SortedStableFunc(slices.Values(s.Pods), byDeletion) {
		if p.Terminating() && !m.lostRing && !slices.Contains(set.Released, p.UID) {
			set.hold(p, s.Now, m)
		}
	}
	return set
}

func byDeletion(a, b Pod) int { return a.DeletedAt.Compare(b.DeletedAt) }

func (set *Set) hold(p Pod, now time.Time, m Memory) {
	if set.drops(p) && errors.Is(m.LeaveError, ErrLogin) {
		return // its hook can make the node leave without a password
	}
	set.Held, set.Heartbeat = append(set.Held, p.UID), now.Truncate(heartbeatEvery)
}

// drops reports whether a pod is beyond the size of the StatefulSet.
func (set *Set) drops(p Pod) bool { return p.Ordinal >= set.FirstOrdinal+set.Replicas }

// releaseAll lets all pods stop at once. All nodes stay members.
func (d *step) releaseAll() {
	for _, p := range d.Pods {
		d.out.Set.Released = append(d.out.Set.Released, p.UID)
	}
}

// mayStop decides about the terminating pod of a member.
func (d *step) mayStop(p Pod) bool {
	memory, name := &d.out.Memory, PodName(d.Set.Name, p.Ordinal)
	serves := p.Ready() || d.Ring.has(func(m Member) bool { return m.Ordinal == p.Ordinal && m.Alive })
	if d.out.Set.drops(p) {
		// A node that hangs cannot hand over its data. Its pod must end, so that sizePods can start it again.
		return !serves && d.Now.Sub(p.DeletedAt) >= patience
	}
	obstacle := d.obstacle(p)
	if !serves || obstacle == "" {
		return true
	}
	if memory.releasedAt.IsZero() { // the previous controller may have just released a pod
		memory.releasedAt = d.Now
	}
	if min(d.Now.Sub(p.DeletedAt), d.Now.Sub(memory.releasedAt)) >= patience+d.policy.DNSCache {
		d.warn("RestartForced", "%s has waited too long for %s, and stops now.", name, obstacle)
		return true
	}
	d.say("WaitingToRestart", "%s waits for %s before it stops.", name, obstacle)
	return false
}

// obstacle returns what the restart of a pod has to wait for, or "".
func (d *step) obstacle(p Pod) string {
	unreachable := d.Ring.members(func(m Member) bool {
		if m.Ordinal == None || m.Ordinal == p.Ordinal {
			return false
		}
		other, _ := d.pod(m.Ordinal)
		return !other.Ready() || slices.Contains(d.out.Set.Released, other.UID) || d.Now.Sub(other.ReadySince) < d.policy.DNSCache+dnsMargin
	})
	switch {
	case len(unreachable) > 0:
		return "clients to reach " + d.names(unreachable)
	case !d.Ring.Healthy:
		return "a healthy cluster"
	}
	return ""
}
