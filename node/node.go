package node

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/admin/adminhttp"
	"github.com/rondokv/rondo/admin/backuprunner"
	"github.com/rondokv/rondo/admin/console"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/admin/restorer"
	"github.com/rondokv/rondo/admin/usage"
	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/node/eraser"
	"github.com/rondokv/rondo/node/peerclients"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
)

// servedState exists once the node has served and stopped cleanly. Its name is from the store formats that saved the key counts in it.
const servedState = "counts"

// clockState is the name under which the store keeps the clock's moving ceiling.
const clockState = "clock"

// Options are what a node needs from its process.
type Options struct {
	Log      *slog.Logger
	LogLevel *slog.LevelVar // the level of Log, for CONFIG SET
	Out      io.Writer      // receives the progress of the start, for a person at a terminal
	Version  string
	Lender   *Lender // from LimitMemory; may be nil
	// AskedClients is maxclients before LimitClients, for the advice on the file limit. It may be 0.
	AskedClients int
	// Source says where the value of a setting came from, as conf.Loaded.Source does.
	Source func(setting string) string
	// Reload returns the settings that the next start would get. It may be nil.
	Reload func() (conf.Config, error)
	// OpenPorts are the numbers of the client ports to which protected mode does not apply while the node is standalone.
	OpenPorts []int
	// restarted says that an earlier node of this process has started with the same settings, which may be out of date.
	restarted bool
	// Embedded says that the process belongs to another program, and goes on after the node has stopped.
	Embedded bool
	// Host replaces the machine's network, disk and clocks. It may be nil.
	Host Host
}

// Node is a running node.
type Node struct {
	clients, forward, admin string // bound addresses; empty: off
	advertise               string // the address that cluster clients are told
	description             gossip.Description
	replicas, configured    int // effective and configured N

	ended chan error // see Ended

	sizes    sizing.Sizes
	shortage shortageWatch

	host     Host
	embedded bool
	requests requestGroup // of an embedded node
	version  string
	out      io.Writer
	log      *slog.Logger
	store    *engine.Store
	lender   *Lender
	core     *cluster.Node
	server   *server.Server
	serving  atomic.Pointer[server.Server] // server, for the admin pages, which accept no password before it is set
	settings *settings
	state    *member.State // nil: the node is alone, and no node can join it
	members  *membership   // nil: the same, or there is no ring yet
	// connected is members once it has links. The admin pages use it, which are served before the node is complete.
	connected   atomic.Pointer[member.Membership]
	upgrade     atomic.Pointer[member.Upgrade] // nil until the node gets its core
	scripts     *script.Engine                 // runs the scripts of all clients
	catalog     *catalog.Catalog
	meter       *usage.Meter
	conflicts   *conflict.Monitor
	api         *adminhttp.API
	backups     *backuprunner.Runner
	restorer    *restorer.Restorer
	console     *console.Console
	events      server.KeyEvents
	peerCerts   *credentials // nil: links have no TLS
	expiry      *expiryWatch
	reload      func() (conf.Config, error)
	publisher   editPublisher
	disks       disks
	eraser      *eraser.Eraser // nil without a tier
	sentinel    sentinelRole
	peerClients *peerclients.Peers
	outbox      outboxRole
	schedule    scheduleRole
	probe       quorumProbe
	watch       sync.WaitGroup
	unwatch     context.CancelFunc
}

