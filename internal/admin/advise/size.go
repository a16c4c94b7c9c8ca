package advise

import "github.com/rondokv/rondo/cluster/ring"

const (
	// nodesPerReplica is the size, in multiples of N, from which the nearest fallbacks spare half of the partitions when a node is down.
	nodesPerReplica = 4
	// From manyNodes on, partitions of more than fewSlots slots leave a node so few neighbours that its rebuild is slow.
	manyNodes = 100
	fewSlots  = 4
)

// warnOfSize recommends the settings for large clusters.
func (a *advisor) warnOfSize() {
	f, nodes := a.f, len(a.f.Members)
	if f.Fallbacks == string(ring.AllFallbacks) && nodes >= nodesPerReplica*max(f.Replicas, 3) {
		a.say("fallbacks", "while any of the %d nodes is down, no deleted key is purged. To limit that to about %d%% of the partitions, run "+
			"rondo admin ring plan --fallbacks nearest, then rondo admin ring commit. ANY and SLOPPY writes of a key can then use only %d nodes",
			nodes, max(1, 100*2*f.Replicas/nodes), 2*f.Replicas)
	}
	if nodes >= manyNodes && f.Slots > fewSlots {
		a.say("few-partitions", "%d nodes share %d partitions, so few nodes help to rebuild a lost node. Found a cluster of this size with "+
			"partition.slots %d. An existing cluster cannot change that setting", nodes, ring.Slots/f.Slots, fewSlots)
	}
}
