package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/conflict"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// Options are the parameters of a node. Store, RaiseCeiling, ID, Inc and SlotsPerPartition must be set.
type Options struct {
	Store  Store
	Logger *slog.Logger

	ID     object.NodeID
	Inc    object.Incarnation
	Secret object.Secret

	// Ceiling is above every stamp that this node has ever issued. RaiseCeiling makes a higher one durable before it returns.
	Ceiling      object.HLC
	RaiseCeiling func(object.HLC) error
	// Clock is what KeepClock was last called with, in any life; nil if that is not known. KeepClock stores it so that it
	// survives the death of the process; nil: after a crash the clock may be ahead for two seconds. Uptime returns the machine's
	// uptime; nil: as the system reports it.
	Clock     []byte
	KeepClock func([]byte) error
	Uptime    func() hlc.Uptime

	// HasRoom reports whether the process may grow by some bytes. Large operations call it with mutexes held, and fail with object.ErrMemory
	// after false. nil: it always may.
	HasRoom func(bytes int) bool
	// LongRowVersion returns a name that no other version of a long row in Store has; false for other rows. With it, the node caches up to
	// LargeStringBytes of large strings.
	LongRowVersion   func(key []byte) ([16]byte, bool)
	LargeStringBytes int

	// SlotsPerPartition is a power of two, 1 to 1024.
	SlotsPerPartition int

	// Counts is the result of SaveCounts at a clean stop; nil after an unclean one, and then the keys are counted again.
	Counts []byte

	// Ring is the ring that the node belongs to; nil for a ring of this node alone. A ring of several needs Links, which send
	// messages to the other nodes, and Alive, which reports whether a node is thought to be reachable. Alive is called often, and
	// with mutexes held. Parse decodes an operation that a peer forwarded.
	Ring  *ring.Ring
	Links Links
	Alive func(object.NodeID) bool
	Parse func(slot object.Slot, body []byte) (dynamo.ForwardedOp, error)
	DC    string // of this node
	// KeepsReceipts is never called.
	//
	// Deprecated: Every member that gets a link keeps receipts.
	KeepsReceipts func(object.NodeID) bool
	// Registers, Batch and Errors are those of dynamo.Options. Without Registers, LINEAR is refused on a ring of several nodes.
	Registers func() bool
	Batch     func([]Op) (Op, int)
	Errors    ErrorWriter
	// Spans reports whether no member is known to be of a version without transactions over several slots; nil: the cluster has none.
	Spans func() bool
	// Timeout is how long an operation may take unless its Deadline says otherwise; 0 for DefaultTimeout.
	Timeout time.Duration
	// HintWindow is how long hints are kept for a node that accepts none; 0 for 3 hours. HintBytes bounds all hints together; 0
	// for no bound.
	HintWindow time.Duration
	HintBytes  int64
	// MaxDrift is how far ahead a peer's clock may be; 0 for hlc.DefaultMaxDrift.
	MaxDrift time.Duration

	// Keeper takes the node from ring to ring; nil: the ring never changes. TransferRate bounds how fast the node receives and
	// hands over partitions that move, in bytes a second; 0 for no bound.
	Keeper       Keeper
	TransferRate int64

	// Checkpoints lets the cluster recognise an old copy of this node's disk; nil: the node keeps no checkpoints.
	Checkpoints dynamo.Checkpoints

	// RepairInterval is how often each partition's replicas are compared and forget what is dead; 0 for never.
	RepairInterval time.Duration

	// Lifetime returns after how long a key expires that is written without an expiry; 0 for never. Keys with a lifetime are a cache: what is dead of
	// them goes after CacheGrace (0 for 10 minutes) although members are away. nil: there is no cache.
	Lifetime   func(name []byte) time.Duration
	CacheGrace time.Duration
	// NoCache is that of dynamo.Options.
	NoCache func() bool

	// KeepsSiblings reports whether a key has the rule "conflict: siblings"; nil: no key has. It is called for each key that is loaded, with
	// mutexes held.
	KeepsSiblings func(name []byte) bool
	// LinearOnly is that of dynamo.Options.
	LinearOnly func(name []byte) bool

	// ScrubInterval is how often the store's files are compared with their checksums; 0 for only when damage is met. ScrubRate bounds how many
	// bytes a second are read for that; 0 for no bound.
	ScrubInterval time.Duration
	ScrubRate     int64

	// Conflicts counts and logs the node's conflicts; nil for a monitor without keyspaces. The node runs it.
	Conflicts *conflict.Monitor

	// Usage returns the node's use of its machine, for nodes that ask; nil: there is no answer. It is called by any goroutine.
	Usage func() Usage

	// Handlers answer the questions of other nodes that this package does not answer itself. See Node.AskAll.
	Handlers ask.Handlers

	// Catalog is kept in sync with the catalogs of the other members; nil: one in memory.
	Catalog *catalog.Catalog
	// SyncOld is never called.
	//
	// Deprecated: Every member that gets a link has a catalog.
	SyncOld func(func(ask.Question, []byte) ([]byte, error)) error

	// Now is the wall clock with its monotonic reading; nil for time.Now.
	Now func() time.Time
}

