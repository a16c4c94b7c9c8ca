package oldmap

import (
	"encoding/binary"
	"math"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Question names a client.
type Question struct {
	Host  string // its IP address
	Local bool   // it uses the map of one datacenter
}

// Encode returns the body of ask.SlotMaps.
func (q Question) Encode() []byte {
	b := append([]byte{0}, q.Host...)
	if q.Local {
		b[0] = 1
	}
	return b
}

func decodeQuestion(b []byte) Question {
	if len(b) == 0 {
		return Question{}
	}
	return Question{Host: string(b[1:]), Local: b[0] == 1}
}

// report is one node's answer.
type report struct {
	visited   int64           // when the host last came to the node
	fetched   int64           // when the host last fetched a map there
	primaries []object.NodeID // of that map
	lacked    []object.NodeID // by any map that the host has fetched there
	promoted  []object.NodeID // after the version of the host's oldest Connection
	listed    bool            // the host has listed the node's keys under the present map, at least grace ago
	omissions []omission
	routed    []object.NodeID // the primaries whose slots the host has lately sent to the node
}

// omission says when any client last got a map without a node that is now a new primary.
type omission struct {
	node object.NodeID
	at   int64
}

func (r report) encode() []byte {
	put := binary.BigEndian.AppendUint64
	b := put(put([]byte{0}, uint64(r.visited)), uint64(r.fetched))
	if r.listed {
		b[0] = 1
	}
	for _, nodes := range [][]object.NodeID{r.primaries, r.lacked, r.promoted} {
		b = appendNodes(b, nodes)
	}
	for _, o := range r.omissions {
		b = put(put(b, uint64(o.node)), uint64(o.at))
	}
	for _, node := range r.routed {
		b = put(put(b, uint64(node)), 0)
	}
	return b
}

// decodeReport returns the zero report for a missing or malformed answer.
func decodeReport(b []byte) report {
	in := codec.NewReader(b, ask.ErrMalformed)
	r := report{listed: in.Uint8() == 1, visited: int64(in.Uint64()), fetched: int64(in.Uint64())}
	for _, nodes := range []*[]object.NodeID{&r.primaries, &r.lacked, &r.promoted} {
		*nodes = readNodes(&in)
	}
	for in.Err() == nil && in.Len() > 0 {
		if node, at := object.NodeID(in.Uint64()), int64(in.Uint64()); at == 0 {
			r.routed = append(r.routed, node)
		} else {
			r.omissions = append(r.omissions, omission{node, at})
		}
	}
	if in.Err() != nil {
		return report{}
	}
	return r
}

func appendNodes(b []byte, nodes []object.NodeID) []byte {
	b = binary.AppendUvarint(b, uint64(len(nodes)))
	for _, node := range nodes {
		b = binary.BigEndian.AppendUint64(b, uint64(node))
	}
	return b
}

func readNodes(in *codec.Reader) (nodes []object.NodeID) {
	for range in.Count(8, math.MaxUint16) {
		nodes = append(nodes, object.NodeID(in.Uint64()))
	}
	return nodes
}