// Start connects the store, the node and package server, and waits for a ring if there is none yet. If a later step fails, it
// stops what it has started.
func Start(ctx context.Context, cfg conf.Config, o Options) (_ *Node, err error) {
	if err := repository.OptionsOf(cfg, nil).CheckKeys(); err != nil {
		return nil, err
	}
	host := cmp.Or(o.Host, Host(realHost{}))
	ln, err := listen(ctx, host, cfg)
	if err != nil {
		return nil, err
	}
	// Room for a failure of the store, a SHUTDOWN and a conflict of ids at the same time.
	n := &Node{log: o.Log, out: o.Out, version: o.Version, lender: o.Lender, ended: make(chan error, 3), replicas: 1, configured: cfg.Replicas}
	n.embedded, n.host = o.Embedded, host
	n.reload = o.Reload
	n.expiry = newExpiryWatch(n.log)
	n.expiry.start(ctx)
	defer func() {
		if err != nil {
			ln.Close()
			err = errors.Join(err, n.abortStart(ctx))
		}
	}()
	clientCerts, err := ln.secure(cfg, n.log)
	if err != nil {
		return nil, err
	}
	n.expiry.add("client", clientCerts)
	if err := switchToRestored(cfg, n.log); err != nil {
		return nil, err
	}
	n.sizes = chooseSizes(cfg, o)
	storeOptions := engineOptions(cfg, n.sizes, n.log, n.ended)
	n.lender.configure(&storeOptions)
	host.Store(&storeOptions)
	if n.embedded {
		unguarded := ln
		ln.adminGuard = unguarded.guardWith(n.requests.guard)
	}
	if storeOptions.Tier, err = tierOptions(ctx, cfg, n.sizes.Tier, os.Environ(), n.log); err != nil {
		return nil, err
	}
	if n.store, err = engine.Open(cfg.Dir, storeOptions); err != nil {
		return nil, err
	}
	logSizes(n.log, machineOf(cfg).Cores, n.sizes) // not earlier: a refused directory prints only its error
	logRecovery(n.log, n.store.Recovery())
	n.shortage = shortageWatch{sizes: n.sizes, log: n.log, metrics: n.store.Metrics, moreIndexBytes: storeOptions.MoreIndexBytes}
	n.shortage.start(ctx)
	if err := n.receiveCarried(cfg); err != nil {
		return nil, err
	}
	if n.catalog, err = n.openCatalog(); err != nil {
		return nil, err
	}
	n.settings = newSettings(cfg, settingsOptions{log: n.log, level: o.LogLevel, records: n.catalog, ring: n, source: o.Source, restarted: o.restarted})
	n.settings.clientCerts = clientCerts
	n.startTier(ctx, storeOptions.Tier)
	n.scripts = n.newScripts(cfg)
	n.meter = usage.New(n.store, cfg.Dir, cfg.AdviseWindow)
	if n.state, err = openState(cfg, n); err != nil {
		return nil, err
	}
	id, _, _ := n.store.Identity()
	err = n.settings.trackEdits(uint64(id), n.arrival(), n.store.LoadState, n.saveNow)
	if err != nil {
		return nil, err
	}
	if d := n.state.Document(); d != nil {
		logIgnoredSettings(n.log, cfg, d)
	}
	if n.advertise, err = advertise(ctx, cfg, ln.clients, n.state); err != nil {
		return nil, err
	}
	n.clients, n.forward, n.admin = addr(ln.clients), addr(ln.forward), addr(ln.admin)
	if ln, err = n.joinRing(ctx, cfg, ln); err != nil {
		return nil, err
	}
	if err = n.core.AwaitTime(ctx); err != nil {
		return nil, err
	}
	if err = n.awaitCatalog(ctx, cfg, ln); err != nil {
		return nil, err
	}
	n.publisher.start(ctx, n.settings)
	n.meter.Start(n.core, n.admissionWait)
	n.disks.shareDelays(n.core)
	if err = ln.bindSentinel(ctx, host, cfg); err != nil {
		return nil, err
	}
	n.server, err = newServer(cfg, ln, o.OpenPorts, n)
	if err != nil {
		return nil, err
	}
	if err := n.standby(cfg).Tidy(); err != nil {
		n.log.Warn("the remains of a restore were not deleted", "reason", err)
	}
	n.outbox.start(ctx, cfg, n)
	n.serving.Store(n.server)
	n.probe.start(n.settings, &n.disks, canaryReader(cfg, n))
	n.server.Start()
	n.sentinel.start(cfg, ln, n)
	n.schedule.start(ctx, n)
	return n, nil
}

// Ended receives the reason when the node ends by itself: nil after SHUTDOWN, or a *member.Stop if the node must stop but its store
// is intact. Any other error means that the store has failed; then Stop must not be called.
func (n *Node) Ended() <-chan error { return n.ended }

// admissionWait returns how long the oldest waiting command has waited for admission. It is 0 until the node serves.
func (n *Node) admissionWait() (wait time.Duration) {
	if s := n.serving.Load(); s != nil {
		_, wait = server.ObserverOf(s).Backlog()
	}
	return wait
}

