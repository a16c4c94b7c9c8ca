package member

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// answersTo reports whether name refers to the node's id, its name or one of its addresses. REQUIRES: name is not empty.
func (a Addresses) answersTo(name string) bool {
	own := []string{HexID(a.ID), a.Name, a.Client, a.Forward, a.Admin, a.Gossip, a.Peer}
	return slices.ContainsFunc(own, func(text string) bool { return gossip.Refers(name, text) })
}

func addressesIn(g gossip.Member) Addresses {
	return Addresses{ID: g.ID, Name: g.Name, Client: g.Client, Forward: g.Forward, Admin: g.Admin, Gossip: g.Gossip, Peer: g.Peer}
}

// Predecessor returns the member that a waiting node is to replace, or 0 if the node simply joins. After an error the node must go on waiting.
func (m *Membership) Predecessor(g gossip.Member) (object.NodeID, error) {
	c := m.View()
	if g.Replaces == "" || c == nil {
		return 0, nil
	}
	var members []Addresses
	v := m.gossip.View()
	for i := range c.Document.Members {
		members = append(members, m.AddressesOf(&c.Document.Members[i], v))
	}
	return predecessor(g, members, c)
}

func predecessor(g gossip.Member, members []Addresses, c *RingView) (object.NodeID, error) {
	var named []ring.NodeID
	for _, a := range members {
		if a.answersTo(g.Replaces) {
			named = append(named, ring.NodeID(a.ID))
		}
	}
	switch named = c.Originals(named); {
	case len(named) == 1:
		return object.NodeID(named[0]), nil
	case len(named) > 1:
		return 0, fmt.Errorf("%d members have that name or address", len(named))
	case addressesIn(g).answersTo(g.Replaces): // it is the first node with its name, such as a new pod
		return 0, nil
	}
	return 0, errors.New("no member has that name, id or address")
}

// Originals narrows down members that share a name or an address, as a lost member and its unfinished replacement do. It leaves out such
// replacements, and members that are leaving, unless no member would remain.
func (c *RingView) Originals(namesakes []ring.NodeID) []ring.NodeID {
	d := c.Document
	originals := slices.DeleteFunc(slices.Clone(namesakes), func(id ring.NodeID) bool {
		succeeds := func(x ring.Change) bool {
			return x.Kind == ring.Replace && x.Member.ID == id && slices.Contains(namesakes, x.ID)
		}
		x := d.Member(id)
		return x != nil && x.Leaving || d.Plan != nil && slices.ContainsFunc(d.Plan.Changes, succeeds)
	})
	if len(originals) == 0 {
		return namesakes
	}
	return originals
}

// refuseLiveMember fails if this node is to replace a member to which it has a link. If the node waited instead, it would replace that
// member during its next restart.
func refuseLiveMember(name string, v gossip.View, alive func(object.NodeID) bool) error {
	for g := range v.All() {
		if name != "" && !g.Waiting && alive(g.ID) && addressesIn(g).answersTo(name) {
			return fmt.Errorf("setting replace: the member %s (%s) is running. Stop that member first, or give the id of the lost member: see rondo admin ring status",
				name, HexID(g.ID))
		}
	}
	return nil
}
