package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// Finder returns the gossip address of the node that has any port at addr, and the node's id unless addr is the gossip address itself.
// It may block until ctx ends.
type Finder func(ctx context.Context, addr string) (gossip string, id object.NodeID, err error)

// UnusableError is the error of a Finder for an address that answers, but never leads to a gossip port.
type UnusableError struct{ Reason error }

// Error implements error.
func (e *UnusableError) Error() string { return e.Reason.Error() }

// unusableAfter is how many answers in a row make an address unusable. A node that is stopping can give one wrong answer.
const unusableAfter = 3

// maxFound limits the remembered addresses of a seed, which is a name whose addresses may change. At the limit all are forgotten.
const maxFound = 64

// seedFinder lets the lists of founders and of nodes to join hold client addresses. The lists stay as they are written, because the
// founders' hash and the cluster's id are made of these texts. It is safe for concurrent use.
type seedFinder struct {
	find Finder
	self object.NodeID
	// Addresses that are taken for gossip addresses without asking, which saves the question.
	ownPort string
	stored  []string

	mu    sync.Mutex
	found map[string]map[string]finding // by seed and address
}

// finding is the last result for one address of a seed.
type finding struct {
	gossip   string
	id       object.NodeID
	unusable int // times in a row
	err      error
}

func (c *State) newSeedFinder(self object.NodeID, advertise string) *seedFinder {
	f := &seedFinder{find: c.Find, self: self, ownPort: advertise[strings.LastIndexByte(advertise, ':')+1:], found: map[string]map[string]finding{}}
	if c.doc != nil {
		for _, m := range c.doc.Members {
			f.stored = append(f.stored, m.Gossip, c.met[object.NodeID(m.ID)].Gossip)
		}
	}
	return f
}

// locate implements gossip.Options.Locate.
func (f *seedFinder) locate(ctx context.Context, seed string, at netip.AddrPort, v gossip.View) (string, error) {
	addr := at.String()
	if f.find == nil || strconv.Itoa(int(at.Port())) == f.ownPort || slices.Contains(f.stored, addr) {
		return addr, nil
	}
	f.mu.Lock()
	last := f.found[seed][addr]
	f.mu.Unlock()
	if g, ok := v.Get(last.id); ok && g.Up() {
		return g.Gossip, nil
	}
	var now finding
	now.gossip, now.id, now.err = f.find(ctx, addr)
	if unusable := (*UnusableError)(nil); errors.As(now.err, &unusable) {
		now.unusable = last.unusable + 1
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.found[seed] == nil || len(f.found[seed]) >= maxFound {
		f.found[seed] = map[string]finding{}
	}
	f.found[seed][addr] = now
	if g, ok := v.Get(now.id); ok && now.id == f.self {
		return g.Gossip, nil
	}
	return now.gossip, now.err
}

// unusable returns the reason if no address of a seed leads to a gossip port.
func (f *seedFinder) unusable(seed string) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, found := range f.found[seed] {
		if found.unusable < unusableAfter {
			return nil
		}
		err = found.err
	}
	return err
}

// checkJoins returns an error if all seeds are unusable.
func (f *seedFinder) checkJoins(seeds []string) error {
	var errs []error
	for _, seed := range seeds {
		err := f.unusable(seed)
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("setting join: %w", err))
	}
	return errors.Join(errs...)
}

// founders returns the gossip address of each founder. It fails if a founder is unusable.
func (f *seedFinder) founders(ctx context.Context, c founding.Charter, v gossip.View) ([]netip.AddrPort, error) {
	listed := lookup(ctx, c)
	at := f.translate(c.Founders, listed, v)
	// Gossip asks a seed seldom once it has failed for a while. A node that no entry names yet may be that seed.
	if hearsOthers(v, at) {
		var asked sync.WaitGroup
		for i, seed := range c.Founders {
			if listed[i].IsValid() {
				asked.Go(func() { _, _ = f.locate(ctx, seed, listed[i], v) }) // the result is in f.found
			}
		}
		asked.Wait()
		at = f.translate(c.Founders, listed, v)
	}
	for _, seed := range c.Founders {
		if err := f.unusable(seed); err != nil {
			return nil, fmt.Errorf("setting founders: %w", err)
		}
	}
	return at, nil
}

