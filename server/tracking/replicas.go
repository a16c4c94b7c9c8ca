package tracking

import (
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
)

// replicas are the other nodes that track keys for this node's clients. It is not safe for concurrent use.
type replicas struct {
	cluster Node
	byID    map[object.NodeID]*replica
}

type replica struct {
	session
	pinged bool // a pong is awaited
}

// announce asks the live replicas of keys to report their next changes. It returns false if some replica was not asked, or a key has none.
func (rs *replicas) announce(keys []object.KeyRef, view *topology.Topology, layout command.Layout) (sent bool) {
	sent = true
	r, byNode := rs.cluster.Ring(), make(map[object.NodeID][]object.KeyRef)
	for _, key := range keys {
		slot := layout.Slot(key)
		sent = sent && view.Place(slot).Alive > 0
		for _, id := range r.Owners(r.PartitionOf(ring.Slot(slot))) {
			byNode[object.NodeID(id)] = append(byNode[object.NodeID(id)], key)
		}
	}
	for id, keys := range byNode {
		i := slices.IndexFunc(view.Members, func(m topology.Member) bool { return m.Node == id })
		if i < 0 || i != int(view.SelfIndex) && !view.Members[i].Failed {
			sent = rs.track(id, keys) && sent
		}
	}
	return sent
}

func (rs *replicas) track(id object.NodeID, keys []object.KeyRef) (sent bool) {
	r := rs.byID[id]
	if r == nil {
		r = &replica{session: session{id: rand.Uint64() | 1}}
	}
	sent = r.send(rs.cluster, id, kindTrack, keys)
	if sent { // a session that has not begun has nothing to lose
		if rs.byID == nil {
			rs.byID = make(map[object.NodeID]*replica)
		}
		rs.byID[id] = r
	}
	return sent
}

// receive counts a message of a replica. It returns false if that replica may have missed a change, or a report was lost.
func (rs *replicas) receive(from object.NodeID, m message) (intact bool) {
	r := rs.byID[from]
	if r == nil || r.id != m.session {
		return true // no copy depends on an earlier session
	}
	r.pinged = r.pinged && m.kind != kindPong
	return r.follows(m) && m.kind != kindEnded
}

// ping pings all replicas. It returns false instead if a replica has not answered the previous ping.
func (rs *replicas) ping() (answered bool) {
	for id, r := range rs.byID {
		if r.pinged {
			return false
		}
		r.pinged = true
		r.send(rs.cluster, id, kindPing, nil)
	}
	return true
}

// forget ends all sessions. REQUIRES: no client keeps a copy.
func (rs *replicas) forget() { rs.byID = nil }
