package sim

import "github.com/rondokv/rondo/cluster/ring"

// drawPeers limits the peers in some of the clusters that are large enough for a limit to matter.
func (p *plan) drawPeers(r rng) {
	if len(p.members) > ring.MinPeers+1 && r.chance(0.4) {
		p.rings.peers = ring.MinPeers
	}
}

// peerLimiter is an operator who changes the limit on peers. Such a plan can replace all replicas of a partition.
type peerLimiter struct {
	w *world
	r rng
}

func (l peerLimiter) start() {
	w, r := l.w, l.r
	if w.plan.rings.peers == 0 {
		return
	}
	w.repeat(r, second, func() {
		w.command(r, w.anybody(r), ring.Change{Kind: ring.SetPeers, Peers: oneOf(r, 0, ring.MinPeers, ring.MinPeers, 8)})
	})
}
