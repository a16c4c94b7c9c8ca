package topology

import (
	"crypto/sha256"
	"encoding/hex"
)

// Replica is a member's replica port. Clients see it as a further node, which replicates that member.
//
// A replica in Redis Cluster has all slots of one primary. Only the member itself fits that role, because each of its partitions has
// different other replicas.
type Replica struct {
	Host string
	Port int
}

// ReplicaID returns the node id of the member's replica port.
func (m *Member) ReplicaID() string {
	sum := sha256.Sum256([]byte("rondo replica " + m.ID))
	return hex.EncodeToString(sum[:20])
}

// ReplicationOffset returns the offset that the member and its replica port report. Lettuce never reads from a replica at offset 0.
func (m *Member) ReplicationOffset() int64 {
	if m.Replica == nil {
		return 0
	}
	return 1
}

// IsReplica reports whether an id is that of a replica port.
func (t *Topology) IsReplica(id string) bool {
	for i := range t.Members {
		if m := &t.Members[i]; m.Replica != nil && m.ReplicaID() == id {
			return true
		}
	}
	return false
}

// KnownNodes returns the number of members and replica ports.
func (t *Topology) KnownNodes() int {
	n := len(t.Members)
	for i := range t.Members {
		if t.Members[i].Replica != nil {
			n++
		}
	}
	return n
}

// endpoint is a port that clients take for a node.
type endpoint struct {
	id, host string
	port     int
	replica  bool
}

// endpoints returns the member's cluster port, and then its replica port if it has one.
func (m *Member) endpoints() []endpoint {
	all := []endpoint{{id: m.ID, host: m.Host, port: m.Port}}
	if r := m.Replica; r != nil {
		all = append(all, endpoint{id: m.ReplicaID(), host: r.Host, port: r.Port, replica: true})
	}
	return all
}
