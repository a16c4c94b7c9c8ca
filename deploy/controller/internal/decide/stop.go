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
// REQUIRES: the ring is known, and sizePods has run.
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
	slices.SortStableFunc(waiting, func(a, b Pod) int { return a.DeletedAt.Compare(b.DeletedAt) })
	for _, p := range waiting {
		switch {
		case d.mayStop(p):
			set.Released = append(set.Released, p.UID)
			d.out.Memory.releasedAt = d.Now
		case p.Ordinal >= set.Replicas && errors.Is(d.out.Memory.LeaveError, ErrLogin): // the hook needs no password
		default:
			set.Held, set.Heartbeat = append(set.Held, p.UID), d.Now.Truncate(heartbeatEvery)
		}
	}
}

// mayStop decides about the terminating pod of a member.
func (d *step) mayStop(p Pod) bool {
	memory, name := &d.out.Memory, PodName(d.Set.Name, p.Ordinal)
	serves := p.Ready() || d.Ring.has(func(m Member) bool { return m.Ordinal == p.Ordinal && m.Alive })
	if p.Ordinal >= d.out.Set.Replicas {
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
