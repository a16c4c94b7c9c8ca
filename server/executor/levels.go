package executor

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Rule sets the consistency levels of the keys that begin with Prefix.
type Rule struct {
	Prefix string
	Levels consistency.Levels
	// Conflict is only shown to clients.
	Conflict string
}

// Policy holds a server's levels, for connections and users that choose none. It is immutable.
type Policy struct {
	Defaults consistency.Levels
	Rules    object.PrefixTable[Rule]
}

// Levels are the consistency levels of a connection. For reads and for writes, the first of these that sets a level counts: Force, the
// client, its user, the rule for the key's prefix, and the default. Call SetPolicy first.
type Levels struct {
	own, user consistency.Levels
	chosen    consistency.Levels // own, completed by user
	current   consistency.Levels // for keys without a rule
	open      bool               // chosen lacks a level, so rules matter
	local     bool               // some keys have a local level, regardless of Force
	forced    quorum.Choice
	policy    *Policy
}

// Own returns the levels that the client has chosen.
func (l *Levels) Own() consistency.Levels { return l.own }

// User returns the levels of the connection's user.
func (l *Levels) User() consistency.Levels { return l.user }

// Policy returns the server's levels.
func (l *Levels) Policy() *Policy { return l.policy }

// Current returns the levels for keys without a rule.
func (l *Levels) Current() consistency.Levels { return l.current }

// SetOwn replaces the levels that the client has chosen.
func (l *Levels) SetOwn(own consistency.Levels) {
	l.own, l.chosen = own, own.Or(l.user)
	l.open = l.chosen.Read.Level == 0 || l.chosen.Write.Level == 0
	l.current = l.chosen.Or(l.policy.Defaults)
	l.local = l.anyLocal()
}

// SetUser replaces the levels of the connection's user.
func (l *Levels) SetUser(user consistency.Levels) {
	l.user = user
	l.SetOwn(l.own)
}

// SetPolicy replaces the server's levels.
func (l *Levels) SetPolicy(p *Policy) {
	if p != l.policy {
		l.policy = p
		l.SetOwn(l.own)
	}
}

// Force overrides all levels, for AT. The caller restores a copy of l afterwards.
func (l *Levels) Force(level quorum.Choice) {
	l.force(consistency.Levels{Read: level, Write: level})
	l.forced = level
}

func (l *Levels) force(levels consistency.Levels) { l.current, l.open = levels, false }

// Forced returns the level of Force; zero outside of AT.
func (l *Levels) Forced() quorum.Choice { return l.forced }

func (l *Levels) dependOnKeys() bool { return l.open && len(l.policy.Rules) > 0 }

// forOp returns the levels for the keys that an operation is known or likely to touch.
func (l *Levels) forOp(t *topology.Topology, op command.Op, slot object.Slot) consistency.Levels {
	if !l.dependOnKeys() {
		return l.current
	}
	keys := op.Reads().Keys
	if likely := command.LikelyOf(op); len(likely) > 0 {
		keys = slices.Concat(keys, likely)
	}
	return l.forKeys(t, keys, slot)
}

// forKeys returns the strictest levels among the rules of some keys.
func (l *Levels) forKeys(t *topology.Topology, keys []object.KeyRef, slot object.Slot) consistency.Levels {
	if len(keys) == 0 || !l.dependOnKeys() {
		return l.current
	}
	of := func(key []byte) consistency.Levels {
		return l.chosen.Or(l.policy.Rules.Find(key).Levels).Or(l.policy.Defaults)
	}
	most := of(keys[0].Name)
	for i := 1; i < len(keys); i++ {
		most = stricterOfEach(t, most, of(keys[i].Name), slot)
	}
	return most
}

func stricterOfEach(t *topology.Topology, a, b consistency.Levels, slot object.Slot) consistency.Levels {
	return consistency.Levels{Read: stricter(t, a.Read, b.Read, slot), Write: stricter(t, a.Write, b.Write, slot)}
}

// levelOf returns the level that decides the path of an operation, and under which it is counted.
func levelOf(levels consistency.Levels, write bool) quorum.Choice {
	if write {
		return levels.Write
	}
	return levels.Read
}

// stricter returns LINEAR if that is one of the levels. Otherwise it returns the level that guarantees more replicas; a if both guarantee the same,
// unless b also needs a majority within a datacenter.
func stricter(t *topology.Topology, a, b quorum.Choice, slot object.Slot) quorum.Choice {
	if a == b || a.Level == quorum.Linear {
		return a
	}
	more := leastAcks(t, b, slot) - leastAcks(t, a, slot)
	if b.Level == quorum.Linear || more > 0 || more == 0 && (b.Level == quorum.LocalQuorum || b.Level == quorum.EachQuorum) {
		return b
	}
	return a
}

// leastAcks returns how many replicas hold a write that was acknowledged at this level, at least.
func leastAcks(t *topology.Topology, l quorum.Choice, slot object.Slot) int {
	n := int(t.Place(slot).Replicas)
	switch {
	case l.Sloppy || l.Level == quorum.Any:
		return 0 // hints may have counted
	case l.Level == quorum.Quorum || l.Level == quorum.EachQuorum || l.Level == quorum.Linear:
		return n/2 + 1
	case l.Level == quorum.All:
		return n
	case l.Level <= quorum.MaxReplicas:
		return int(l.Level)
	}
	return 1
}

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
