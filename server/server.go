package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/info"
	"github.com/rondokv/rondo/server/monitor"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/server/routing/redirect"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/server/stats"
	"github.com/rondokv/rondo/server/tracking"
)

// Server serves the clients of one node. Make one with New, then call Start; Shutdown ends it.
type Server struct {
	opt     Options
	node    Node
	keys    Keyspace
	log     *slog.Logger
	table   *dispatchTable
	users   *acl.Users
	denials acl.Log
	conns   *conn.Group

	// live holds the current settings. They are replaced as a whole, never changed.
	live   atomic.Pointer[Settings]
	policy atomic.Pointer[executor.Policy]
	// observeFrom is the duration in ns from which a command is reported to SLOWLOG or LATENCY; negative: never.
	observeFrom atomic.Int64

	slotMaps     redirect.Recorder
	oldMaps      *oldMaps
	mapsSent     atomic.Uint64 // replies to CLUSTER SLOTS, SHARDS and NODES
	sessions     sessionSet
	clientMemory *quota.Pool
	scratch      sync.Pool // of *scratch
	// replyBuffers holds empty buffers (*[]byte) that are too large for a scratch.
	replyBuffers sync.Pool
	tiered       bool      // the node has a storage tier
	upcoming     sync.Pool // of *cluster.Upcoming
	totals       stats.Counters
	levels       stats.Levels
	executors    *executor.Shared
	gate         *admission.Gate
	remoteGate   *admission.Gate // see executor.Options

	protectionSet atomic.Bool // CONFIG SET has chosen protected-mode, which then covers Options.OpenPorts too

	exports  atomic.Int32 // that are under way
	pause    pauseGate
	slowlog  stats.Slowlog
	latency  stats.LatencyMonitor
	hotKeys  stats.HotKeys
	monitors monitor.Hub
	pushes   *push.Dispatcher
	hub      *push.Hub
	events   *push.Notifier
	tracker  *tracking.Tracker
	info     *info.Reporter

	closed       chan struct{} // closed when Shutdown begins
	drained      chan struct{} // closed when all connections were answered
	drainOnce    sync.Once
	stopOnce     sync.Once
	shutdownOnce sync.Once      // for Options.OnShutdown
	loops        sync.WaitGroup // accept loops and the admin server
	http         *http.Server   // nil without Options.Admin
}

