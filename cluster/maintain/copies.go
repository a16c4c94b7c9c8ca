package maintain

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/engine/object"
)

// What a node says of the copies of each partition.
const (
	copiesHinted    = 1 << iota // it keeps hints for an owner
	copiesOutOfSync             // an owner lacks rows, of which there is no hint
	copiesInSync                // it has compared all copies, and all owners have been there since
	copiesLost                  // its own copy has damaged rows, which it fetches from the others
)

// Copies says how many partitions have copies that are behind, as all nodes that can be reached know it together.
type Copies struct {
	Level     int `json:"level"`     // compared, and all owners have been there since
	Hinted    int `json:"hinted"`    // a copy is behind, and hints are on their way
	Apart     int `json:"apart"`     // a copy is behind until the next repair
	Damaged   int `json:"damaged"`   // a copy had damaged rows, which are being fetched from the others
	Unchecked int `json:"unchecked"` // nothing is known to be missing, but no repair has run since the ring was formed or an owner was down
	Asked     int `json:"repairs_left"`
	Silent    int `json:"silent_nodes"` // that did not say what they know
}

// statusTimeout bounds the wait for the status of the other nodes.
const statusTimeout = time.Second

// localCopies returns what this node knows: how many repairs that were requested have not ended, then a byte for each partition.
func (r *Repairer) localCopies() []byte {
	out := binary.BigEndian.AppendUint32(nil, uint32(r.requestsLeft()))
	alone := standalone(r.o.Node)
	for i := range r.o.Node.Ring().Partitions() {
		flags := byte(0)
		r.o.Node.Lock(i, func(p Partition) {
			if len(p.Core().Hinted()) > 0 {
				flags |= copiesHinted
			}
			if len(p.Core().OutOfSync()) > 0 {
				flags |= copiesOutOfSync
			}
			if len(p.Core().Lost()) > 0 {
				flags |= copiesLost
			}
			if alone || p.Core().InSync() {
				flags |= copiesInSync
			}
		})
		out = append(out, flags)
	}
	return out
}

// Copies asks all nodes what they know of the copies.
func (r *Repairer) Copies() (c Copies) {
	all := make([]byte, r.o.Node.Ring().Partitions())
	add := func(said []byte) bool {
		if len(said) != 4+len(all) {
			return false
		}
		c.Asked += int(binary.BigEndian.Uint32(said))
		for i, flags := range said[4:] {
			all[i] |= flags
		}
		return true
	}
	add(r.localCopies())
	c.Silent = otherMembers(r.o.Node, r.o.Self)
	r.o.Asks.AskAll(ask.Copies, nil, statusTimeout, func(answer []byte, err error) {
		if err == nil && add(answer) {
			c.Silent--
		}
	})
	for _, flags := range all {
		switch {
		case flags&copiesLost != 0:
			c.Damaged++
		case flags&copiesOutOfSync != 0:
			c.Apart++
		case flags&copiesHinted != 0:
			c.Hinted++
		case flags&copiesInSync != 0:
			c.Level++
		default:
			c.Unchecked++
		}
	}
	return c
}

// RepairAll asks all nodes for a round of each of some partitions now, or of all with none named. It returns how many will be repaired.
func (r *Repairer) RepairAll(partitions []int) (count int) {
	if len(partitions) == 0 {
		for i := range r.o.Node.Ring().Partitions() {
			partitions = append(partitions, i)
		}
	}
	body := make([]byte, 0, 2*len(partitions))
	for _, i := range partitions {
		body = binary.BigEndian.AppendUint16(body, uint16(i))
	}
	count = r.request(partitions)
	r.o.Asks.AskAll(ask.Repair, body, ask.Timeout, func(answer []byte, err error) {
		if err == nil && len(answer) == 4 {
			count += int(binary.BigEndian.Uint32(answer))
		}
	})
	return count
}

// answerRepair does what another node asks for with ask.Repair.
func (r *Repairer) answerRepair(_ object.NodeID, body []byte) ([]byte, error) {
	if len(body)%2 != 0 {
		return nil, ask.ErrMalformed
	}
	var partitions []int
	for pair := range slices.Chunk(body, 2) {
		partitions = append(partitions, int(binary.BigEndian.Uint16(pair)))
	}
	return binary.BigEndian.AppendUint32(nil, uint32(r.request(partitions))), nil
}
