package member

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/keeper"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Options are the hooks of a Membership into the rest of the node. All functions must be set.
type Options struct {
	// End is called with the reason when the node must stop: a *Stop if its store is intact. It must not block.
	End func(error)
	// Tell is called with what clients are told of the ring, whenever that has changed, by one goroutine at a time.
	Tell func(Layout) error
	// ClientID is a node's id as clients see it.
	ClientID func(object.NodeID) string
	// Load returns how busy the node is, in thousandths; false if that has not changed. It is called every second.
	Load func(now time.Time) (uint32, bool)
	// HoldUpgrade keeps all members from finishing their upgrade, until Upgrade.Finish is called on one of them.
	HoldUpgrade bool
	// Auto lets the node make plans by itself while it is the conductor.
	Auto bool
	// AcceptDataLoss lets the node serve although its data directory is an old copy, or a cluster expects a member at its address.
	AcceptDataLoss bool
}

// Stop is a reason to stop a node whose store is intact.
type Stop struct{ Reason error }

// Error implements error.
func (e *Stop) Error() string { return e.Reason.Error() }

// Unwrap returns the reason.
func (e *Stop) Unwrap() error { return e.Reason }

// Membership is a node as part of its ring. A node that waits for admission has no core, no view and nothing to tell clients.
type Membership struct {
	self   object.NodeID
	gossip *gossip.Gossip
	store  Store
	log    *slog.Logger
	o      Options

	// Upgrade is never nil.
	Upgrade *Upgrade

	keeper *keeper.Keeper
	guard  *Guard
	age    generation
	keys   [][]byte // of gossip
	wipe   *wipeCheck
	entry  *cluster.Applicant
	early  early
	links  atomic.Pointer[peer.Links]                     // nil before Connect: nothing is sent
	core   atomic.Pointer[cluster.Node]                   // nil before the node serves: no operations are taken
	view   atomic.Pointer[RingView]                       // nil: no ring yet
	told   atomic.Pointer[Layout]                         // what clients are told
	linked atomic.Pointer[map[object.NodeID]*atomic.Bool] // whether the link to a node is up. The map is replaced, never changed
	met    atomic.Pointer[map[object.NodeID]Addresses]    // last known addresses, as stored
	gone   atomic.Pointer[time.Time]                      // when this node heard that it was removed; nil: it was not

	mu      sync.Mutex // one change at a time
	last    gossip.View
	meta    gossip.Meta             // what this node announces
	doc     *founding.Document      // as stored
	pending *ring.Document          // to adopt once there is a core
	doubted map[object.NodeID]bool  // shown to clients as failed, because of their clocks
	growth  map[ring.NodeID]float64 // see epoch.View. The map is replaced, never changed
	news    chan struct{}           // wakes Await: there is a document
	poke    chan struct{}           // wakes follow: something has changed

	cancel context.CancelFunc
	done   sync.WaitGroup
}

var (
	_ peer.Handler  = (*Membership)(nil)
	_ cluster.Links = (*Membership)(nil)
)

// New makes the Membership of a node that has started gossip. If there is a ring, it tells clients.
func New(c *State, o Options) (*Membership, error) {
	id, inc, _ := c.store.Identity()
	m := &Membership{
		self: id, gossip: c.gossip, store: c.store, meta: c.meta, log: c.Logger, o: o, doc: c.doc,
		news: make(chan struct{}, 1), poke: c.poke, wipe: newWipeCheck(c, o.AcceptDataLoss), keys: c.Keys,
	}
	m.entry = cluster.NewApplicant(inc, m)
	m.guard = &Guard{
		self: id, store: c.store, dir: c.Dir, acceptLoss: o.AcceptDataLoss, log: c.Logger, stop: o.End, wake: make(chan struct{}, 1),
		isMember: func(id object.NodeID) bool { return m.view.Load().Member(id) != nil },
	}
	m.met.Store(&c.met)
	m.linked.Store(&map[object.NodeID]*atomic.Bool{})
	m.Upgrade = &Upgrade{release: thisRelease(), store: c.store, log: c.Logger, survey: m.surveyReleases, links: m.Links}
	if err := m.Upgrade.load(o.HoldUpgrade); err != nil {
		return nil, err
	}
	if err := m.age.load(c.store, o.AcceptDataLoss); err != nil {
		return nil, err
	}
	if err := m.keep(); err != nil {
		return nil, err
	}
	if !c.Formed() || c.gone {
		return m, nil
	}
	v, err := newRingView(c.doc.Document)
	if err != nil {
		return nil, err
	}
	if err := m.guard.start(c.doc.Epoch); err != nil {
		return m, err
	}
	return m, m.place(v)
}

// Self is this node's id.
func (m *Membership) Self() object.NodeID { return m.self }

// Gossip returns this node's gossip.
func (m *Membership) Gossip() *gossip.Gossip { return m.gossip }

// View returns the ring by which the node works; nil while it waits for admission.
func (m *Membership) View() *RingView { return m.view.Load() }

// Keeper returns the node's part in changing the ring.
func (m *Membership) Keeper() *keeper.Keeper { return m.keeper }

// Guard returns the node's part in recognising old copies of data directories.
func (m *Membership) Guard() *Guard { return m.guard }

// Links returns the links to the other nodes; nil before Connect.
func (m *Membership) Links() *peer.Links { return m.links.Load() }

// Core returns the node that runs the operations; nil before there is one.
func (m *Membership) Core() *cluster.Node { return m.core.Load() }

