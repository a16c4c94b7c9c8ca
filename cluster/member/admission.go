package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Await waits until the ring has admitted this node and a member has sent it the cluster's secret. The State then has the ring to
// serve by. failed reports that the store has failed, which ends the wait.
func (m *Membership) Await(ctx context.Context, c *State, failed <-chan error, tell Teller) error {
	tell("waiting for a node of the cluster to answer", true)
	look := time.NewTicker(time.Second)
	defer look.Stop()
	defer c.obstacles.Store(nil)
	said := ""
	for {
		c.obstacles.Store(new(m.joinObstacles(c.Joins)))
		if err := m.fitsMembers(m.gossip.View()); err != nil {
			return err
		}
		m.mu.Lock()
		doc := m.doc
		m.mu.Unlock()
		if doc != nil {
			secret, from, err := m.secret()
			if err == nil {
				m.log.Info("admitted", "epoch", uint64(doc.Epoch), "by", HexID(from))
				return m.admit(c, secret)
			}
			if errors.Is(err, errNobody) {
				tell("admitted, and no member of the ring can be reached", said != "nobody")
				said = "nobody"
			}
		} else if err := c.finder.checkJoins(c.Joins); err != nil && !c.hears(m.gossip.View()) {
			return err
		} else if err := refuseLiveMember(c.Replace, m.gossip.View(), m.Alive); err != nil {
			return err
		} else if text := m.waitsFor(c.Replace); text != said {
			tell(text, true)
			said = text
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-m.gossip.Failed():
			return m.gossip.Err()
		case err := <-failed:
			return err
		case <-m.news:
		case <-look.C:
		}
	}
}

// refusalOf explains why members refuse a node that waits for admission. It returns nil for other mismatches.
func refusalOf(m peer.Mismatch) error {
	switch m {
	case peer.NoPassword:
		return errors.New("it admits only a node that has its password. Give this node the cluster's present requirepass, " +
			"or an entry of users for a user who may run ACL SETUSER. A cluster that demands client certificates needs gossip-key on all nodes")
	case peer.OpenCluster:
		return errors.New("it has no password, so this node would lose its own. Give the cluster a password first, " +
			"with CONFIG SET requirepass at a member, or remove this node's password")
	case peer.NoCertificates:
		return errors.New("it admits only clients with a certificate. Give this node the settings tls.client-ca and tls.required too")
	default:
		return nil
	}
}

// fitsMembers returns an error if a member refuses this node's logins, or this node would look for keys in other slots than the members do.
func (m *Membership) fitsMembers(v gossip.View) error {
	self, _ := v.Get(m.self)
	for g := range v.All() {
		if !mayAdmit(&g, &self) {
			continue
		}
		if err := refusalOf(m.links.Load().Mismatch(g.ID)); err != nil {
			return fmt.Errorf("cannot join the ring of node %s: %w", HexID(g.ID), err)
		}
		if g.Up() && g.OneSlot != m.meta.OneSlot {
			return fmt.Errorf("setting databases.one-slot: node %s of the ring has another value: give this node the same", HexID(g.ID))
		}
	}
	return nil
}

// waitsFor says what a node that is not admitted yet is waiting for.
func (m *Membership) waitsFor(replace string) string {
	seeds, v := m.gossip.ReachedSeeds(), m.gossip.View()
	self, _ := v.Get(m.self)
	heard, linked, dead := 0, 0, ""
	for g := range v.All() {
		if g.State == gossip.Dead && mayAdmit(&g, &self) {
			dead = fmt.Sprintf(". To replace a dead node instead: rondo admin node replace %s %s, at a member", HexID(g.ID), HexID(m.self))
		}
		if g.Lineage != self.Lineage || g.Waiting || !g.Up() {
			continue
		}
		if m.runsOldRelease(g.ID) {
			return fmt.Sprintf("waiting for node %s: %v", HexID(g.ID), peer.ErrOldRelease)
		}
		heard++
		if m.Alive(g.ID) {
			linked++
		}
	}
	switch {
	case len(destinations(slices.Collect(v.All()), seeds, self.Lineage)) > 1:
		return "waiting: the addresses in --join lead to several clusters. Start this node again with the advertised address of one member"
	case heard == 0:
		return "waiting for a node of the cluster to answer: no address in --join has answered yet"
	case linked == 0:
		return fmt.Sprintf("waiting for links: gossip shows %d nodes, but none is connected yet", heard)
	case replace != "":
		return "waiting to replace " + replace + ": if this lasts, run rondo admin ring status at a member"
	}
	return fmt.Sprintf("waiting to be admitted to a cluster of %d nodes: this takes about 10 seconds, "+
		"or with rebalance manual needs rondo admin ring plan and commit", heard) + dead
}

var errNobody = errors.New("no member can be reached")

// secret asks the members for the cluster's secret, one after the other, until one answers. Some may not have the new ring yet.
func (m *Membership) secret() (secret object.Secret, from object.NodeID, err error) {
	err = errNobody
	for _, p := range m.peers(m.gossip.View()) {
		if !m.Linked(p.ID) {
			continue
		}
		if secret, err = m.entry.Secret(p.ID); err == nil {
			return secret, p.ID, nil
		}
	}
	if !errors.Is(err, errNobody) {
		m.log.Warn("no member admits this node yet", "error", err)
	}
	return object.Secret{}, 0, err
}

