package topology

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Datacenter returns the topology for clients at a local level. It is nil unless the ring has several datacenters, and that of this node
// has a replica of every partition.
//
// It names no member of another datacenter, even while all local replicas are down. Clients fetch their next map from any node that
// they know, so a client that has learnt of one remote node could move there for good.
func (t *Topology) Datacenter() *Topology { return t.datacenter }

// within returns the part of a view that lies in one datacenter; false if Datacenter is nil.
func (v View) within(dc string) (View, bool) {
	all := len(v.Members)
	v.Members = slices.DeleteFunc(slices.Clone(v.Members), func(m Member) bool { return m.DC != dc })
	if dc == "" || len(v.Members) == all {
		return v, false
	}
	here := make(map[object.NodeID]bool, len(v.Members))
	for i, m := range v.Members {
		here[m.Node], v.Members[i].CutOff = true, false
	}
	v.Lists = slices.Clone(v.Lists)
	for p, list := range v.Lists {
		v.Lists[p] = slices.DeleteFunc(slices.Clone(list), func(id object.NodeID) bool { return !here[id] })
		if len(v.Lists[p]) == 0 {
			return v, false
		}
	}
	return v, true
}
