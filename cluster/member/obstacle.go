package member

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring/founding"
)

// Obstacles returns a sentence for each node that keeps this node from forming or joining a ring. Each sentence has the cause, and
// the next step if there is one. It may be called from any goroutine.
func (c *State) Obstacles() []string {
	if all := c.obstacles.Load(); all != nil {
		return *all
	}
	return nil
}

// founderObstacles describes a verdict. lost is the text of lostDirectory.
func founderObstacles(v *founding.Verdict, lost string) (all []string) {
	for _, a := range v.Absent {
		all = append(all, fmt.Sprintf("Founder %s: %s.", a.Founder, a.Why))
	}
	for _, odd := range v.Odd {
		all = append(all, "Node "+odd+".")
	}
	if lost != "" {
		all = append(all, strings.TrimPrefix(lost, ". ")+".")
	}
	return all
}

// whyNotAlive says why a founder that gossip shows cannot be counted on.
func whyNotAlive(m *gossip.Member) string {
	switch {
	case m.State == gossip.Left:
		return "stopped: start the node"
	case m.State == gossip.Dead:
		return "no longer answers: start the node, or open its gossip port for TCP and UDP"
	case m.Doubt == gossip.Unproven, m.Doubt == gossip.Silent, m.Doubt == gossip.Unheard: // only an answer over UDP proves a founder
		return "running, but no answer over UDP at " + m.Gossip + ": open the gossip port for UDP on all nodes"
	}
	return "heard of, " + m.Doubt.String()
}

// joinObstacles names the members that have no link to this node. While gossip shows no member, it names the seeds.
func (m *Membership) joinObstacles(seeds []string) (all []string) {
	v, heard := m.gossip.View(), false
	self, _ := v.Get(m.self)
	for g := range v.All() {
		if !g.Up() || !mayAdmit(&g, &self) {
			continue
		}
		heard = true
		switch {
		case m.runsOldRelease(g.ID):
			all = append(all, fmt.Sprintf("Member %s: %v.", HexID(g.ID), peer.ErrOldRelease))
		case !m.Linked(g.ID):
			all = append(all, fmt.Sprintf("Member %s has no link to this node. It announces the peer address %s, and this node %s: "+
				"open both ports, or correct a wrong address with peer-advertise.", HexID(g.ID), g.Peer, self.Peer))
		}
	}
	for _, seed := range seeds {
		if why := m.gossip.SeedFault(seed); !heard && why != "" {
			all = append(all, fmt.Sprintf("Seed %s: %s.", seed, why))
		}
	}
	return all
}