// admit stores the secret and the ring, which makes the node a member for good.
func (m *Membership) admit(c *State, secret object.Secret) error {
	if err := m.store.SetSecret(secret); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	d := *m.doc
	d.Phase = founding.Formed
	if err := saveRing(m.store, &d); err != nil {
		return err
	}
	m.doc = &d
	v, err := newRingView(d.Document)
	if err != nil {
		return err
	}
	c.doc, c.ring = &d, v.Ring
	if err := m.guard.start(d.Epoch); err != nil {
		return err
	}
	return m.place(v)
}

// Use sets the node's core before Connect, on a node that is in its ring already.
func (m *Membership) Use(core *cluster.Node) { m.core.Store(core) }

// Serve connects the core, which was made for the ring of epoch made, and adopts a newer document that was decided since.
func (m *Membership) Serve(core *cluster.Node, made ring.Epoch) error {
	m.mu.Lock()
	m.core.Store(core)
	d := m.pending
	m.pending = nil
	m.mu.Unlock()
	if d != nil && d.Epoch > made {
		if err := m.change(d, core); err != nil {
			return err
		}
		made = d.Epoch
	}
	for _, e := range m.early.close(time.Now()) {
		core.Receive(e.from, e.ms)
	}
	m.keeper.Adopted(made)
	wake(m.poke) // tell the new core which members are up
	return nil
}

// destinations returns the lineages of the clusters to which a waiting node was sent. Gossip alone does not say that: the gossip of two
// clusters merges when a node gets an old address of the other cluster.
//
// seeds are the addresses of the setting join that have answered. chosen is the node's lineage so far, or 0.
func destinations(nodes []gossip.Member, seeds []string, chosen uint64) []uint64 {
	var all, ofMembers, ofWaiting []uint64
	founding := false
	for _, g := range nodes {
		seed := slices.Contains(seeds, g.Gossip)
		switch {
		case g.Lineage == 0:
			founding = founding || seed && !g.Waiting && g.Up()
		case !g.Waiting:
			all = withLineage(all, g.Lineage)
			if seed && g.Up() {
				ofMembers = withLineage(ofMembers, g.Lineage)
			}
		case seed && g.Up():
			ofWaiting = withLineage(ofWaiting, g.Lineage)
		}
	}
	switch {
	case len(ofMembers) > 0:
		return ofMembers
	case chosen != 0: // the seeds are down
		return []uint64{chosen}
	case len(seeds) == 0 || founding:
		return nil
	case len(ofWaiting) > 0:
		return ofWaiting
	}
	return all // the seed advertises another address, as behind a load balancer
}

func withLineage(set []uint64, lineage uint64) []uint64 {
	if slices.Contains(set, lineage) {
		return set
	}
	return append(set, lineage)
}

// aimLocked announces the lineage of the cluster that a waiting node is to join, or none while that is unclear. The node links only to
// members of that lineage, and no cluster admits a node without a link.
func (m *Membership) aimLocked() {
	if m.view.Load() != nil || !m.meta.Waiting {
		return
	}
	seeds := m.gossip.ReachedSeeds() // before the view, which then has all members that these seeds know
	found := destinations(slices.Collect(m.gossip.View().All()), seeds, m.meta.Lineage)
	var aim uint64
	switch {
	case m.doc != nil:
		aim = lineage(m.doc.Cluster)
	case len(found) == 1:
		aim = found[0]
	}
	if aim != m.meta.Lineage {
		m.announceLocked(func(meta *gossip.Meta) { meta.Lineage = aim })
	}
}

// mayAdmit reports whether g is a member of the cluster that the node self waits for.
func mayAdmit(g, self *gossip.Member) bool {
	return !g.Waiting && g.Epoch > 0 && g.Lineage == self.Lineage
}

// spaceEvery is how often a voter asks the members for their disk space while a node waits, and how long it waits for an answer.
// An automatic plan begins after ten seconds.
const spaceEvery = 3 * time.Second

// watchSpace keeps epoch.View.Growth current for the plans that admit nodes, until ctx ends.
func (m *Membership) watchSpace(ctx context.Context) {
	for stdx.Sleep(ctx, spaceEvery) == nil {
		var growth map[ring.NodeID]float64
		if c := m.View(); m.Core() != nil && m.mayAdmit(c) {
			growth = m.askGrowth(c)
		}
		m.mu.Lock()
		m.growth = growth
		m.mu.Unlock()
	}
}

// mayAdmit reports whether this node is a voter, and another node waits to be admitted. c may be nil.
func (m *Membership) mayAdmit(c *RingView) bool {
	if c == nil || !slices.Contains(c.Document.Voters, ring.NodeID(m.self)) {
		return false
	}
	for g := range m.gossip.View().All() {
		if g.Waiting && m.Alive(g.ID) {
			return true
		}
	}
	return false
}

// askGrowth leaves out the members that do not answer, that do not know their free space, or whose data can move to a tier.
func (m *Membership) askGrowth(c *RingView) map[ring.NodeID]float64 {
	growth := map[ring.NodeID]float64{}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, x := range c.Ring.Members() {
		id := object.NodeID(x.ID)
		if id != m.self && !m.Alive(id) {
			continue
		}
		asked.Go(func() {
			u, err := m.Core().Usage(id, spaceEvery)
			if err != nil || u.FreeBytes == 0 || u.DiskBytes == 0 || u.Tier.LimitBytes > 0 {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			growth[x.ID] = float64(u.FreeBytes-min(u.ReserveBytes, u.FreeBytes)) / float64(u.DiskBytes)
		})
	}
	asked.Wait()
	return growth
}
