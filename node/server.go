package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
)

// advertise returns the address that cluster clients are told. The other ports announce its host too, unless they have their own.
func advertise(ctx context.Context, cfg conf.Config, ln net.Listener, state *member.State) (string, error) {
	bound, err := netip.ParseAddrPort(ln.Addr().String())
	if err != nil {
		return "", fmt.Errorf("address of --listen: %w", err)
	}
	local, err := conf.LocalAddrs()
	if err != nil {
		return "", err
	}
	if cfg.Advertise == "" && bound.Addr().IsUnspecified() {
		if ip, ok := state.OwnAddress(ctx, local); ok {
			local = []netip.Addr{ip}
		}
	}
	return cfg.AdvertiseAddr(bound, local)
}

// forwardAdvertise returns the forwarding port as the other nodes are told it; empty if it is off.
func forwardAdvertise(advertised string, ln net.Listener) string {
	if ln == nil {
		return ""
	}
	host, port, err := net.SplitHostPort(ln.Addr().String())
	if err != nil {
		return ""
	}
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		if host, _, err = net.SplitHostPort(advertised); err != nil {
			return ""
		}
	}
	return net.JoinHostPort(host, port)
}

// replicaAdvertise returns the cluster replica port as clients are told it; empty if it is off.
func replicaAdvertise(cfg conf.Config, ln listeners, n *Node) string {
	if ln.replica == nil {
		return ""
	}
	return announced{bound: n.clients, as: n.advertise}.sibling(addr(ln.replica), cfg.ClusterReplicaAdvertise)
}

// replicaAt returns the replica port at an announced address; nil if the address is empty.
func replicaAt(address string) *topology.Replica {
	host, port, err := splitHostPort(address)
	if err != nil {
		return nil
	}
	return &topology.Replica{Host: host, Port: port}
}

func newServer(cfg conf.Config, ln listeners, openPorts []int, n *Node) (*server.Server, error) {
	host, port, err := splitHostPort(n.advertise)
	if err != nil {
		return nil, fmt.Errorf("setting advertise: %w", err)
	}
	users, err := usersOf(cfg)
	if err != nil {
		return nil, err
	}
	id, _ := n.core.Identity()
	_, bound, err := splitHostPort(n.clients)
	if err != nil {
		return nil, fmt.Errorf("address of --listen: %w", err)
	}
	self := topology.Member{Node: id, Host: host, Port: port, PeerPort: peerPort(cfg, bound), Replica: replicaAt(replicaAdvertise(cfg, ln, n))}
	o := server.Options{
		Node: n.core, Keys: n.core.Keyspace(), Logger: n.log,
		Cluster: ln.clients, Forward: ln.forward, Socket: ln.socket, Ports: ln.ports, Admin: ln.admin, AdminRoutes: n.adminRoutes,
		ClusterReplica: ln.replica, NoClusterCommands: ln.noClusterCommands, OpenPorts: openPorts,
		Collectors: n.collectors(cfg.MemoryLimit), NoProfiles: n.embedded,
		Topology: topology.NewRingOfOne(founding.FirstEpoch, self),
		TLS:      ln.clientTLS, AdminGuard: ln.guardWith(n.api.GuardProfiles), ShowsUsers: n.api.ShowsUsers,
		HasRoom:          hasRoomWithin(cfg.MemoryLimit, n.lender),
		OperationTimeout: cfg.OperationTimeout,
		WaitingBytes:     cfg.MemoryLimit / 8, // 0 if there is no limit; then the server's default applies
		Pushers:          n.sizes.Pushers,
		Users:            users, RequirePass: cfg.RequirePass, RecoverAccess: cfg.RecoverAccess, Catalog: n.catalog,
		SharedUsers: n.settings.logins.configured,
		Version:     n.version, ConfigFile: cfg.File, SpoolDir: engine.DirOf(n.store).Anchor(),
		Retired:  map[string]string{conf.Retired: new(conf.RetiredError).Error()},
		Settings: serverSettings(cfg), Config: n.settings,
		EngineInfo: func() []server.Figure {
			return slices.Concat(infoLines("", n.countFigures()), startFigures(n.store), infoLines("store_", storeFigures(n.store.Metrics())),
				infoLines("tier_", tierFigures(n.store)), n.outboxInfo())
		},
		OnShutdown: func() { n.ended <- nil }, Events: &n.events,
		Layout: server.LayoutOf(cfg.OneSlotDatabases()), Scripts: n.scripts,
		StoreError: n.storeError, Writable: n.store.Writable, AnyDiskFull: n.disks.anyFull, DelaysDeletes: n.disks.delaysDeletes,
		Log: logSyncer(n.store, cfg),
	}
	o.OutsideMemory = func() int64 { return outsideBytes(n.store.Metrics()) }
	if n.members != nil {
		o.Topology, o.Links, o.RoundTrip = n.members, n.members.clientLinks, n.members.roundTrip
		o.ReplicationInfo, o.AskPeers = n.members.replicationInfo, n.peerClients.Ask
	}
	n.sentinel.connect(cfg, ln, n, &o)
	if cfg.RecoverAccess {
		n.log.Warn("recover-access is set: the default user of this node ignores the ring, and may do everything. Restart without it soon")
	}
	srv, err := server.New(o)
	if err != nil {
		return nil, err
	}
	n.settings.watch(func(cfg *conf.Config) {
		levels, badLevels := defaultLevels(*cfg)
		rules, badRules := keyspacesOf(*cfg)
		if err := errors.Join(badLevels, badRules); err != nil { // package conf accepts only levels that parse
			n.log.Error("the consistency levels are not applied", "reason", err)
			return
		}
		srv.SetLevels(levels, rules)
	})
	return srv, nil
}

