package oldmap

import (
	"encoding/binary"
	"math"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/engine/object"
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
	omissions []omission
}

// omission says when any client last got a map without a node that is now a new primary.
type omission struct {
	node object.NodeID
	at   int64
}

func (r report) encode() []byte {
	put := binary.BigEndian.AppendUint64
	b := binary.AppendUvarint(put(put(nil, uint64(r.visited)), uint64(r.fetched)), uint64(len(r.primaries)))
	for _, node := range r.primaries {
		b = put(b, uint64(node))
	}
	for _, o := range r.omissions {
		b = put(put(b, uint64(o.node)), uint64(o.at))
	}
	return b
}

// decodeReport returns the zero report for a missing or malformed answer.
func decodeReport(b []byte) report {
	in := codec.NewReader(b, ask.ErrMalformed)
	r := report{visited: int64(in.Uint64()), fetched: int64(in.Uint64())}
	for range in.Count(8, math.MaxUint16) {
		r.primaries = append(r.primaries, object.NodeID(in.Uint64()))
	}
	for in.Err() == nil && in.Len() > 0 {
		r.omissions = append(r.omissions, omission{object.NodeID(in.Uint64()), int64(in.Uint64())})
	}
	if in.Err() != nil {
		return report{}
	}
	return r
}