// New checks the options and returns a server that does not accept connections yet.
func New(o Options) (*Server, error) {
	if o.Node == nil || o.Keys == nil || o.Topology == nil {
		return nil, errors.New("server: no node, no keyspace or no topology")
	}
	if o.Replica != nil && o.Tracked == nil {
		return nil, errors.New("server: a replica port without a tracked port")
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.WaitingBytes <= 0 {
		o.WaitingBytes = defaultWaitingBytes
	}
	if o.Events == nil {
		o.Events = new(KeyEvents)
	}
	limits := command.Limits{Layout: o.Layout, Events: o.Events.notifier().Noted, Full: o.Node.Evictor().Full, FeedDB: o.Node.Outbox().FeedDB}
	limits.Databases = o.Node.Databases()
	var s *Server
	limits.LiveMaxString = func() int64 { return s.live.Load().MaxBulk }
	limits.IdleTimes, limits.Encodings = o.Node.Evictor().IdleTime, func() command.Encodings { return s.live.Load().Encodings }
	limits.Counts = newCountCache().get
	onKeys := [2]command.Table{plainMode: corecmd.NewTable(limits)}
	limits.OneDatabase = true
	onKeys[clusterMode] = corecmd.NewTable(limits)
	if o.Scripts == nil {
		o.Scripts = script.NewEngine(script.Options{Layout: o.Layout})
	}
	for _, t := range onKeys {
		o.Scripts.Extend(t)
	}
	table, err := newDispatchTable(onKeys, rows())
	if err != nil {
		return nil, err
	}
	s = &Server{opt: o, node: o.Node, tiered: o.Node.Tiered(), keys: o.Keys, log: o.Logger, table: table, conns: conn.NewGroup(o.TLS, o.Logger), closed: make(chan struct{}), drained: make(chan struct{})}
	s.conns.Ports = o.Ports
	s.clientMemory = quota.NewPool()
	s.history()
	s.oldMaps = newOldMaps(o.Node, s.history, s.nanos)
	s.connectPushes()
	s.openGate()
	s.executors = executor.NewShared(executor.Options{
		Node: o.Node, Layout: o.Layout, Hints: o.Scripts.Habits(), Events: s.events, Gate: s.gate, RemoteGate: s.remoteGate, Expirer: o.Node.Expirer(),
		HasRoom: o.HasRoom, StoreError: o.StoreError, Now: s.conns.Now, Totals: &s.totals, Levels: &s.levels, Log: o.Logger,
		StoodStill: o.Node.StoodStill, Tracker: s.tracker,
	})
	s.info = info.New(s.infoSources())
	s.openUsers()
	s.apply(o.Settings)
	if o.Config != nil {
		o.Config.Watch(s.apply)
	}
	s.SetLevels(o.Levels, o.Keyspaces)
	o.Scripts.SetFull(s.node.Evictor().Full)
	o.Scripts.SetServices(s.scriptServices())
	o.Scripts.SetRing(script.Ring{Script: s.fetchScript})
	if o.Admin != nil {
		if s.http, err = s.newAdminServer(); err != nil {
			return nil, fmt.Errorf("server: admin: %w", err)
		}
	}
	return s, nil
}

func (s *Server) gateStats() admission.Stats { return s.gate.Stats().Plus(s.remoteGate.Stats()) }

func (s *Server) openGate() {
	o := admission.Options{
		Timeout: cmp.Or(s.opt.OperationTimeout, cluster.DefaultTimeout), MaxBytes: s.opt.WaitingBytes,
		Now: func() time.Duration { return time.Duration(s.nanos()) }, RoundTrip: s.opt.RoundTrip,
		Stalled: s.node.WriteStallAt, Lateness: s.node.Lateness,
	}
	s.gate = admission.New(o)
	o.Beside = s.gate
	s.remoteGate = admission.New(o)
}

// connectPushes makes the parts that send pushes, and registers them with the node.
func (s *Server) connectPushes() {
	s.pushes = push.NewDispatcher(cmp.Or(s.opt.Pushers, sizing.Defaults(machine.LimitCores()).Pushers), s.conns.Now)
	s.hub = push.NewHub(s.node.PubSub())
	s.events = s.opt.Events.notifier()
	s.events.Attach(s.hub)
	s.node.Expirer().NotifyRemovals(s.events.Removed)
	s.tracker = tracking.New(s.node, s.opt.Topology, s.opt.Layout)
	s.node.WatchRows(s.tracker)
}

// nanos returns the monotonic time since the server was made. It is cheaper than time.Now.
func (s *Server) nanos() int64 { return s.conns.Now() }

// apply replaces the settings, also for existing connections. REQUIRES: no other call runs.
func (s *Server) apply(n Settings) {
	s.live.Store(&n)
	s.conns.SetLimits(conn.Limits{
		MaxBulk: n.MaxBulk, QueryBuffer: n.QueryBufferLimit, OutputBuffer: n.OutputBufferLimit, KeepAlive: n.TCPKeepAlive,
		IdleTimeout: n.IdleTimeout, CommandTimeout: n.CommandTimeout, WriteTimeout: n.WriteTimeout,
	})
	s.executors.Configure(executor.Settings{
		MultiBySlot: n.MultiBySlot, Limits: n.Transactions, Order: order.Mode(n.PipelineOrder),
	})
	s.clientMemory.SetLimits(quota.Limits(n.ClientMemory))
	s.pushes.SetLimits(push.Limits(n.PubSubLimits))
	s.tracker.SetMaxKeys(n.TrackingMaxKeys)
	s.tracker.SetMaxBytes(n.ClientMemory.Total)
	s.events.Configure(n.KeyEvents)
	s.observeFrom.Store(observeFrom(&n))
	if n.Scripts.Time > 0 {
		s.opt.Scripts.SetLimits(n.Scripts)
	}
	s.node.Evictor().SetLimit(n.Memory)
	s.slowlog.Configure(n.SlowlogSlowerThan, n.SlowlogMaxLen)
	// Readers that wait must compute their deadlines again.
	s.wakeReaders()
}

func (s *Server) wakeReaders() {
	for _, c := range s.sessions.all() {
		c.conn.Wake()
	}
}

// every calls fn at an interval until the server closes.
func (s *Server) every(interval time.Duration, fn func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-s.closed:
			return
		case <-tick.C:
			fn()
		}
	}
}

func observeFrom(set *Settings) int64 {
	slow, latency := int64(set.SlowlogSlowerThan), int64(set.LatencyThreshold)
	switch {
	case latency <= 0:
		return slow
	case slow < 0:
		return latency
	}
	return min(slow, latency)
}

// Start accepts connections on all listeners of the options, and returns at once.
func (s *Server) Start() {
	for _, p := range s.opt.clientPorts() {
		admit := s.admitAt(p)
		s.loops.Go(func() {
			if err := s.conns.Serve(p.ln, admit, s.drained); err != nil {
				s.log.Error("stopped accepting", "address", p.ln.Addr().String(), "err", err)
			}
		})
	}
	if s.http != nil {
		s.loops.Go(s.serveAdmin)
	}
	s.loops.Go(s.sample)
	s.loops.Go(func() { s.clientMemory.Run(s.drained) })
	s.loops.Go(s.watchSlots)
	s.loops.Go(func() { s.every(time.Second, s.oldMaps.share) })
	s.loops.Go(func() { s.pushes.Run(s.drained) })
	s.loops.Go(func() { s.tracker.Run(s.closed) })
}

// Shutdown stops accepting, lets every connection answer the commands that it has read, and closes it. If ctx ends first, the
// remaining connections are cut off, and Shutdown returns ctx's error. It may be called more than once.
func (s *Server) Shutdown(ctx context.Context) error {
	err := s.StopClients(ctx)
	if s.http != nil {
		_ = s.http.Close() // it can only fail to close the listener
	}
	s.loops.Wait()
	return err
}

// StopClients is the first part of Shutdown, which must follow. The admin port still answers after it.
func (s *Server) StopClients(ctx context.Context) error {
	s.stopOnce.Do(func() {
		s.conns.Stop()
		close(s.closed)
		for _, p := range s.opt.clientPorts() {
			_ = p.ln.Close() // the accept loop reports errors that matter
		}
		s.wakeReaders()
	})
	err := s.sessions.wait(ctx)
	if err != nil {
		for _, c := range s.sessions.all() {
			c.kill()
		}
		err = fmt.Errorf("server: connections were cut off: %w", err)
	}
	s.drainOnce.Do(func() { close(s.drained) })
	return err
}
