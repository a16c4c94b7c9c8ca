package whole

import (
	"slices"
	"time"
)

// Many promises of the manual hold only in a healthy cluster, or only at a node that has no fault. So a story may announce its faults to a
// load. A load that hears of none assumes faults everywhere, and checks only the promises that always hold.

// Reach is the part of a cluster that a fault harms.
type Reach string

// Reaches.
const (
	Anywhere           Reach = "anywhere"
	SomeNodes          Reach = "some nodes"
	ShortPauses        Reach = "short pauses"        // of up to 400 ms, which fail no command
	BetweenDatacenters Reach = "between datacenters" // only the links of some nodes to another datacenter
)

// trouble is a fault with the recovery from it.
type trouble struct {
	reach Reach
	nodes []*Machine
	ended time.Time // zero while it lasts
}

// Disturb announces a fault before it begins. For the load, it lasts until the next call of Calm.
func (l *Load) Disturb(reach Reach, nodes ...*Machine) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.troubles = append(l.troubles, trouble{reach: reach, nodes: nodes})
}

// Calm announces that all faults have ended, and that the cluster is healthy.
func (l *Load) Calm() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.troubles {
		if t := &l.troubles[i]; t.ended.IsZero() {
			t.ended = time.Now()
		}
	}
}

// calmSince reports whether the cluster has been healthy from a time until now.
func (l *Load) calmSince(since time.Time) bool {
	return !l.troubledSince(since, func(trouble) bool { return true })
}

// onlyPausedSince reports whether short pauses have been the only faults from a time until now.
func (l *Load) onlyPausedSince(since time.Time) bool {
	return !l.troubledSince(since, func(t trouble) bool { return t.reach != ShortPauses })
}

// sparedSince reports whether only other nodes have had faults from a time until now.
func (l *Load) sparedSince(since time.Time, m *Machine) bool {
	return !l.troubledSince(since, func(t trouble) bool { return t.reach == Anywhere || slices.Contains(t.nodes, m) })
}

// locallyCalmSince reports whether only links between datacenters have had faults from a time until now.
func (l *Load) locallyCalmSince(since time.Time) bool {
	return !l.troubledSince(since, func(t trouble) bool { return t.reach != BetweenDatacenters })
}

func (l *Load) troubledSince(since time.Time, counts func(trouble) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.troubles, func(t trouble) bool { return (t.ended.IsZero() || t.ended.After(since)) && counts(t) })
}
