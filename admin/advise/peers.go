package advise

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
)

// asNearestPeer returns the share of all copies that each remaining node would bear as the nearest peer of a lost node. It returns nil
// if no limit on peers applies, because a loss then falls on all nodes.
//
// A circle gives a node 2(N-1) peers. The nearest peer is in N-1 of the lost node's N replica sets, and is one of N-1 survivors in each.
// So it takes an Nth of that circle's work. A removal copies about as much data to one node, before that node deletes any.
func (g *group) asNearestPeer(all, lost []*member) (shares []float64) {
	circles := ring.CircleCount(len(all), ring.Options{Replicas: g.copies, Peers: g.peers})
	if circles == 0 {
		return nil
	}
	// The present placement may exceed a node's quota. While a member is down, a join may not change that.
	placed := len(all) == len(g.nodes) && g.whole()
	largest := 0.0
	for i, share := range spread(all, g.copies) {
		if slices.Contains(lost, all[i]) {
			largest = max(largest, share)
			continue
		}
		if placed && all[i].Share > 0 {
			share = max(share, all[i].Share/g.vnodes())
		}
		shares = append(shares, share)
	}
	for i := range shares {
		shares[i] = min(shares[i]+largest/float64(g.copies*circles), 1/float64(g.copies))
	}
	return shares
}