// hearsOthers reports whether a node is up at none of these gossip addresses.
func hearsOthers(v gossip.View, at []netip.AddrPort) bool {
	named := make(map[string]bool, len(at))
	for _, a := range at {
		named[a.String()] = true
	}
	for g := range v.All() {
		if g.Up() && !named[g.Gossip] {
			return true
		}
	}
	return false
}

// translate replaces each address of a known node with that node's gossip address.
func (f *seedFinder) translate(seeds []string, listed []netip.AddrPort, v gossip.View) []netip.AddrPort {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := slices.Clone(listed)
	for i, seed := range seeds {
		if len(f.found[seed]) == 0 {
			continue
		}
		if g, ok := v.Get(f.found[seed][listed[i].String()].id); ok {
			at[i], _ = netip.ParseAddrPort(g.Gossip) // gossip has made that text
		}
	}
	return at
}

// remember stores the addresses of the members when they have changed.
func (m *Membership) remember() {
	c := m.view.Load()
	if c == nil {
		return
	}
	v, old := m.gossip.View(), *m.met.Load()
	changed := len(old) != len(c.Document.Members)
	for i := 0; i < len(c.Document.Members) && !changed; i++ {
		a := m.AddressesOf(&c.Document.Members[i], v)
		changed = old[a.ID] != a
	}
	if !changed {
		return
	}
	met := make(map[object.NodeID]Addresses, len(c.Document.Members))
	list := make([]Addresses, 0, len(c.Document.Members))
	for i := range c.Document.Members {
		a := m.AddressesOf(&c.Document.Members[i], v)
		met[a.ID], list = a, append(list, a)
	}
	if err := saveAddresses(m.store, list); err != nil {
		m.log.Error("addresses of members are not stored", "error", err)
		return
	}
	m.met.Store(&met)
}

// AddressesOf returns a member's addresses: those that it announces, else the last known ones, else those in the document.
func (m *Membership) AddressesOf(d *ring.Member, v gossip.View) Addresses {
	id := object.NodeID(d.ID)
	a, ok := (*m.met.Load())[id]
	if !ok {
		a = Addresses{ID: id, Client: d.Client, Forward: d.Forward, Peer: d.Peer, Gossip: d.Gossip}
	}
	if g, ok := v.Get(id); ok && g.Client != "" && g.Peer != "" {
		a.Client, a.Forward, a.Peer, a.Gossip = g.Client, g.Forward, g.Peer, g.Gossip
		a.Admin, a.Name, a.Version = g.Admin, g.Name, g.Version
	}
	return a
}

// peers returns the nodes to link to: the other members, nodes that wait for admission, and former members that do not know yet
// that they were removed. A node that itself waits for admission links to the members that may admit it. Nodes that a recovery has
// left behind are not included.
func (m *Membership) peers(v gossip.View) []peer.Peer {
	peers := make([]peer.Peer, 0, v.Len())
	c := m.view.Load()
	if c != nil {
		for i := range c.Document.Members {
			if a := m.AddressesOf(&c.Document.Members[i], v); a.ID != m.self && a.Peer != "" {
				peers = append(peers, routed(c.peerOf(a), v))
			}
		}
	}
	self, _ := v.Get(m.self)
	for g := range v.All() {
		// A node that is leaving still answers requests until its link ends.
		up := g.Up() || g.State == gossip.Left && m.Linked(g.ID)
		if g.ID == m.self || !up || g.Peer == "" || c.Member(g.ID) != nil {
			continue
		}
		// A waiting node can announce its admission before this node has the ring that admits it.
		admitted := c != nil && c.lagsBehind(&g) && m.Linked(g.ID)
		if admitted || c.removed(&g) || c != nil && g.Waiting && !c.foreign(&g) || c == nil && mayAdmit(&g, &self) {
			peers = append(peers, routed(peer.Peer{ID: g.ID, Addr: g.Peer, Waiting: g.Waiting}, v))
		}
	}
	return peers
}

// routed says where to dial a peer. A peer is dialed only when gossip has heard of it, because a copy of a data directory remembers the
// addresses of the original's peers. A link needs no name server: the peer has resolved its own name for gossip.
func routed(p peer.Peer, v gossip.View) peer.Peer {
	g, heard := v.Get(p.ID)
	p.Passive = !heard
	host, port, _ := net.SplitHostPort(p.Addr)
	if _, err := netip.ParseAddr(host); err != nil && heard {
		ip, _, _ := net.SplitHostPort(g.Gossip)
		p.Via = net.JoinHostPort(ip, port)
	}
	return p
}
