package adminhttp

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
)

// labelChanges returns the changes of datacenters and racks in a request. If it names a member twice, the later label counts.
func labelChanges(m *member.Membership, v gossip.View, o adminapi.Change) ([]ring.Change, error) {
	if len(o.DCs)+len(o.Racks) == 0 {
		return nil, nil
	}
	dcs, err := labelsByMember(m, v, o.DCs)
	if err != nil {
		return nil, err
	}
	racks, err := labelsByMember(m, v, o.Racks)
	if err != nil {
		return nil, err
	}
	var changes []ring.Change
	for _, d := range m.View().Document.Members {
		a := m.AddressesOf(&d, v)
		if dc, ok := dcs[d.ID]; ok {
			if strings.ContainsAny(dc, ",=") || dc != strings.TrimSpace(dc) {
				return nil, fmt.Errorf("datacenter %q: choose a name without commas, equals signs and outer spaces", dc)
			}
			d.DC = dc
			changes = append(changes, ring.Change{Kind: ring.SetDC, ID: d.ID, Member: ring.Member{Node: ring.Node{DC: dc}}})
		}
		if rack, ok := racks[d.ID]; ok {
			d.Rack = rack
			changes = append(changes, ring.Change{Kind: ring.SetRack, ID: d.ID, Member: ring.Member{Node: ring.Node{Rack: rack}}})
		}
		// A member that cannot announce its labels could not start again.
		meta := gossip.Meta{Client: a.Client, Forward: a.Forward, Peer: a.Peer, Rack: d.Rack, DC: d.DC, Weight: d.Weight}
		if err := meta.Check(); err != nil {
			return nil, fmt.Errorf("node %s: %w", member.HexID(a.ID), err)
		}
	}
	return changes, nil
}

func labelsByMember(m *member.Membership, v gossip.View, labels []adminapi.Label) (map[ring.NodeID]string, error) {
	names := map[ring.NodeID]string{}
	for _, l := range labels {
		if l.Node == "all" {
			for _, d := range m.View().Document.Members {
				names[d.ID] = l.Name
			}
			continue
		}
		id, err := memberNamed(m, v, l.Node, true)
		if err != nil {
			return nil, err
		}
		names[id] = l.Name
	}
	return names, nil
}

// labelsAfter returns the labels of a node after some changes. before is nil for a node that joins.
func labelsAfter(before *ring.Member, id ring.NodeID, changes []ring.Change) (dc, rack string) {
	if before != nil {
		dc, rack = before.DC, before.Rack
	}
	for _, c := range changes {
		switch {
		case c.Member.ID == id:
			dc, rack = c.Member.DC, c.Member.Rack
		case c.ID == id && c.Kind == ring.SetDC:
			dc = c.Member.DC
		case c.ID == id && c.Kind == ring.SetRack:
			rack = c.Member.Rack
		}
	}
	return dc, rack
}