// Node runs operations on the rows of its store.
type Node struct {
	upcoming   sync.Pool // of *Upcoming
	rowBuffers sync.Pool // of *[]byte: large ones, for workspaces
	workspaces sync.Pool // of *dynamo.Workspace

	store   Store
	log     *slog.Logger
	id      object.NodeID
	inc     object.Incarnation
	secret  object.Secret
	clock   *hlc.Clock
	evictor *evict.Evictor

	ring     atomic.Pointer[ring.Ring] // the ring by which all partitions work; see SwitchRing
	links    Links
	alive    func(object.NodeID) bool
	parse    func(object.Slot, []byte) (dynamo.ForwardedOp, error)
	doubts   doubts
	timeout  dynamo.Time // of an operation
	drifts   drifts
	asks     *ask.Exchange
	surveyor *surveyor
	receipts receipts
	spans    spanHost
	overload overload

	started       time.Time     // by the monotonic clock: the origin of Time
	alone         atomic.Bool   // the ring has one member. During a switch single partitions may differ
	crowd         chan struct{} // signalled when the ring gets several members
	commitWaiters commitWaiters
	room          room
	parked        parked
	inbox         Inbox
	busyNodes     busyNodes
	queues        queues
	standstill    standstill
	ticker        ticker
	mover         *maintain.Mover
	repairer      *maintain.Repairer
	scrubber      *maintain.Scrubber
	left          object.Rows // Store.Left
	keeper        Keeper      // nil: the ring never changes
	usage         func() Usage
	pubsub        *pubsub.Exchange
	catalog       *catalogLink
	rowWatch      atomic.Pointer[RowWatch]
	slotShift     uint
	partitions    []partition
	counts        keyspace.Counts
	keys          *keyspace.Keyspace
	hints         hintBytes
	elements      *elementcache.Cache
	long          *longReads
	pace          pace
	expirer       Expirer
	conflicts     *conflict.Monitor

	stop context.CancelFunc
	done sync.WaitGroup
}