func logSyncer(store *engine.Store, cfg conf.Config) *server.LogSyncer {
	id, _, _ := store.Identity()
	if cfg.Durability == conf.DurabilityAlways {
		return server.NewLogSyncer(id, nil)
	}
	return server.NewLogSyncer(id, store.Sync)
}

func defaultLevels(cfg conf.Config) (l consistency.Levels, err error) {
	if l.Read, err = quorum.Parse([]byte(cfg.ReadLevel)); err != nil {
		return l, fmt.Errorf("setting consistency.read: %w", err)
	}
	if l.Write, err = quorum.Parse([]byte(cfg.WriteLevel)); err != nil {
		return l, fmt.Errorf("setting consistency.write: %w", err)
	}
	return l, nil
}

// peerPort returns the port that CLUSTER NODES shows for links between nodes. It is 0 if the node listens on any free port and
// the derived port would be too high.
func peerPort(cfg conf.Config, bound int) int {
	_, text, err := net.SplitHostPort(cfg.Peer)
	if err != nil {
		return 0
	}
	if port, err := strconv.Atoi(text); err == nil && port != 0 {
		return port
	}
	if port := bound + 10000; port <= 65535 {
		return port
	}
	return 0
}

// newScripts returns the engine that runs the scripts of all clients.
func (n *Node) newScripts(cfg conf.Config) *script.Engine {
	e := script.NewEngine(script.Options{Layout: server.LayoutOf(cfg.OneSlotDatabases()), Catalog: n.catalog, Log: func(level int, text string) {
		levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
		n.log.Log(context.Background(), levels[level], "a script says", "text", text)
	}})
	old := upgrade.Catalog{LoadState: n.store.LoadState, ImportLibraries: e.Libraries().ImportSet}
	if err := old.Upgrade(); err != nil {
		n.log.Error("the function libraries of the previous version cannot be imported", "reason", err)
	}
	return e
}

// maxNamed limits how many nodes an error names.
const maxNamed = 5

// storeError converts an error of the store into an error for clients.
func (n *Node) storeError(err error) (resp.Error, bool) {
	self := func(id object.NodeID) bool { return id == n.members.Self() }
	switch {
	case errors.Is(err, request.ErrDiskFull):
		return n.naming(resp.ErrDiskFull, n.disks.Full), true
	case errors.Is(err, engine.ErrWriteTooLarge):
		return n.naming(resp.ErrWriteTooLarge, self), true
	case errors.Is(err, engine.ErrDiskFull) && n.disks.RefusesDeletes():
		return n.naming(resp.ErrReserveUsed, self), true
	case errors.Is(err, engine.ErrDiskFull):
		return n.naming(resp.ErrDiskFull, self), true
	case errors.Is(err, engine.ErrNoFiles):
		return n.naming(resp.ErrNoFiles, self), true
	case errors.Is(err, engine.ErrBacklog):
		return n.naming(resp.ErrTierBacklog, self), true
	case errors.Is(err, engine.ErrQuarantined):
		return resp.ErrUnreadable, true
	case errors.Is(err, engine.ErrFatal), errors.Is(err, engine.ErrClosed):
		return resp.ErrStoreFailed, true // other nodes recognise the exact text
	}
	return "", false
}

// naming adds the affected members to an error in a cluster, where the client may be connected to another node.
func (n *Node) naming(text resp.Error, affected func(object.NodeID) bool) resp.Error {
	if n.members == nil {
		return text
	}
	var names []string
	view := n.members.Gossip().View()
	for m := range view.All() {
		if len(names) < maxNamed && affected(m.ID) {
			names = append(names, cmp.Or(m.Name, m.Client))
		}
	}
	if view.Len() == 1 || len(names) == 0 {
		return text
	}
	return text + resp.Error(" Affected nodes: "+strings.Join(names, ", "))
}