// openAdmin makes the admin API and the console. REQUIRES: n.state no longer changes.
func (n *Node) openAdmin(cfg conf.Config) {
	storage := repository.OptionsOf(cfg, os.Environ())
	n.restorer = n.newRestorer(cfg, storage)
	host, _, _ := net.SplitHostPort(n.advertise) // newServer reports a malformed address
	gate := login.NewGate(login.Options{
		Server: n.serving.Load, Advertised: host, Token: n.newAdminToken(),
		NeedsCertificate: func() bool { return needsCertificate(*n.settings.current()) },
	})
	n.backups = backuprunner.New(backuprunner.Options{
		Log: n.log, Store: n.store, Name: n.description.Name, Advertise: n.advertise, ClusterName: cfg.ClusterName,
		Standalone: n.state == nil, Membership: n.connected.Load, Serving: n.servingCore, Restoring: n.restorer.Downloading, Lineage: n.lineage,
		Keyless: cfg.GossipKey == "",
		Backup:  backup.Taking{Program: n.version, Dir: cfg.Dir},
		BackedUp: func() {
			if n.serving.Load() != nil {
				n.outbox.archive.BackedUp()
			}
		},
		BackupRate: func() int64 { return n.settings.current().TransferRate },
		BackupKeep: func() time.Duration { return n.settings.current().BackupKeep },
		BackupTo:   cfg.BackupTo,
		Storage:    storage,
	})
	n.api = adminhttp.New(adminhttp.Options{
		Log: n.log, Store: n.store, State: n.state, Meter: n.meter, Gate: gate,
		Advertise: n.advertise, Forward: n.forward, Replicas: cfg.Replicas, MemoryLimit: cfg.MemoryLimit,
		Backups: n.backups, Restorer: n.restorer, BackupTo: cfg.BackupTo, EncryptsBackups: len(storage.PublicKeys) > 0,
		Membership:  n.connected.Load,
		Upgrade:     n.upgrade.Load,
		Description: n.description,
		Topology:    func() *topology.Topology { return n.members.Topology() },
		Core:        func() *cluster.Node { return n.core },
		Server:      n.serving.Load,
		Outboxes:    n.outboxes,
		Files:       n.fileReporter(cfg),

		Grown:            func() bool { return n.members.growth.recent(time.Now()) },
		NeedsLocalQuorum: func() bool { return needsLocalQuorum(n.settings.current()) },
	})
	n.console = console.New(console.Options{API: n.api, Server: n.serving.Load, Gate: gate})
}

// servingCore returns nil until the node serves clients.
func (n *Node) servingCore() *cluster.Node {
	if n.serving.Load() == nil {
		return nil
	}
	return n.core
}

// adminRoutes adds /quorumz, the admin API and the console to the routes of the admin port.
func (n *Node) adminRoutes(mux *http.ServeMux) {
	mux.Handle("GET /quorumz", &n.probe)
	n.api.Register(mux)
	n.console.Register(mux)
}

func engineOptions(cfg conf.Config, sizes sizing.Sizes, log *slog.Logger, ended chan<- error) engine.Options {
	policy := engine.EverySec
	switch cfg.Durability {
	case conf.DurabilityAlways:
		policy = engine.Always
	case conf.DurabilityNo:
		policy = engine.No
	}
	return engine.Options{
		Durability:      policy,
		RowCacheBytes:   cfg.CacheRows,
		BlockCacheBytes: cfg.CacheBlocks,
		MemTableBytes:   sizes.MemtableBytes,
		RowCacheShards:  sizes.RowCacheShards,
		BufferParts:     sizes.BufferParts,
		Compactions:     sizes.Compactions,
		CacheBytes:      cacheBytes(cfg),
		DiskReserve:     sizes.DiskReserve,
		MaxOpenFiles:    sizes.OpenTables,
		AcceptDataLoss:  cfg.AcceptDataLoss,
		MayUpgrade:      func(old upgrade.Older) error { return cfg.CheckUpgrade(old.Held) },
		Secret:          InitialSecret(cfg),
		OnFatal:         func(err error) { ended <- err },
		Log:             func(msg string) { log.Info("store", "message", msg) },
		OnWritable: func(reason error) {
			if reason != nil {
				log.Warn("writes are refused", "reason", reason)
			} else {
				log.Info("writes are taken again")
			}
		},
	}
}