// place puts a ring in force for links and clients, but not for the core.
func (m *Membership) place(c *RingView) error {
	m.view.Store(c)
	var owners []object.NodeID
	for i := range c.Document.Members {
		owners = append(owners, object.NodeID(c.Document.Members[i].ID))
	}
	m.gossip.SetOwners(owners, c.Ring.Replicas())
	v := m.gossip.View()
	m.link(m.peers(v))
	return m.tell(m.layout(v))
}

// link makes an entry in linked for every node that a link may exist to.
func (m *Membership) link(peers []peer.Peer) {
	old := *m.linked.Load()
	linked := make(map[object.NodeID]*atomic.Bool, len(old))
	add := func(id object.NodeID) {
		if linked[id] = old[id]; linked[id] == nil {
			linked[id] = new(atomic.Bool)
			linked[id].Store(id == m.self)
		}
	}
	add(m.self)
	for _, p := range peers {
		add(p.ID)
	}
	m.linked.Store(&linked)
}

// Connect starts the links to the other nodes and follows changes.
func (m *Membership) Connect(o peer.Options) error {
	o.Handler, o.Guard, o.Progress, o.LaneOf = m, m.guard, m.progress, cluster.LaneOf
	o.Keys, o.Generation, o.OnStale = m.keys, m.age.announced, m.guard.refuseStale
	o.HoldsUpgrade = m.Upgrade.held.Load
	links, err := peer.New(o)
	if err != nil {
		return err
	}
	links.RequireLevel(m.Upgrade.required())
	m.links.Store(links)
	m.gossip.SpareBusy(links.Busy)
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.refresh()
	m.done.Go(func() { m.follow(ctx) })
	m.done.Go(func() { m.guard.run(ctx) })
	m.done.Go(func() { m.age.run(ctx, links) })
	m.done.Go(func() { m.watchMissing(ctx) })
	m.done.Go(func() { m.watchSpace(ctx) })
	return nil
}

// reportEvery is how often gossip is told of links that did not change. A report of a working link saves a ping.
const reportEvery = time.Second

// gather returns how long changes are gathered after the node has handled one. Handling takes time in proportion to the number of nodes,
// and all nodes may change at once. With a pause in the same proportion, the share of the processor does not grow with the cluster.
// A change after a quiet time is handled at once. Operations never wait for the pause: they ask Alive, and a link reports its own failure.
func gather(nodes int) time.Duration { return time.Duration(nodes) * 250 * time.Microsecond }

// follow handles changes until ctx ends.
func (m *Membership) follow(ctx context.Context) {
	t := time.NewTicker(reportEvery)
	defer t.Stop()
	failures := map[object.NodeID]uint64{}
	search := search{since: time.Now()}
	for {
		m.Upgrade.check()
		select {
		case <-ctx.Done():
			return
		case <-m.poke:
			m.refresh()
			_ = stdx.Sleep(ctx, gather(len(*m.linked.Load())))
		case <-t.C:
			for _, s := range m.links.Load().Stats() {
				if s.Up || s.Failures > failures[s.ID] {
					m.gossip.ReportLink(s.ID, s.Up)
				}
				failures[s.ID] = s.Failures
			}
			m.remember()
			search.look(m, time.Now())
			m.mu.Lock()
			v := m.gossip.View()
			m.inform(v)
			if c := m.view.Load(); c != nil && m.told.Load() != nil && !maps.Equal(m.doubted, m.refused(c)) {
				m.retell(v)
			}
			m.mu.Unlock()
			if load, ok := m.o.Load(time.Now()); ok {
				m.announce(func(meta *gossip.Meta) { meta.Load = load })
			}
		}
	}
}

// Settle waits until all members are alive and linked, or ctx ends, so that the first clients find a complete ring.
func (m *Membership) Settle(ctx context.Context) {
	poll(ctx, func() bool { return m.complete() || m.guard.Err() != nil })
	m.Upgrade.check()
}

// verifyFor bounds how long a starting node waits for its first link to a member that gossip shows alive.
const verifyFor = 3 * time.Second

// Verify waits until the handshake with a member has shown that the data directory is no old copy, and returns Guard.Err. It does not wait while
// all other members are down. On a standalone node it may return ErrWiped.
func (m *Membership) Verify(ctx context.Context) error {
	err := m.wipe.start(ctx, m.view.Load().Document)
	if err != nil {
		return err
	}
	linking, done := context.WithTimeout(ctx, verifyFor)
	defer done()
	poll(linking, func() bool { return m.guard.Err() != nil || !m.awaitsFirstLink() })
	return m.guard.Err()
}

// awaitsFirstLink reports whether gossip shows another member alive, and no member is linked.
func (m *Membership) awaitsFirstLink() (alive bool) {
	v := m.gossip.View()
	for _, other := range m.view.Load().Ring.Members() {
		id := object.NodeID(other.ID)
		if id == m.self {
			continue
		}
		if m.Linked(id) {
			return false
		}
		g, heard := v.Get(id)
		alive = alive || heard && g.Up()
	}
	return alive
}

func (m *Membership) complete() bool {
	for id := range *m.linked.Load() {
		if !m.Alive(id) {
			return false
		}
	}
	return !slices.ContainsFunc(m.told.Load().Places, func(p Place) bool { return p.Failed })
}

// Close ends the links. No message of another node is taken after it has returned.
func (m *Membership) Close() error {
	links := m.links.Load()
	if links == nil {
		return nil
	}
	m.cancel()
	m.done.Wait()
	m.keeper.Close()
	m.remember()
	return links.Close()
}

// HexID returns a node's id as people see it.
func HexID(id object.NodeID) string { return fmt.Sprintf("%016x", uint64(id)) }
