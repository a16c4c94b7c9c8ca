package replog

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Group is the partitions of one log: they have the same replicas and the same usual primary.
type Group struct {
	Members    []object.NodeID  // the usual primary first
	Partitions []ring.Partition // ascending. The first partition names the log
}

// GroupsOf returns the logs of which a node is a replica. A partition with one replica needs no log.
func GroupsOf(r *ring.Ring, self object.NodeID) (groups []Group) {
	if !r.Logs() {
		return nil
	}
	places := map[string]int{}
	for p := range ring.Partition(r.Partitions()) {
		var members []object.NodeID
		for _, id := range r.PreferenceList(p) {
			members = append(members, object.NodeID(id))
		}
		if len(members) < 2 || !slices.Contains(members, self) {
			continue
		}
		name := fmt.Sprint(members[0], slices.Sorted(slices.Values(members)))
		at, known := places[name]
		if !known {
			at, places[name] = len(groups), len(groups)
			groups = append(groups, Group{Members: members})
		}
		groups[at].Partitions = append(groups[at].Partitions, p)
	}
	return groups
}
