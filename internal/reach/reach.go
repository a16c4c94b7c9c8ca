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
	counts, where := func(ring.NodeID) bool { return true }, ""
	if level == quorum.LocalOne || level == quorum.LocalQuorum {
		dc := r.DC(self)
		if dc != "" && hasReplicas(r, dc) {
			counts, where = func(id ring.NodeID) bool { return r.DC(id) == dc }, " in "+dc
		} else {
			level = quorum.Quorum
		}
	}
	count := func(ids []ring.NodeID) (up, all int) {
		for _, id := range ids {
			if !counts(id) {
				continue
			}
			all++
			if !down(id) {
				up++
			}
		}
		return up, all
	}
	served := 0
	for p := range r.Partitions() {
		up, all := count(r.PreferenceList(ring.Partition(p)))
		if up >= need(level, all) {
			served++
		}
	}
	var members []ring.NodeID
	for _, m := range r.Members() {
		members = append(members, m.ID)
	}
	up, all := count(members)
	if 100*served >= enoughPercent*r.Partitions() || served > 0 && 2*up >= all {
		return nil
	}
	return fmt.Errorf("no quorum: this node reaches %d of %d members%s, and %d of %d partitions have too few replicas for %v. See rondo admin ring status",
		up, all, where, r.Partitions()-served, r.Partitions(), level)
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
