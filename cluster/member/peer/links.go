package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/logging"
)

// Links are a node's connections to all other members.
type Links struct {
	self     object.NodeID
	inc      object.Incarnation
	cluster  atomic.Pointer[lineage]
	listener net.Listener
	dialer   func(ctx context.Context, addr string) (net.Conn, error)
	tls      *identity // nil: no TLS
	addrOf   func(object.NodeID) string
	handler  Handler
	progress func(object.NodeID) uint64 // may be nil
	guard    Guard
	limits   Limits
	log      *slog.Logger

	keys       [][]byte
	passwords  string // for claim.passwords
	protection Protection

	holdsUpgrade func() bool // as in Options
	demand       func() Demand
	generations  func() uint64 // may be nil
	onStale      func()        // may be nil

	lanes  int
	laneOf func(wire.Message) (int, bool)

	start  time.Time
	ctx    context.Context // done when closing
	cancel context.CancelFunc
	owned  sync.WaitGroup // every goroutine

	links   atomic.Pointer[map[object.NodeID]*link] // the map is replaced, never changed
	refused [refusalEnd]atomic.Uint64
	crowds  atomic.Int64 // number of crowded links
	shaking atomic.Int64 // accepted connections during their handshake
	packers sync.Pool    // of *packer

	lag      lagMeter
	watch    *watch
	minLevel atomic.Uint32 // see RequireLevel

	mu       sync.Mutex
	closed   bool
	accepted map[net.Conn]struct{}

	repeats logging.Repeats // failed dials by peer, and refusals by reason

	news    chan struct{} // changed is not empty
	newsMu  sync.Mutex    // taken under a link's mutex
	changed []*link       // links whose state the handler may not know yet
}

// New begins to listen. SetPeers sets the peers.
func New(o Options) (*Links, error) {
	if o.Self == 0 || o.Listener == nil || o.Handler == nil || o.Guard == nil {
		return nil, errors.New("peer: Self, Listener, Handler and Guard are required")
	}
	if o.Lanes > 1 && o.LaneOf == nil {
		return nil, errors.New("peer: Lanes needs LaneOf")
	}
	l := &Links{
		self: o.Self, inc: o.Incarnation, listener: o.Listener, dialer: o.Dial, handler: o.Handler, guard: o.Guard,
		progress: o.Progress, limits: o.Limits.withDefaults(), log: o.Logger, start: time.Now(),
		news: make(chan struct{}, 1), accepted: make(map[net.Conn]struct{}), lanes: o.Lanes, laneOf: o.LaneOf,
		keys: o.Keys, generations: o.Generation, onStale: o.OnStale, holdsUpgrade: o.HoldsUpgrade,
		passwords: passwordProofs(o.Passwords[:min(len(o.Passwords), maxPasswords)], o.Self, o.Incarnation), demand: o.Demand,
		protection: o.Protection,
	}
	if l.log == nil {
		l.log = slog.New(slog.DiscardHandler)
	}
	if l.dialer == nil {
		l.dialer = dialTCP
	}
	if l.addrOf = o.AddrOf; l.addrOf == nil {
		l.addrOf = func(object.NodeID) string { return "" }
	}
	if o.TLS != nil {
		id, err := newIdentity(o.TLS, Peer{ID: o.Self, Addr: l.addrOf(o.Self)}, o.SharedName)
		if err != nil {
			return nil, err
		}
		l.tls = id
	}
	l.cluster.Store(&lineage{now: o.Cluster, before: o.Former})
	l.links.Store(&map[object.NodeID]*link{})
	l.ctx, l.cancel = context.WithCancel(context.Background())
	for _, f := range []func(){l.accept, l.tell} {
		l.owned.Go(f)
	}
	l.watch = &watch{clock: l.now, tick: l.limits.tick(), check: l.checkAll, standstill: l.limits.DownAfter / 2}
	l.watch.start()
	return l, nil
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// lineage is the node's cluster id, and the former one if the cluster was recovered: some peers may not know the new id yet.
type lineage struct{ now, before ClusterID }

// admits decides whether a hello for cluster c is accepted. The zero ClusterID stands for a node that waits for admission, which
// is known by its node id. A hello for the former cluster is accepted from survivors of the recovery only; other nodes are told
// that they were left behind.
func (l lineage) admits(c ClusterID, survivor bool) Refusal {
	zero := ClusterID{}
	switch {
	case c == l.now || c == zero || l.now == zero:
		return 0
	case c != l.before || l.before == zero:
		return RefusedCluster
	case !survivor:
		return RefusedLeft
	}
	return 0
}

func (l *Links) lineage() lineage {
	if p := l.cluster.Load(); p != nil {
		return *p
	}
	return lineage{}
}

// SetCluster changes the node's cluster id. Connections stay. Peers that only know the former id are still accepted if they are
// marked Former.
func (l *Links) SetCluster(c ClusterID) {
	if before := l.lineage(); before.now != c {
		l.cluster.Store(&lineage{now: c, before: before.now})
	}
}

// SetPeers sets the nodes to link to. New links begin to connect; links to nodes that are not listed end, and the handler is told
// Down if they were up; links whose address changed connect anew. It does not wait. REQUIRES: one call at a time.
func (l *Links) SetPeers(peers []Peer) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return
	}
	before := *l.links.Load()
	links := make(map[object.NodeID]*link, len(peers))
	for _, p := range peers {
		if p.ID == l.self || p.ID == 0 {
			continue
		}
		k := before[p.ID]
		if k == nil {
			k = newLink(l, p)
			k.survivor.Store(p.Former)
			k.waiting.Store(p.Waiting)
			l.owned.Go(k.run)
		}
		links[p.ID] = k
	}
	l.links.Store(&links)
	l.mu.Unlock()
	for id, k := range before {
		if links[id] == nil {
			k.remove()
		}
	}
	for _, p := range peers {
		if k := links[p.ID]; k != nil {
			k.survivor.Store(p.Former)
			k.waiting.Store(p.Waiting)
			k.setRoute(p.route())
		}
	}
}

