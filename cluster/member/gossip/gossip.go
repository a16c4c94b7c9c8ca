package gossip

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Gossip is this node's membership. All methods may be called from any goroutine.
type Gossip struct {
	id          object.NodeID
	incarnation object.Incarnation
	addr        string // advertised, ip:port
	onChange    func(View)
	log         *slog.Logger
	ml          *memberlist.Memberlist
	logs        *logBridge
	seeds       []string
	locate      func(context.Context, string, netip.AddrPort, View) (string, error)

	alive  atomic.Pointer[map[object.NodeID]struct{}]
	sick   atomic.Pointer[map[object.NodeID]sickness.State] // nil while no member is sick
	full   atomic.Pointer[map[object.NodeID]bool]           // nil while no member has a full disk
	cutOff atomic.Pointer[map[object.NodeID]bool]
	held   atomic.Uint64 // the member that is held down; 0: none
	missed atomic.Pointer[Missing]
	twin   atomic.Bool // another node with this node's id has answered an echo

	seedErrors sync.Map // by seed: the error of the last attempt to join it, or nil
	joiner     *joiner

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	closed sync.Once
	down   sync.Once     // memberlist
	poke   chan struct{} // to run: the table changed, or mine did
	look   chan struct{} // to join: a target may be due
	tell   chan struct{} // to notify: there is a new view
	rivals chan rival
	echoes chan echo // to run: answers to send. Further questions are dropped
	failed chan struct{}
	asks   chan struct{}  // holds one item for each ping under way
	depart stdx.LongMutex // orders Leave and Close; held while memberlist says goodbye, for at most leaveWait

	mu       sync.Mutex
	table    *table
	mine     announcement
	said     saying
	latest   View
	living   []object.NodeID   // the keys of alive
	reached  map[string]string // by seed: the address at which it last answered
	err      error             // why failed is closed
	disputes int               // rivals for this node's own id that were not checked yet
	gone     bool              // memberlist is shut down, or about to be
}

// maxAsks bounds how many pings of this package are under way.
const maxAsks = 8

// Start binds the sockets and begins to gossip. It does not wait for other nodes: joining goes on in the background until a seed
// answers. If another node uses the same id, Failed reports it.
func Start(o Options) (*Gossip, error) {
	return start(o, func(bind netip.AddrPort, l *log.Logger) (memberlist.NodeAwareTransport, uint16, error) {
		t, err := newTransport(o.network(), bind, l)
		if err != nil {
			return nil, 0, err
		}
		return t, t.port(), nil
	})
}

// listener binds an address and says which port it got.
type listener func(netip.AddrPort, *log.Logger) (memberlist.NodeAwareTransport, uint16, error)

