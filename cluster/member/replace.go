package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/epoch"
	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sleep"
)

// replaceEvery is how often the conductor tries to begin a replacement.
const replaceEvery = time.Second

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
	for i := range c.Document.Members {
		members = append(members, m.AddressesOf(&c.Document.Members[i], m.gossip.View()))
	}
	return predecessor(g, members)
}

func predecessor(g gossip.Member, members []Addresses) (object.NodeID, error) {
	named := slices.DeleteFunc(slices.Clone(members), func(a Addresses) bool { return !a.answersTo(g.Replaces) })
	switch {
	case len(named) == 1:
		return named[0].ID, nil
	case len(named) > 1:
		return 0, fmt.Errorf("%d members have that name or address", len(named))
	case addressesIn(g).answersTo(g.Replaces): // it is the first node with its name, such as a new pod
		return 0, nil
	}
	return 0, errors.New("no member has that name, id or address")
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

// replacer gives the command "node replace" for the waiting nodes that ask for it. It acts only on the conductor, and only with automatic
// rebalancing. The ring checks the command like an operator's, and no loss of data is accepted.
type replacer struct {
	members *Membership
	refusal string // the last one that was logged
}

func (r *replacer) run(ctx context.Context) {
	for sleep.For(ctx, replaceEvery) == nil {
		if changes := r.wanted(); len(changes) > 0 {
			r.propose(ctx, changes)
		}
	}
}

// wanted returns one change for each dead member that has a waiting replacement.
func (r *replacer) wanted() (changes []ring.Change) {
	m := r.members
	for g := range m.gossip.View().All() {
		if !g.Waiting || !m.Alive(g.ID) || m.View().Member(g.ID) != nil {
			continue
		}
		old, _ := m.Predecessor(g) // the verdict shows the error
		taken := slices.ContainsFunc(changes, func(c ring.Change) bool { return c.ID == ring.NodeID(old) })
		if lost := m.View().Member(old); lost != nil && !lost.Leaving && old != m.self && !m.Alive(old) && !taken {
			changes = append(changes, ring.Change{Kind: ring.Replace, ID: ring.NodeID(old), Member: RingMember(g)})
		}
	}
	return changes
}

func (r *replacer) propose(ctx context.Context, changes []ring.Change) {
	m := r.members
	s, err := m.keeper.Status(ctx)
	if err != nil || !s.Auto || s.Conductor != s.Self || s.Stage != ring.Stable {
		return
	}
	out, err := m.keeper.Do(ctx, epoch.Command{Kind: epoch.CommandChange, Changes: changes, Base: s.Epoch, By: "auto"})
	switch refusal := out.Code.String() + ": " + out.Text; {
	case err != nil || out.Code == epoch.CodeOK:
		r.refusal = ""
	case refusal != r.refusal:
		r.refusal = refusal
		m.log.Warn("a lost member cannot be replaced yet", "reason", refusal)
	}
}