// Send queues m for a peer. It returns false and drops m if there is no connection, or too much is queued. It never blocks on the
// network and makes no callbacks, so it may be called under a lock. m must not change afterwards. A queued message is lost if the
// connection breaks, and is never sent twice.
func (l *Links) Send(to object.NodeID, m wire.Message) bool {
	k := (*l.links.Load())[to]
	return k != nil && k.send(m)
}

// Crowded reports whether a peer's queue is so full that no operation which needs the peer should begin: from three quarters of
// the bound until it has fallen to half. For 0 it reports whether any peer is crowded. It never blocks.
func (l *Links) Crowded(to object.NodeID) bool {
	if to == 0 || l.crowds.Load() == 0 {
		return l.crowds.Load() > 0
	}
	k := (*l.links.Load())[to]
	return k != nil && k.crowded.Load()
}

// TakesLong reports whether a long message of this size would be queued for a peer, and written within this time, estimated from
// earlier ones. It is true for a peer without a link: Send reports that.
func (l *Links) TakesLong(to object.NodeID, size int, within time.Duration) bool {
	k := (*l.links.Load())[to]
	return k == nil || k.takesLong(size, within)
}

// Close ends all connections and waits for all goroutines, including calls of the handler. Queued messages are lost. The handler
// gets no calls afterwards.
func (l *Links) Close() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		l.owned.Wait()
		return nil
	}
	l.closed = true
	accepted := slices.Collect(maps.Keys(l.accepted))
	l.mu.Unlock()
	l.cancel()
	l.watch.stop()
	err := l.listener.Close()
	for _, conn := range accepted {
		_ = conn.Close()
	}
	for _, k := range *l.links.Load() {
		k.remove()
	}
	l.owned.Wait()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("peer: close listener: %w", err)
	}
	return nil
}

// now returns the time since the start of the links, never 0.
func (l *Links) now() time.Duration { return time.Since(l.start) + 1 }

// report lets the handler be told whether k is up. It is called under k's mutex.
func (l *Links) report(k *link) {
	l.newsMu.Lock()
	l.changed = append(l.changed, k)
	l.newsMu.Unlock()
	poke(l.news)
}

// tell is the goroutine that calls the handler's Up and Down.
func (l *Links) tell() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.news:
		}
		l.newsMu.Lock()
		changed := l.changed
		l.changed = nil
		l.newsMu.Unlock()
		for _, k := range changed {
			down, up, why := k.unsaid()
			if down {
				l.log.Info("peer down", "peer", k.name(), "why", why)
				l.handler.Down(k.id)
			}
			if up {
				l.log.Info("peer up", "peer", k.name())
				l.handler.Up(k.id)
			}
		}
	}
}

// drainLook is how often Drain looks.
const drainLook = time.Millisecond

// Drain waits until everything sent to peers that are up has been handed to the kernel, or ctx ends. A Close after it loses
// nothing that the network would not lose.
func (l *Links) Drain(ctx context.Context) error {
	tick := time.NewTicker(drainLook)
	defer tick.Stop()
	for {
		queued := l.queued()
		if queued == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("peer: %d bytes were not written: %w", queued, ctx.Err())
		case <-tick.C:
		}
	}
}

// queued returns how many bytes wait for, or are being written to, peers that are up.
func (l *Links) queued() (bytes int) {
	for _, k := range *l.links.Load() {
		k.mu.Lock()
		if k.up {
			bytes += k.queue.bytes + k.queue.longBytes
		}
		k.mu.Unlock()
	}
	return bytes
}
