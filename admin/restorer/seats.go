package restorer

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// assign gives each running node a member of the backup. It keeps racks and datacenters where it can, since the copies of a partition
// were spread over them, and then addresses. REQUIRES: there are as many nodes as members.
func assign(nodes, members []ring.Member) (seats []founding.Seat, warnings []string) {
	samePlace := func(a, b ring.Member) bool { return a.DC == b.DC && a.Rack == b.Rack }
	nodes, members = slices.Clone(nodes), slices.Clone(members)
	for _, fits := range []func(a, b ring.Member) bool{
		func(a, b ring.Member) bool { return samePlace(a, b) && a.Client == b.Client },
		samePlace,
		func(a, b ring.Member) bool { return a.DC == b.DC },
		func(a, b ring.Member) bool { return a.Client == b.Client },
		func(_, _ ring.Member) bool { return true },
	} {
		nodes = slices.DeleteFunc(nodes, func(n ring.Member) bool {
			i := slices.IndexFunc(members, func(m ring.Member) bool { return fits(n, m) })
			if i < 0 {
				return false
			}
			m := members[i]
			seats = append(seats, founding.Seat{
				Node: object.NodeID(n.ID), Member: object.NodeID(m.ID), Client: n.Client, Forward: n.Forward, Peer: n.Peer, Gossip: n.Gossip,
			})
			if !samePlace(n, m) {
				warnings = append(warnings, fmt.Sprintf("node %s will count as rack %q in datacenter %q, as in the backup, although its settings differ",
					n.Client, m.Rack, m.DC))
			}
			members = slices.Delete(members, i, i+1)
			return true
		})
	}
	return seats, warnings
}

// membersOf returns the members that a backup has, with their places in its ring. d is nil for a node that had no ring.
func membersOf(b repository.Backup, d *founding.Document) (members []ring.Member) {
	for _, m := range b.Members {
		placed := ring.Member{Node: ring.Node{ID: ring.NodeID(m.Node)}, Client: m.Client}
		if d != nil && d.Holds(m.Node) != nil {
			placed.Node = d.Holds(m.Node).Node
		}
		members = append(members, placed)
	}
	return members
}
