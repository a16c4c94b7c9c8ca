package executor

import "github.com/rondokv/rondo/server/topology"

// SlotMap returns the topology that the connection is shown: only this datacenter if it uses a local level for any key.
// AT does not count, because a client keeps one map for all its commands.
func (l *Levels) SlotMap(t *topology.Topology) *topology.Topology {
	if dc := t.Datacenter(); dc != nil && l.local {
		return dc
	}
	return t
}

// RedirectMap returns the topology that MOVED follows. Unlike SlotMap, it keeps AT with a local level in this datacenter.
func (l *Levels) RedirectMap(t *topology.Topology) *topology.Topology {
	if dc := t.Datacenter(); dc != nil && (l.local || l.current.Local()) {
		return dc
	}
	return t
}

func (l *Levels) anyLocal() bool {
	for i := range l.policy.Rules {
		if l.chosen.Or(l.policy.Rules[i].Value.Levels).Local() {
			return true
		}
	}
	return l.current.Local()
}
