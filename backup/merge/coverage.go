package merge

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// Coverage says how much of their cluster the members of a backup hold.
type Coverage struct {
	// Document is the ring of the backup. It is nil, and PartitionSlots is 0, for a standalone node that had no ring.
	Document       *founding.Document
	PartitionSlots int
	// Majority reports that each partition has a majority of its replicas in the backup.
	Majority bool
	Warnings []string

	ring *ring.Ring
}

// Survey fails unless the members are of one backup, and have a copy of every partition.
func Survey(members []Member) (c Coverage, err error) {
	c.Document, err = commonRing(members)
	c.Majority = true
	if err != nil || c.Document == nil {
		return c, err
	}
	name := members[0].Manifest.Name
	if c.Document.Stage != ring.Stable {
		return c, fmt.Errorf("the backup %s cannot be restored: %w when it was made. Use another one", name, founding.ErrMoving)
	}
	c.PartitionSlots = c.Document.Slots
	if c.ring, err = c.Document.Ring(); err != nil {
		return c, err
	}
	present := map[ring.NodeID]bool{}
	for _, m := range members {
		present[ring.NodeID(m.Manifest.Node)] = true
	}
	all, none, few := c.ring.Partitions(), 0, 0
	for p := range all {
		owners := c.ring.PreferenceList(ring.Partition(p))
		absent := len(slices.DeleteFunc(slices.Clone(owners), func(id ring.NodeID) bool { return present[id] }))
		switch {
		case absent == len(owners):
			none++
		case 2*absent >= len(owners):
			few++
		}
	}
	if none > 0 {
		return c, fmt.Errorf("the backup %s has no copy of %d of the %d partitions, because it has only %d of %d members. Use a backup with more members",
			name, none, all, len(present), len(c.Document.Members))
	}
	if few > 0 {
		c.Majority = false
		c.Warnings = append(c.Warnings, fmt.Sprintf("the backup lacks a majority of the replicas of %d of the %d partitions, "+
			"so it may lack acknowledged writes and parts of transactions", few, all))
	}
	return c, nil
}

// commonRing refuses members of different backups: an older member could bring back a key whose tombstone a newer member has purged.
func commonRing(members []Member) (*founding.Document, error) {
	if len(members) == 0 {
		return nil, errors.New("the backup has no members")
	}
	first := members[0].Manifest
	common, err := first.Document()
	if err != nil {
		return nil, err
	}
	seen := map[object.NodeID]bool{first.Node: true}
	for _, m := range members[1:] {
		d, err := m.Manifest.Document()
		if err != nil {
			return nil, err
		}
		if d == nil || common == nil || d.Hash() != common.Hash() || m.Manifest.Secret != first.Secret || m.Manifest.Name != first.Name || seen[m.Manifest.Node] {
			return nil, fmt.Errorf("%s of node %016x and %s of node %016x are not two members of one backup",
				first.Name, uint64(first.Node), m.Manifest.Name, uint64(m.Manifest.Node))
		}
		seen[m.Manifest.Node] = true
	}
	return common, nil
}

func (c Coverage) owns(node object.NodeID, slot object.Slot) bool {
	return c.ring == nil || slices.Contains(c.ring.Lookup(ring.Slot(slot)), ring.NodeID(node))
}
