package choice

import (
	"cmp"
	"hash/fnv"

	"github.com/rondokv/rondo/datatype/object"
)

// Client identifies all programs at one IP address.
type Client uint64

// WithStandbys is the one Client of all programs that connect to the data port of every node, and ask each port for its role. They cannot go by
// their addresses: behind NAT, two nodes could see different addresses, and disagree on the master.
const WithStandbys Client = 1

// ClientAt returns the client at an IP address.
func ClientAt(ip [16]byte) Client {
	h := fnv.New64a()
	_, _ = h.Write(ip[:]) // a hash never fails
	return Client(h.Sum64())
}

// weight is the rendezvous hash of a client and a node, with the finalizer of SplitMix64. All releases must compute the same value.
func (c Client) weight(node object.NodeID) uint64 {
	x := uint64(c) ^ uint64(node)*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Condition is how well a node can serve clients. Greater is better. The values are on the wire.
type Condition uint8

// The conditions.
const (
	Unavailable Condition = iota // it is starting or lacks its quorums: it is not named, and names no node
	Stopping                     // it is not named, but still names other nodes
	Avoided                      // it is sick or leaves the cluster: it is named only if no node is Serving
	Serving
)

// Pin records the node that a client was given.
type Pin struct {
	Node  object.NodeID `json:"n"`
	Moves uint64        `json:"m"` // how often the client has been given a node
}

// supersedes reports whether p wins over another pin of the same client.
func (p Pin) supersedes(other Pin, c Client) bool {
	return cmp.Or(cmp.Compare(p.Moves, other.Moves), cmp.Compare(c.weight(p.Node), c.weight(other.Node))) > 0
}

// Node is a node's id and its announced addresses, as host:port.
type Node struct {
	ID       object.NodeID `json:"id"`
	Sentinel string        `json:"sentinel"`
	Data     string        `json:"data"`
	Replica  string        `json:"replica,omitempty"` // empty: the node has no replica port
}

// Report is the state that a node sends to the other nodes of its datacenter. It is immutable.
type Report struct {
	Node
	Incarnation object.Incarnation `json:"incarnation"`
	Sequence    uint64             `json:"sequence"` // grows with each report of an incarnation
	Condition   Condition          `json:"condition"`
	Reaches     []object.NodeID    `json:"reaches"` // the other Sentinels that the node can talk to
	Pins        map[Client]Pin     `json:"pins"`    // of the clients that have recently used the node
	// Connections counts the connections of WithStandbys to the data port.
	Connections int `json:"connections"`
}

// Supersedes reports whether r is later than another report of the same node, which may be nil.
func (r *Report) Supersedes(other *Report) bool {
	return other == nil || cmp.Or(cmp.Compare(r.Incarnation, other.Incarnation), cmp.Compare(r.Sequence, other.Sequence)) > 0
}
