package reach

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
)

// enoughPercent is the share of the partitions with which a node passes even among a minority of the members.
const enoughPercent = 90

// Check returns why clients at a level should not use the node self, or nil. down reports the members that the node cannot reach.
//
// A level above QUORUM counts as QUORUM, because one dead node would otherwise fail every node. So does a local level in a datacenter
// without replicas.
func Check(r *ring.Ring, self ring.NodeID, down func(ring.NodeID) bool, level quorum.Level) error {
	if !slices.ContainsFunc(r.Members(), func(m ring.Node) bool { return down(m.ID) }) {
		return nil
	}
	s := NewSight(r, self, down, level)
	served := 0
	for p := range r.Partitions() {
		if s.Reaches(ring.Partition(p)) {
			served++
		}
	}
	var members []ring.NodeID
	for _, m := range r.Members() {
		members = append(members, m.ID)
	}
	up, all := s.count(members)
	if 100*served >= enoughPercent*r.Partitions() || served > 0 && 2*up >= all {
		return nil
	}
	where := ""
	if s.dc != "" {
		where = " in " + s.dc
	}
	return fmt.Errorf("no quorum: this node reaches %d of %d members%s, and %d of %d partitions have too few replicas for %v. See rondo admin ring status",
		up, all, where, r.Partitions()-served, r.Partitions(), s.level)
}

// Sight is the replicas that a node reaches, and that count at a level.
type Sight struct {
	ring  *ring.Ring
	down  func(ring.NodeID) bool
	level quorum.Level
	dc    string // empty: all members count
}

// NewSight takes the arguments of Check.
func NewSight(r *ring.Ring, self ring.NodeID, down func(ring.NodeID) bool, level quorum.Level) Sight {
	s := Sight{ring: r, down: down, level: level}
	if level == quorum.LocalOne || level == quorum.LocalQuorum {
		s.dc = r.DC(self)
		if s.dc == "" || !hasReplicas(r, s.dc) {
			s.dc, s.level = "", quorum.Quorum
		}
	}
	return s
}

// Reaches reports whether enough replicas of a partition are up.
func (s Sight) Reaches(p ring.Partition) bool {
	up, all := s.count(s.ring.PreferenceList(p))
	return up >= need(s.level, all)
}

// ReadLevel returns the level of a read that needs as many replicas as Reaches does.
func (s Sight) ReadLevel() quorum.Level {
	replicas := s.ring.Replicas()
	switch needed := need(s.level, replicas); {
	case s.dc != "":
		return s.level
	case needed < quorum.Majority(replicas):
		return quorum.Level(needed)
	}
	return quorum.Quorum
}

func (s Sight) count(ids []ring.NodeID) (up, all int) {
	for _, id := range ids {
		if s.dc != "" && s.ring.DC(id) != s.dc {
			continue
		}
		all++
		if !s.down(id) {
			up++
		}
	}
	return up, all
}

func hasReplicas(r *ring.Ring, dc string) bool {
	for p := range r.Partitions() {
		if slices.ContainsFunc(r.PreferenceList(ring.Partition(p)), func(id ring.NodeID) bool { return r.DC(id) == dc }) {
			return true
		}
	}
	return false
}

// need returns how many of a partition's replicas a level needs, but at most a majority.
func need(level quorum.Level, replicas int) int {
	switch {
	case level == quorum.Any, level == quorum.LocalOne:
		return 1
	case level <= quorum.MaxReplicas:
		return min(int(level), quorum.Majority(replicas))
	}
	return quorum.Majority(replicas)
}
