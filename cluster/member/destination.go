package member

import (
	"slices"

	"github.com/rondokv/rondo/cluster/gossip"
)

// destinations returns the lineages of the clusters to which a waiting node was sent. Gossip alone does not say that: the gossip of two
// clusters merges when a node gets an old address of the other cluster.
//
// seeds are the addresses of the setting join that have answered. chosen is the node's lineage so far, or 0.
func destinations(nodes []gossip.Member, seeds []string, chosen uint64) []uint64 {
	var all, ofMembers, ofWaiting []uint64
	founding := false
	for _, g := range nodes {
		seed := slices.Contains(seeds, g.Gossip)
		switch {
		case g.Lineage == 0:
			founding = founding || seed && !g.Waiting && g.Up()
		case !g.Waiting:
			all = withLineage(all, g.Lineage)
			if seed && g.Up() {
				ofMembers = withLineage(ofMembers, g.Lineage)
			}
		case seed && g.Up():
			ofWaiting = withLineage(ofWaiting, g.Lineage)
		}
	}
	switch {
	case len(ofMembers) > 0:
		return ofMembers
	case chosen != 0: // the seeds are down
		return []uint64{chosen}
	case len(seeds) == 0 || founding:
		return nil
	case len(ofWaiting) > 0:
		return ofWaiting
	}
	return all // the seed advertises another address, as behind a load balancer
}

func withLineage(set []uint64, lineage uint64) []uint64 {
	if slices.Contains(set, lineage) {
		return set
	}
	return append(set, lineage)
}

// aimLocked announces the lineage of the cluster that a waiting node is to join, or none while that is unclear. The node links only to
// members of that lineage, and no cluster admits a node without a link.
func (m *Membership) aimLocked() {
	if m.view.Load() != nil || !m.meta.Waiting {
		return
	}
	seeds := m.gossip.ReachedSeeds() // before the view, which then has all members that these seeds know
	found := destinations(slices.Collect(m.gossip.View().All()), seeds, m.meta.Lineage)
	var aim uint64
	switch {
	case m.doc != nil:
		aim = lineage(m.doc.Cluster)
	case len(found) == 1:
		aim = found[0]
	}
	if aim != m.meta.Lineage {
		m.announceLocked(func(meta *gossip.Meta) { meta.Lineage = aim })
	}
}

// mayAdmit reports whether g is a member of the cluster that the node self waits for.
func mayAdmit(g, self *gossip.Member) bool {
	return !g.Waiting && g.Epoch > 0 && g.Lineage == self.Lineage
}
