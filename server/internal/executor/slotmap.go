package executor

import "github.com/rondokv/rondo/server/topology"

// StaysLocal reports whether a cluster client is kept in this datacenter, because it uses a local level for any key.
// AT does not count, because a client keeps one map for all its commands.
func (x *Executor) StaysLocal() bool { return x.Levels.local }

// SlotMap returns the part of a topology that the connection is shown.
func (x *Executor) SlotMap(t *topology.Topology) *topology.Topology {
	if dc := t.Datacenter(); dc != nil && x.StaysLocal() {
		return dc
	}
	return t
}

// RedirectsLocally reports whether MOVED names only nodes of this datacenter. Unlike in StaysLocal, AT with a local level counts.
func (x *Executor) RedirectsLocally() bool { return x.Levels.local || x.Levels.current.Local() }

func (l *Levels) anyLocal() bool {
	for i := range l.policy.Rules {
		if l.chosen.Or(l.policy.Rules[i].Value.Levels).Local() {
			return true
		}
	}
	return l.current.Local()
}