// cacheBytes returns the size of the data if every key may be evicted, and otherwise 0.
func cacheBytes(cfg conf.Config) int64 {
	if p := evict.ParsePolicy(string(cfg.MaxMemoryPolicy)); p == evict.None || p.Volatile() {
		return 0
	}
	return cfg.MaxMemory
}

func startCluster(cfg conf.Config, n *Node) (*cluster.Node, error) {
	id, inc, secret := n.store.Identity()
	clock, err := n.store.LoadState(clockState)
	if err != nil {
		n.log.Warn("the clock may be ahead for a while", "reason", err)
	}
	n.conflicts = conflict.NewMonitor(nil, n.log)
	rules := n.followKeyspaces()
	n.disks.start(n)
	o := cluster.Options{
		Store: n.store, Engine: engine.NewAdapter(n.store), Deferrer: engine.Deferrer{Store: n.store},
		Logger: n.log, Conflicts: n.conflicts, Disks: &n.disks, AcceptDataLoss: cfg.AcceptDataLoss,
		ID: id, Inc: inc, Secret: secret, Databases: cfg.Databases,
		Ceiling: n.store.Ceiling(), RaiseCeiling: n.store.RaiseCeiling,
		Clock: clock, KeepClock: func(b []byte) error { return n.store.SaveState(clockState, b) },
		SlotsPerPartition: cfg.PartitionSlots,
		HasRoom:           hasRoomWithin(cfg.MemoryLimit, n.lender),
		LargeStringBytes:  int(n.sizes.LargeStringBytes),
		Sizes:             clusterSizes(n.sizes),
		MaxDrift:          cfg.ClockMaxDrift,
		Timeout:           cfg.OperationTimeout,
		RepairInterval:    n.settings.current().RepairInterval,
		Rules:             rules.forCore(),
		CacheGrace:        cfg.CacheGrace,
		ScrubInterval:     cfg.ScrubInterval,
		ScrubRate:         cfg.ScrubRate,
		Questions:         n.questions(cfg),
	}
	n.host.Core(&o)
	if err := n.outbox.prepare(cfg, n, &o); err != nil {
		return nil, err
	}
	if t := engine.TierOf(n.store); t != nil {
		o.Tier = t
	} else {
		o.CacheSpace = engine.NewCacheSpace(n.store)
	}
	upgrade, err := upgradeOf(cfg, n)
	if err != nil {
		return nil, err
	}
	n.upgrade.Store(upgrade)
	var core atomic.Pointer[cluster.Node]
	if n.members != nil {
		o.Member = n.memberOptions(cfg, o.Outbox, core.Load)
	}
	made, err := cluster.NewNode(o)
	if err != nil {
		return nil, err
	}
	if err := keepLayout(cfg, n.store, made); err != nil {
		made.Close()
		return nil, err
	}
	core.Store(made)
	n.settings.watch(func(cfg *conf.Config) {
		made.Mover().SetRate(cfg.TransferRate)
		made.Repairer().SetPace(cfg.RepairInterval, cfg.TransferRate)
	})
	return made, nil
}

