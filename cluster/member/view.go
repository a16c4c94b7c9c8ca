package member

import (
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// RingView is the ring by which this node works, prepared for lookups. It never changes.
type RingView struct {
	Document *ring.Document
	Ring     *ring.Ring
	Lists    [][]object.NodeID // by partition: the lists that reads use
	Short    uint32            // the first bits of the document's hash
	// Stages has the stages of the latest epochs that this process has adopted. They show whether a plan was finished or aborted.
	Stages map[ring.Epoch]ring.Stage

	lineage uint64
}

func newRingView(d *ring.Document) (*RingView, error) {
	r, err := d.Ring()
	if err != nil {
		return nil, err
	}
	c := &RingView{Document: d, Ring: r, Short: founding.NewDocument(d).Short, lineage: lineage(d.Cluster)}
	c.Stages = map[ring.Epoch]ring.Stage{d.Epoch: d.Stage}
	for p := range r.Partitions() {
		var list []object.NodeID
		for _, id := range r.PreferenceList(ring.Partition(p)) {
			list = append(list, object.NodeID(id))
		}
		c.Lists = append(c.Lists, list)
	}
	return c, nil
}

// keptStages limits RingView.Stages. A plan takes up to five epochs.
const keptStages = 16

// inheritStages completes a new view with the stages of its predecessor.
func (c *RingView) inheritStages(before *RingView) {
	for epoch, stage := range before.Stages {
		if epoch < c.Document.Epoch && epoch+keptStages > c.Document.Epoch {
			c.Stages[epoch] = stage
		}
	}
}

// Member returns the entry of a member, nil for other nodes.
func (c *RingView) Member(id object.NodeID) *ring.Member {
	if c == nil {
		return nil
	}
	return c.Document.Member(ring.NodeID(id))
}

// Holds returns how many vnodes a member has, and how many lists it is first on.
func (c *RingView) Holds(id object.NodeID) (vnodes, firsts int) {
	for _, list := range c.Lists {
		for k, replica := range list {
			if replica == id {
				vnodes++
				if k == 0 {
					firsts++
				}
			}
		}
	}
	return vnodes, firsts
}