// NewNode returns a running node. Close stops it, and leaves the store open.
func NewNode(o Options) (*Node, error) {
	shift, err := slotShift(o.SlotsPerPartition)
	if err != nil {
		return nil, err
	}
	if o.ID == 0 || o.Inc == 0 {
		return nil, errors.New("cluster: node id and incarnation must not be 0")
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	n := &Node{
		store: o.Store, log: o.Logger, id: o.ID, inc: o.Inc, secret: o.Secret,
		clock:  newClock(o),
		crowd:  make(chan struct{}, 1),
		keeper: o.Keeper,
		usage:  o.Usage,
		left:   o.Store.Left(),
		links:  o.Links, alive: o.Alive, parse: o.Parse,
		started:    time.Now(),
		slotShift:  shift,
		partitions: make([]partition, object.SlotCount>>shift),
	}
	n.evictor = evict.New(evict.Options{
		Node: evictedNode{n}, Counts: &n.counts, Rows: n.store, SlotsPerPartition: o.SlotsPerPartition, Now: n.clock.Read, Logger: n.log,
	})
	n.commitWaiters = newCommitWaiters(len(n.partitions))
	n.room.init()
	n.ticker.init(n)
	if n.conflicts = o.Conflicts; n.conflicts == nil {
		n.conflicts = conflict.NewMonitor(nil, n.log)
	}
	n.inbox.node, n.busyNodes.node, n.expirer.node = n, n, n
	if n.timeout = dynamo.Time(o.Timeout); n.timeout <= 0 {
		n.timeout = dynamo.Time(DefaultTimeout)
	}
	if n.links == nil {
		n.links = nobody{}
	}
	if n.alive == nil {
		n.alive = func(object.NodeID) bool { return false }
	}
	ctx, stop := context.WithCancel(context.Background())
	n.stop = stop
	n.spans.node, n.spans.ctx, n.spans.allowed = n, ctx, o.Spans
	n.openQuestions(ctx, &o)
	n.openMaintenance(&o)
	n.keys = keyspace.New(keyspace.Options{
		ID: n.id, Secret: n.secret, Rows: n.store, Counts: &n.counts, Now: n.clock.Read, Lost: n.slotLost, Ring: n.Ring, Alive: n.hears, Asks: n.asks,
		Partition: func(slot object.Slot) keyspace.Partition { return n.partitionOf(slot) }, Registers: registers(n.partitionOf),
	})
	if err := n.openPartitions(o); err != nil {
		stop()
		return nil, err
	}
	n.pubsub = n.newPubSub()
	counted := n.restoreCounts(o.Counts)
	n.eachLocked(func(p *partition) {
		if _, due := p.core.NextTimer(); due && p.core.OldestEntry() != 0 {
			n.commitWaiters.hand(p.stepLocked(n.Time(), nil, p.core.Tick))
		}
	})
	n.catalog = newCatalogLink(n, &o)
	n.done.Go(func() { n.catalog.replicator.Run(ctx) })
	n.done.Go(func() { n.keepCeiling(ctx) })
	for i := range n.commitWaiters {
		n.done.Go(func() { n.settles(ctx, &n.commitWaiters[i]) })
	}
	n.done.Go(func() { n.expirer.run(ctx) })
	n.done.Go(func() { n.ticker.run(ctx) })
	n.done.Go(func() { n.mover.Run(ctx) })
	n.done.Go(func() { n.repairer.Run(ctx) })
	n.done.Go(func() { n.scrubber.Run(ctx) })
	n.done.Go(func() { n.exchange(ctx) })
	n.done.Go(func() { n.evictor.Run(ctx) })
	n.done.Go(func() { n.conflicts.Run(ctx) })
	if !counted {
		n.done.Go(func() { n.countAll(ctx) })
	}
	if !n.hints.known(len(n.partitions)) {
		n.done.Go(func() { n.countHints(ctx) })
	}
	return n, nil
}

func newClock(o Options) *hlc.Clock {
	c := hlc.Options{Now: o.Now, Ceiling: o.Ceiling, Raise: o.RaiseCeiling, MaxDrift: o.MaxDrift}
	if o.KeepClock != nil {
		if c.Uptime = o.Uptime; c.Uptime == nil {
			c.Uptime = hlc.MachineUptime
		}
		c.Moving = hlc.ParseMovingCeiling(o.Clock)
		c.KeepMoving = func(m hlc.MovingCeiling) error { return o.KeepClock(m.Append(nil)) }
	}
	return hlc.New(c)
}

// Close stops the node's goroutines. No call may be under way.
func (n *Node) Close() {
	n.stop()
	n.asks.Wait()
	n.done.Wait()
	n.long.close()
}

func slotShift(slots int) (uint, error) {
	for shift := uint(0); shift <= 10; shift++ {
		if slots == 1<<shift {
			return shift, nil
		}
	}
	return 0, fmt.Errorf("cluster: %d slots a partition: want a power of two from 1 to 1024", slots)
}

func (n *Node) partitionOf(s object.Slot) *partition { return &n.partitions[s>>n.slotShift] }

// firstSlot returns the slot that partition i begins at.
func (n *Node) firstSlot(i int) object.Slot { return object.Slot(i << n.slotShift) }

// partitionRange returns the engine keys between which the rows of partition i are.
func (n *Node) partitionRange(i int) (lo, hi []byte) {
	first := uint16(n.firstSlot(i))
	return object.AppendSlotKey(nil, first), object.AppendSlotKey(nil, first+1<<n.slotShift)
}

// Identity returns the id and incarnation that this node puts into its stamps.
func (n *Node) Identity() (object.NodeID, object.Incarnation) { return n.id, n.inc }

// NowMillis returns the node's time in ms since the Unix epoch: what expiries are compared with.
func (n *Node) NowMillis() int64 { return n.clock.Read().Millis() }

// Latest returns the latest reading that the node has issued or observed. A clean stop stores it as the ceiling.
func (n *Node) Latest() object.HLC { return n.clock.Latest() }

// Expirer returns the part of the node that removes expired keys and fields.
func (n *Node) Expirer() *Expirer { return &n.expirer }

// elementBytes bounds what a node keeps in memory of long collections, beside the store's caches.
const elementBytes = 32 << 20

// openPartitions makes the cores of all partitions. A partition whose database rows cannot be read is not served: its tombstones
// are unknown, so it must not show or write anything.
func (n *Node) openPartitions(o Options) error {
	r := o.Ring
	if r == nil {
		var err error
		r, err = ring.Build([]ring.Node{{ID: ring.NodeID(n.id), Weight: 1}}, ring.Options{Replicas: 1, SlotsPerPartition: o.SlotsPerPartition})
		if err != nil {
			return fmt.Errorf("build the ring of one: %w", err)
		}
	}
	if r.SlotsPerPartition() != o.SlotsPerPartition {
		return fmt.Errorf("cluster: the ring has %d slots a partition, not %d", r.SlotsPerPartition(), o.SlotsPerPartition)
	}
	n.ring.Store(r)
	n.alone.Store(len(r.Members()) == 1)
	n.elements = elementcache.New(elementBytes)
	opts := dynamo.Options{
		ID: n.id, Inc: n.inc, Secret: n.secret, DC: o.DC, NoHints: n.holdsNone(object.SpaceHint),
		Limits: dynamo.Limits{HintWindow: dynamo.Time(o.HintWindow)}, Elements: n.elements,
		BusyUntil: n.busyNodes.until, Working: func(p ring.Partition, w dynamo.Work) { n.partitions[p].workedLocked(w) },
		KeepReceipt: n.receipts.log.Keep, Checkpoints: o.Checkpoints, Registers: o.Registers, Batch: o.Batch, Errors: o.Errors,
	}
	n.long = &longReads{take: n.store.SnapshotSlot, log: n.log, walks: make(chan struct{}, maxWalks)}
	opts.Snapshot = n.long.snapshot
	opts.Peek = n.store.Get
	opts.HasRoom, opts.LargeStrings = o.HasRoom, newStringCache(o.LongRowVersion, o.LargeStringBytes, n.partitionOf)
	opts.KeepsSiblings, opts.LinearOnly, opts.NoCache = o.KeepsSiblings, o.LinearOnly, o.NoCache
	if o.Links != nil {
		opts.MayPage = o.Links.AllReadPages
	}
	opts.Frequency = func(key object.KeyRef) (int, bool) {
		return n.evictor.Frequency(object.AppendRowKey(nil, n.secret, 0, key, nil))
	}
	if o.Lifetime != nil {
		opts.Lifetime = func(name []byte) int64 { return o.Lifetime(name).Milliseconds() }
		opts.Limits.CacheGrace = dynamo.Time(o.CacheGrace)
	}
	n.spans.opts = &opts
	n.spans.gate = newSpanGate(&opts, time.Duration(n.timeout), n.spans.run)
	n.hints.bound = o.HintBytes
	if opts.NoHints {
		n.hints.counted.Store(int64(len(n.partitions)))
	}
	for i := range n.partitions {
		p := &n.partitions[i]
		p.node, p.number, p.alone, p.wake = n, i, n.alone.Load(), sync.NewCond(&p.mu)
		core, err := dynamo.NewPartition(p, ring.Partition(i), r, &opts)
		if err != nil && p.darken(err) {
			core, err = dynamo.NewPartition(p, ring.Partition(i), r, &opts)
		}
		if err != nil {
			p.unreadable = fmt.Errorf("open partition %d: %w", i, err)
			n.log.Error("a partition is not served", "error", p.unreadable)
			continue
		}
		p.core = core
	}
	n.loseAgain()
	return nil
}

// holdsNone reports whether the store holds no row in a space; false if that cannot be determined.
func (n *Node) holdsNone(space byte) bool {
	none := true
	// A store sorts the latest writes of all that a scan may reach. Where there are many, a short range mostly has one.
	for _, hi := range [][]byte{{space, 1}, {space + 1}} {
		err := n.store.Scan([]byte{space}, hi, func(_, _ []byte) bool {
			none = false
			return false
		})
		if err != nil || !none {
			return false
		}
	}
	return true
}

// Time returns the present time, in the clock of the Deadlines of calls.
func (n *Node) Time() dynamo.Time { return dynamo.Time(time.Since(n.started)) }