// memberOptions returns the parts of a core that can have peers. core returns nil until the core is made.
func (n *Node) memberOptions(cfg conf.Config, box *outbox.Outbox, core func() *cluster.Node) *cluster.Member {
	parse := server.ForwardedParser(server.ForwardedOptions{
		LiveMaxString: func() int64 { return n.settings.current().MaxBulk },
		Layout:        server.LayoutOf(cfg.OneSlotDatabases()), StoreError: n.storeError, Scripts: n.scripts,
		OnPanic: func(cause any, stack []byte) {
			n.log.Error("a command of another node's client panicked", "cause", cause, "stack", string(stack))
		},
		Events:    &n.events,
		FeedDB:    box.FeedDB,
		Databases: cfg.Databases,
		Full:      func() bool { c := core(); return c != nil && c.Evictor().Full() },
		Encodings: func() command.Encodings { return encodingsOf(n.settings.current()) },
		IdleTimes: func(key []byte, now object.HLC) (int64, bool) {
			if c := core(); c != nil {
				return c.Evictor().IdleTime(key, now)
			}
			return 0, false
		},
	})
	handlers := server.ScriptHandlers(n.scripts)
	handlers[ask.Backup] = n.backups.Answer
	handlers[ask.Restore] = n.restorer.Answer
	handlers[ask.Tier] = n.api.AnswerTier
	handlers[ask.Stats], handlers[ask.Activity] = n.api.AnswerStats, n.api.AnswerActivity
	handlers[ask.SyncLog] = logSyncer(n.store, cfg).Answer
	handlers[ask.DelayDeletes] = n.disks.answerDelay
	return &cluster.Member{
		Ring: n.state.Ring(), Keeper: n.members.Keeper(), Links: n.members, CopiedBytes: peer.CopiedBytes, Peers: n.members,
		Parse: func(slot object.Slot, body []byte) (request.ForwardedOp, error) {
			if n.serving.Load() == nil { // the links come first, but only the server publishes messages and events
				return nil, dynamo.ErrStarting
			}
			return parse(slot, body)
		},
		Batch: server.Batch, Errors: server.StoreErrors(n.storeError), Checkpoints: n.members.Guard(),
		SyncTransactions: func() bool { return n.settings.current().SyncTransactions },
		HintWindow:       cfg.HintsWindow, HintBytes: func() int64 { return n.diskLimits().Hints }, TransferRate: n.settings.current().TransferRate,
		Catalog: n.catalog, Usage: n.meter.Usage, Handlers: handlers,
	}
}

// logRecovery logs what an unclean stop has left behind.
func logRecovery(log *slog.Logger, r damage.Recovery) {
	switch {
	case r.TruncatedLog, r.DamagedLog:
		log.Error("writes are lost and accept-data-loss was given", "file", r.LogFile, "offset", r.LogOffset, "dropped_bytes", r.Dropped,
			"recovered", r.Recovered, "expected", r.Expected)
	case r.LostRows:
		log.Error("damaged rows that no other node has sent yet are dropped, because accept-data-loss is set")
	case r.TornTail:
		log.Warn("the end of the log was incomplete, as after a power cut", "file", r.LogFile, "offset", r.LogOffset, "dropped_bytes", r.Dropped)
	}
	if r.IdentityDamaged {
		log.Warn("one of two copies of the identity was unreadable and is rewritten")
	}
}

func addr(ln net.Listener) string {
	if ln == nil {
		return ""
	}
	return ln.Addr().String()
}

// Info describes a running node.
type Info struct {
	Clients, Forward, Admin string         // bound addresses; empty if the port is off
	Sentinel, Master        string         // the announced Sentinel port and the master's name; empty if the port is off
	AdminTLS                bool           // the admin port speaks TLS, and so do the client ports
	Advertise               string         // the address that cluster clients get
	Replicas, Configured    int            // the effective and the configured number of replicas
	Ring                    *ring.Document // nil if the node cannot be joined
	Settings                conf.Config    // the values in force
	// NeedsPassword and DefaultUserOff describe the default user that is in force, which may differ from that of Settings.
	NeedsPassword, DefaultUserOff bool
}

// Info returns the addresses and the ring of the node.
func (n *Node) Info() Info {
	i := Info{Clients: n.clients, Forward: n.forward, Admin: n.admin, Advertise: n.advertise, Replicas: n.replicas, Configured: n.configured}
	i.Sentinel, i.Master = n.sentinel.address, n.sentinel.name
	i.Settings = *n.settings.current()
	user := n.settings.logins.defaultUser(n.catalog.Snapshot())
	i.NeedsPassword = !user.NoPass
	i.DefaultUserOff = user.Off
	i.AdminTLS = n.settings.clientCerts != nil
	if n.members != nil {
		i.Ring = n.members.View().Document
	}
	return i
}

// questions returns cluster.Options.Questions.
func (n *Node) questions(cfg conf.Config) func(*ask.Exchange) {
	attachSentinel := n.sentinel.prepare(cfg, n)
	return func(e *ask.Exchange) {
		attachSentinel(e)
		n.peerClients = peerclients.New(e, n.serving.Load, n.log)
	}
}
