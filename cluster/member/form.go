package member

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Teller reports what a node that does not serve yet is waiting for. news says that the text should be logged at once.
type Teller func(text string, news bool)

// Form waits until the founders have formed a ring. failed reports that the store has failed, which ends the wait.
func (c *State) Form(ctx context.Context, failed <-chan error, tell Teller) error {
	if c.Formed() {
		return nil
	}
	id, _, _ := c.store.Identity()
	f := &founding.Machine{Charter: c.Charter, Self: id, Unheard: c.gossip.SeedFault}
	defer c.obstacles.Store(nil)
	if c.doc != nil {
		f.Vote(c.doc)
	}
	look, began := time.NewTicker(time.Second), time.Now()
	defer look.Stop()
	for told := -1; ; {
		view := c.gossip.View()
		at, err := c.finder.founders(ctx, c.Charter, view)
		if err != nil {
			return err
		}
		v := f.Look(at, sightings(view))
		switch {
		case v.Refused != nil:
			_ = stdx.Sleep(ctx, lingerFor)
			return c.repairable(v.Refused)
		case v.Agree != nil:
			if err := c.agree(v.Agree); err != nil {
				return err
			}
			f.Vote(c.doc)
			continue
		case v.Formed:
			c.doc.Phase = founding.Formed
			return saveRing(c.store, c.doc)
		}
		// News is a change in how many founders are missing or differ. The reasons change all the time.
		lost := ""
		if time.Since(began) > lostAfter {
			lost = c.lostDirectory()
		}
		news := len(v.Missing)<<9 | len(v.Odd)<<1
		if lost != "" {
			news |= 1
		}
		c.obstacles.Store(new(founderObstacles(&v, lost)))
		tell(strings.Join(append([]string{"waiting for " + v.Waiting()}, v.Odd...), "; ")+lost, told != news)
		told = news
		_ = stdx.Sleep(ctx, gather(view.Len()))
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.gossip.Failed():
			return c.gossip.Err()
		case err := <-failed:
			return err
		case <-c.poke:
		case <-look.C:
		}
	}
}

// agree stores a ring, then announces it. This order makes it a vote.
func (c *State) agree(d *founding.Document) (err error) {
	d.Phase = founding.Agreed
	if err := saveRing(c.store, d); err != nil {
		return err
	}
	c.doc = d
	if c.ring, err = d.Ring(); err != nil {
		return err
	}
	c.meta.Epoch, c.meta.RingHash, c.meta.Lineage = uint64(d.Epoch), uint64(d.ConfigHash()), lineage(d.Cluster)
	c.meta.Placement = 0 // the vote implies it, and long addresses need its space
	return c.gossip.Update(c.meta)
}

// sightings converts a view for package founding. It returns none while another node may have the right to this node's id.
func sightings(v gossip.View) []founding.Sighting {
	if v.Disputed() {
		return nil
	}
	seen := make([]founding.Sighting, 0, v.Len())
	for m := range v.All() {
		s := founding.Sighting{
			Member: RingMember(m),
			Alive:  m.State == gossip.Alive, Up: m.Up(),
			Why: whyNotAlive(&m), Epoch: m.Epoch, Hash: founding.ConfigHash(m.RingHash), Placement: founding.Placement(m.Placement),
		}
		seen = append(seen, s)
	}
	return seen
}

// RingMember converts a node that gossip shows into an entry for a ring document.
func RingMember(m gossip.Member) ring.Member {
	return ring.Member{
		Node:   ring.Node{ID: ring.NodeID(m.ID), Weight: m.Weight, Rack: m.Rack, DC: m.DC},
		Client: inDocument(m.Client, m.Gossip), Forward: inDocument(m.Forward, m.Gossip), Peer: inDocument(m.Peer, m.Gossip), Gossip: m.Gossip,
	}
}

// inDocument returns an address as a ring document can store it. The longest DNS names exceed ring.MaxText with their port, and are
// replaced by the IP address of gossip. Nodes use the document's addresses only until they have heard the member's own.
func inDocument(addr, gossipAddr string) string {
	if len(addr) <= ring.MaxText {
		return addr
	}
	ip, _, _ := net.SplitHostPort(gossipAddr) // gossip has checked both addresses
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(ip, port)
}

// lostAfter is how long a founder without a ring waits before it concludes that the others formed theirs without it.
const lostAfter = 5 * time.Second

// repairable adds to the reason for a refusal what to do if this founder has lost its data directory.
func (c *State) repairable(refused error) error {
	if text := c.lostDirectory(); text != "" {
		return fmt.Errorf("%w%s", refused, text)
	}
	return refused
}

// lostDirectory tells a founder without a ring how to return to one that the others have formed; empty if there is none.
func (c *State) lostDirectory() string {
	if c.doc != nil {
		return ""
	}
	own := c.meta.Client
	for m := range c.gossip.View().All() {
		if m.ID != c.gossip.ID() && m.Epoch > 0 && m.Up() {
			return fmt.Sprintf(". If this node's data directory is lost and %[1]s serves: start this node with --replace %[2]s", m.Client, own)
		}
	}
	return ""
}

// search looks for the other members after a start, at their last known addresses. These are of no use if all members have moved.
type search struct {
	since time.Time
	over  bool // a member was heard, or the warning was logged
}

// searchFor is how long the search lasts before it logs a warning.
const searchFor = 10 * time.Second

func (s *search) look(m *Membership, now time.Time) {
	c := m.view.Load()
	if s.over || c == nil {
		return
	}
	v := m.gossip.View()
	for i := range c.Document.Members {
		if g, ok := v.Get(object.NodeID(c.Document.Members[i].ID)); ok && g.ID != m.self {
			s.over = true
			return
		}
	}
	if s.over = now.Sub(s.since) >= searchFor; s.over && len(c.Document.Members) > 1 {
		m.log.Warn("no other member is heard where it was met last. If all have new addresses: start this node with --join and the new address of another member")
	}
}