func start(o Options, listen listener) (*Gossip, error) {
	if o.Meta.Weight == 0 {
		o.Meta.Weight = 1
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	g := &Gossip{
		id: o.ID, incarnation: o.Incarnation, onChange: o.OnChange, log: o.Logger, seeds: slices.Clone(o.Seeds), locate: o.Locate,
		poke: make(chan struct{}, 1), look: make(chan struct{}, 1), tell: make(chan struct{}, 1),
		rivals: make(chan rival, maxRivals), failed: make(chan struct{}), asks: make(chan struct{}, maxAsks),
		echoes: make(chan echo, maxEchoes), table: newTable(o.ID, DefaultHoldDown()), reached: map[string]string{},
	}
	g.mine = announcement{Meta: o.Meta, incarnation: o.Incarnation}
	g.said.last, g.table.lineage, g.table.dc = g.mine, o.Meta.Lineage, o.Meta.DC
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.logs = newLogBridge(o.Logger)
	if err := g.open(&o, listen); err != nil {
		g.cancel()
		g.logs.close()
		return nil, err
	}
	g.change(func(time.Time) bool {
		g.table.changed = true
		return true
	})
	g.wg.Go(g.run)
	g.wg.Go(g.joinLoop)
	g.wg.Go(g.conflictLoop)
	g.wg.Go(g.notify)
	return g, nil
}

// open binds the sockets and starts memberlist on them.
func (g *Gossip) open(o *Options, listen listener) error {
	bind, err := resolve("bind", o.Bind)
	if err != nil {
		return err
	}
	advertise, err := o.advertised(bind)
	if err != nil {
		return err
	}
	var keyring *memberlist.Keyring // nil: plain text
	if len(o.Keys) > 0 {
		if keyring, err = memberlist.NewKeyring(o.Keys, o.Keys[0]); err != nil {
			return fmt.Errorf("gossip: key ring: %w", err)
		}
	}
	t, port, err := listen(bind, log.New(g.logs, "", 0))
	if err != nil {
		return err
	}
	if advertise.Port() == 0 {
		advertise = netip.AddrPortFrom(advertise.Addr(), port)
	}
	g.addr = advertise.String()
	g.joiner = &joiner{NodeAwareTransport: t}
	g.ml, err = memberlist.Create(settings(o, advertise, g.joiner, keyring, &delegate{g}, g.logs))
	if err != nil {
		return errors.Join(fmt.Errorf("gossip: %w", err), t.Shutdown())
	}
	return nil
}

// ID is this node's.
func (g *Gossip) ID() object.NodeID { return g.id }

// Address is the gossip address that the others use, ip:port.
func (g *Gossip) Address() string { return g.addr }

// Alive reports whether the data path may use a member; see State. It never blocks. This node itself is always alive.
func (g *Gossip) Alive(id object.NodeID) bool {
	_, ok := (*g.alive.Load())[id]
	return ok
}

// HeldDown reports whether a hold-down is the only reason why a member is not alive. It never blocks.
func (g *Gossip) HeldDown(id object.NodeID) bool { return g.held.Load() == uint64(id) }

// CutOff returns Member.CutOff. It never blocks.
func (g *Gossip) CutOff(id object.NodeID) bool { return (*g.cutOff.Load())[id] }

// View returns all that is known. Each call takes a lock and visits every member, so it is not for the data path.
func (g *Gossip) View() View {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.view(time.Now())
}

// view is what is known. g.mu is held.
func (g *Gossip) view(now time.Time) View {
	v := g.table.view(now, g.me(now))
	v.disputed = g.disputes > 0
	return v
}

// me is this node as a member. g.mu is held.
func (g *Gossip) me(now time.Time) Member {
	state := Alive
	if g.mine.leaving {
		state = Left
	}
	return Member{ID: g.id, Incarnation: g.incarnation, State: state, Meta: g.mine.Meta, Gossip: g.addr, LastHeard: now, Ups: 1, CutOff: g.table.cutOff[g.id]}
}

// Update changes what this node announces. New epochs and addresses go out at once, a new load later. An error names the field
// that cannot be announced; then nothing is changed.
func (g *Gossip) Update(m Meta) error {
	if m.Weight == 0 {
		m.Weight = 1
	}
	if err := m.Check(); err != nil {
		return err
	}
	g.change(func(time.Time) bool {
		old := g.mine
		m.Sickness, m.DiskFull = old.Sickness, old.DiskFull
		g.mine.Meta, g.table.lineage, g.table.dc = m, m.Lineage, m.DC
		g.table.changed = g.table.changed || !old.sameButLoad(&g.mine)
		return true
	})
	return nil
}

// SetOwners names the nodes of the ring, and how many of them store each partition. Only owners are held down, and only their failures end
// a hold-down. Until the first call, every member counts as an owner.
func (g *Gossip) SetOwners(ids []object.NodeID, replicas int) {
	ids = slices.Clone(ids)
	slices.Sort(ids)
	g.change(func(time.Time) bool {
		g.table.owners, g.table.needsAll = ids, replicas < 3
		return true
	})
}

// SpareBusy sets a function that reports whether the link to a member is up and under load. Such a member stays alive although memberlist
// finds it dead. busy must not block or call Gossip.
func (g *Gossip) SpareBusy(busy func(object.NodeID) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.table.busy = busy
}

// ReportLink tells whether the peer link to a node works. Call it whenever that changes, after every failed attempt to connect,
// and now and then while the link is up, which saves a ping. A member whose link is down does not count as alive, whatever
// memberlist has heard. A link that is up proves that the member answers, but does not revive a dead one. A report ends with the
// life of the member in which it was made.
func (g *Gossip) ReportLink(id object.NodeID, up bool) {
	g.change(func(now time.Time) bool { return g.table.reported(now, id, up) })
}

// ReportLife tells which life of a node the peer link has met. If memberlist reports that restart later, the node stays alive.
func (g *Gossip) ReportLife(id object.NodeID, inc object.Incarnation) {
	g.change(func(time.Time) bool {
		g.table.linkMet(id, inc)
		return false
	})
}

// change is the only way to change the table and mine. When it returns, the change is judged and visible to Alive. f reports
// whether it changed anything but times.
func (g *Gossip) change(f func(now time.Time) bool) {
	g.mu.Lock()
	now := time.Now()
	changed := f(now)
	if changed && g.table.judge(now) {
		g.publish(now)
	}
	g.mu.Unlock()
	if changed {
		signal(g.poke)
	}
}

// publish makes a new view visible. g.mu is held.
func (g *Gossip) publish(now time.Time) {
	g.latest = g.view(now)
	alive := append(make([]object.NodeID, 0, g.latest.Len()), g.id)
	var held object.NodeID
	for _, m := range g.latest.members {
		if m.Doubt == Flapping {
			held = m.ID
		}
		if m.State == Alive && m.ID != g.id {
			alive = append(alive, m.ID)
		}
	}
	g.sick.Store(g.latest.sickMembers())
	g.full.Store(g.latest.fullMembers())
	g.cutOff.Store(new(g.table.cutOff))
	if !slices.Equal(alive, g.living) {
		set := make(map[object.NodeID]struct{}, len(alive))
		for _, id := range alive {
			set[id] = struct{}{}
		}
		g.living = alive
		g.alive.Store(&set)
	}
	g.held.Store(uint64(held))
	signal(g.tell)
	signal(g.look)
}

// notify calls OnChange.
func (g *Gossip) notify() {
	for {
		select {
		case <-g.tell:
		case <-g.ctx.Done():
			return
		}
		g.mu.Lock()
		v := g.latest
		g.mu.Unlock()
		if g.onChange != nil {
			g.onChange(v)
		}
	}
}

// hasMembers reports whether memberlist has any other member up.
func (g *Gossip) hasMembers() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.table.others() > 0
}

// isSettled reports whether this node has ever joined another one, or another one has joined it.
func (g *Gossip) isSettled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mine.settled
}

// signal wakes the reader of a channel with a buffer of one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Failed is closed when this node must stop because another one uses its id; Err names that one. This node has stopped to gossip
// by then, but Close must still be called.
func (g *Gossip) Failed() <-chan struct{} { return g.failed }

// Err is nil until Failed is closed, a *ConflictError then.
func (g *Gossip) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}
