package cluster

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/engine/object"
)

// What a node says of the copies of each partition.
const (
	copiesHinted = 1 << iota // it keeps hints for an owner
	copiesApart              // an owner lacks rows, of which there is no hint
	copiesLevel              // it has compared all copies, and all owners have been there since
	copiesLost               // its own copy has damaged rows, which it fetches from the others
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

// copiesTimeout bounds the wait for what the other nodes know.
const copiesTimeout = time.Second

// copiesHere returns what this node knows: how many repairs that were asked for have not begun, then a byte for each partition.
func (n *Node) copiesHere() []byte {
	out := binary.BigEndian.AppendUint32(nil, uint32(n.RepairsLeft()))
	for i := range n.partitions {
		p := &n.partitions[i]
		flags := byte(0)
		if p.unreadable == nil {
			p.mu.Lock()
			if len(p.core.Hinted()) > 0 {
				flags |= copiesHinted
			}
			if len(p.core.Apart()) > 0 {
				flags |= copiesApart
			}
			if len(p.core.Lost()) > 0 {
				flags |= copiesLost
			}
			if p.alone || p.core.Level() {
				flags |= copiesLevel
			}
			p.mu.Unlock()
		}
		out = append(out, flags)
	}
	return out
}

// Copies asks all nodes what they know of the copies.
func (n *Node) Copies() (c Copies) {
	all := make([]byte, len(n.partitions))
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
	add(n.copiesHere())
	c.Silent = len(n.others())
	n.asks.AskAll(ask.Copies, nil, copiesTimeout, func(answer []byte, err error) {
		if err == nil && add(answer) {
			c.Silent--
		}
	})
	for _, flags := range all {
		switch {
		case flags&copiesLost != 0:
			c.Damaged++
		case flags&copiesApart != 0:
			c.Apart++
		case flags&copiesHinted != 0:
			c.Hinted++
		case flags&copiesLevel != 0:
			c.Level++
		default:
			c.Unchecked++
		}
	}
	return c
}

// RepairAll asks all nodes for a round of each of some partitions now, or of all with none named. It returns how many will be repaired.
func (n *Node) RepairAll(partitions []int) (count int) {
	if len(partitions) == 0 {
		for i := range n.partitions {
			partitions = append(partitions, i)
		}
	}
	body := make([]byte, 0, 2*len(partitions))
	for _, i := range partitions {
		body = binary.BigEndian.AppendUint16(body, uint16(i))
	}
	count = n.Repair(partitions)
	n.asks.AskAll(ask.Repair, body, ask.Timeout, func(answer []byte, err error) {
		if err == nil && len(answer) == 4 {
			count += int(binary.BigEndian.Uint32(answer))
		}
	})
	return count
}

// answerRepair does what another node asks for with ask.Repair.
func (n *Node) answerRepair(_ object.NodeID, body []byte) ([]byte, error) {
	if len(body)%2 != 0 {
		return nil, ask.ErrMalformed
	}
	var partitions []int
	for pair := range slices.Chunk(body, 2) {
		partitions = append(partitions, int(binary.BigEndian.Uint16(pair)))
	}
	return binary.BigEndian.AppendUint32(nil, uint32(n.Repair(partitions))), nil
}

// away tells the partitions that a node was away: its copies may be behind.
func (n *Node) away(id object.NodeID) {
	n.eachLocked(func(p *partition) { p.core.Away(id) })
}
