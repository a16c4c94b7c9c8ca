package node

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
)

// settings is the table behind CONFIG. The values in force are the node's own, overridden by the ring's records in the catalog.
type settings struct {
	settingsOptions
	clientCerts *credentials // for client connections; nil: TLS is off
	edits       *configEdits // nil: edits of the configuration are not tracked
	logins      logins

	inForce atomic.Pointer[conf.Config] // replaced as a whole, never changed

	changing  sync.Mutex      // held during a CONFIG SET of the node's own values, and during CONFIG REWRITE
	rewrites  stdx.DetachGate // a rewrite that hangs must not undo a later rewrite
	rewritten []string        // what CONFIG REWRITE has written last. It writes these settings again after CONFIG UNSET

	mu       sync.Mutex // the catalog takes it, so it is never held during a change of the catalog
	ownCfg   conf.Config
	changed  []string            // own values that CONFIG SET has changed
	seen     *catalog.Snapshot   // the records that are in force
	fromRing []string            // the settings that have the ring's value
	password string              // the requirepass that a client has set at this node. The ring keeps only its hash
	items    []server.ConfigItem // kept because each INFO asks for them; nil: not made yet
	watchers []func(*conf.Config)

	warnedOfRetired bool // the log has the warning about a stored conf.Retired
}

type settingsOptions struct {
	log     *slog.Logger
	level   *slog.LevelVar
	records *catalog.Catalog
	ring    ringView
	source  func(name string) string // as conf.Loaded.Source
	// restarted is Options.restarted. The configuration then has no edit.
	restarted bool
}

// ringView says whether the cluster is ready for a change.
type ringView interface {
	// reachesAll reports whether all members are reachable.
	reachesAll() bool
	// memberIDs returns the ids of all members, or only that of a standalone node.
	memberIDs() []uint64
	// checkFeed returns why the change feed cannot begin in a database. It may wait for other nodes.
	checkFeed(db uint8) error
}

func newSettings(cfg conf.Config, o settingsOptions) *settings {
	s := &settings{settingsOptions: o, ownCfg: cfg, logins: logins{log: o.log}}
	o.records.Watch(func(seen *catalog.Snapshot) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seen = seen
		s.applyLocked()
	})
	return s
}

var _ server.ConfigTable = (*settings)(nil)

// current returns the values in force. It never waits.
func (s *settings) current() *conf.Config { return s.inForce.Load() }

// own returns the values that the node would have without the ring's.
func (s *settings) own() conf.Config {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ownCfg
}

func (s *settings) replaceOwn(next conf.Config, changes []assignment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ownCfg = next
	for _, c := range changes {
		if !slices.Contains(s.changed, c.row.Name) {
			s.changed = append(s.changed, c.row.Name)
		}
	}
	s.applyLocked()
}

// applyLocked puts the ring's values over the node's own, and notifies the watchers of a change.
func (s *settings) applyLocked() {
	next, before := s.ownCfg, s.current()
	s.fromRing, s.items = nil, nil
	for name, value := range s.seen.All(catalog.Settings) {
		row, known := conf.Lookup(name)
		switch {
		case name == conf.Retired:
			s.warnOfRetiredLocked(value)
		case next.KeepsLocal(name):
		case !known || !row.Ring || row.Set(&next, value) != nil:
			s.log.Warn("a ring-wide setting is ignored, because this version cannot read it", "setting", name)
		default:
			s.fromRing = append(s.fromRing, name)
			if own := row.Get(s.ownCfg); value != own && (before == nil || value != row.Get(*before)) {
				s.log.Info("the ring overrides a setting of this node", "setting", name, "ring", value, "own", own, "source", s.source(name))
			}
		}
	}
	if before != nil && next == *before {
		return
	}
	s.inForce.Store(&next)
	s.level.Set(next.LogLevel)
	for _, apply := range s.watchers {
		apply(&next)
	}
}

// warnOfRetiredLocked logs once that the catalog has the setting conf.Retired. The node starts anyway, because only a running cluster can
// delete the record.
func (s *settings) warnOfRetiredLocked(value string) {
	if s.warnedOfRetired {
		return
	}
	s.warnedOfRetired = true
	s.log.Warn("the setting plain-transactions is gone, and its stored value is ignored. Remove it with CONFIG UNSET plain-transactions",
		"value", value, "advice", conf.RetiredAdvice)
}

// watch calls apply with the values in force, now and after each change. Calls do not overlap. apply must not wait.
func (s *settings) watch(apply func(*conf.Config)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watchers = append(s.watchers, apply)
	apply(s.current())
}

// Watch implements server.ConfigTable.
func (s *settings) Watch(apply func(server.Settings)) {
	s.watch(func(cfg *conf.Config) { apply(serverSettings(*cfg)) })
}

// restrictsAccess reports whether the node has a password or users.
func (s *settings) restrictsAccess() bool {
	seen := s.records.Snapshot()
	users := s.logins.configured(seen).Users
	return len(users) > 1 || !users[acl.DefaultUser].Open() || seen.Latest(catalog.Users) != 0
}

// Sources implements server.ConfigTable.
func (s *settings) Sources() (all []server.ConfigItem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, row := range conf.Settings() {
		source := s.source(row.Name)
		if _, ofUsers := s.seen.Get(catalog.Users, row.Name); ofUsers || slices.Contains(s.fromRing, row.Name) {
			source = "ring"
		} else if slices.Contains(s.changed, row.Name) {
			source = "node"
		}
		all = append(all, server.ConfigItem{Name: row.Name, Value: source})
		if row.Redis != "" && row.Redis != row.Name {
			all = append(all, server.ConfigItem{Name: row.Redis, Value: source})
		}
	}
	for name := range s.seen.All(catalog.Users) {
		if name != acl.PasswordRecord {
			all = append(all, server.ConfigItem{Name: name, Value: "ring"})
		}
	}
	return all
}

// Items implements server.ConfigTable. A setting that has another name in Redis is listed under both names.
func (s *settings) Items() []server.ConfigItem {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.items == nil {
		cfg := *s.current()
		cfg.RequirePass = s.logins.defaultUser(s.seen).ShownPassword(s.password, cfg.RequirePass)
		s.items = configItems(cfg)
	}
	return slices.Clone(s.items)
}

func configItems(cfg conf.Config) (items []server.ConfigItem) {
	for _, row := range conf.Settings() {
		if row.Private {
			continue
		}
		value := row.RedisText(cfg)
		own := value
		if row.Kind == conf.KindEnum { // its values differ from those of Redis
			own = row.Get(cfg)
		}
		items = append(items, server.ConfigItem{Name: row.Name, Value: own})
		if row.Redis != "" && row.Redis != row.Name {
			items = append(items, server.ConfigItem{Name: row.Redis, Value: value})
		}
	}
	return items
}

// rememberPassword lets CONFIG GET at this node return the password that a client has set here.
func (s *settings) rememberPassword(password string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.password, s.items = password, nil
}

// serverSettings returns the settings of package server.
func serverSettings(c conf.Config) server.Settings {
	total, ceiling := c.ClientMemoryLimits()
	return server.Settings{
		CloseOnTimeout:    c.CloseOnTimeout,
		MultiBySlot:       c.MultiBySlot,
		PipelineOrder:     string(c.PipelineOrder),
		Transactions:      span.Limits{Keys: c.TransactionKeys, Bytes: int(c.TransactionBytes), Time: timing.Time(c.TransactionTime)},
		ProtectedMode:     c.ProtectedMode,
		MaxClients:        c.MaxClients,
		TrackingMaxKeys:   c.TrackingMaxKeys,
		IdleTimeout:       c.IdleTimeout,
		TCPKeepAlive:      c.TCPKeepAlive,
		MaxBulk:           c.MaxBulk,
		QueryBufferLimit:  c.QueryBufferLimit,
		OutputBufferLimit: c.OutputBuffer.Replies,
		PubSubLimits:      server.PushLimits(c.OutputBuffer.Messages),
		ClientMemory:      server.ClientMemoryLimits{Total: total, Ceiling: ceiling},
		WriteTimeout:      c.WriteTimeout,
		CommandTimeout:    c.CommandTimeout,
		KeyEvents:         c.KeyEvents,
		SlowlogSlowerThan: c.SlowlogSlowerThan,
		SlowlogMaxLen:     c.SlowlogMaxLen,
		ACLLogMaxLen:      c.ACLLogMaxLen,
		UserDefaults:      userDefaults(c),
		LatencyThreshold:  c.LatencyMonitorThreshold,
		LatencyTracking:   &server.LatencyTracking{Enabled: c.LatencyTracking, Percentiles: c.LatencyPercentiles.Values()},
		Encodings:         encodingsOf(&c),
		Memory:            evict.Limit{Bytes: c.MaxMemory, Policy: string(c.MaxMemoryPolicy), Samples: c.MaxMemorySamples},
		Scripts:           script.Limits{Time: c.ScriptTime, Memory: c.ScriptMemory},
	}
}

func encodingsOf(e *conf.Config) command.Encodings {
	return command.Encodings{
		Hash:          command.PackLimit{Entries: e.HashEntries, Bytes: e.HashValue},
		SortedSet:     command.PackLimit{Entries: e.ZSetEntries, Bytes: e.ZSetValue},
		IntSetEntries: e.IntSetEntries,
	}
}

// logCache logs what as-cache has chosen, and which of its defaults the configuration or a command overrides.
func (s *settings) logCache() {
	cfg := *s.current()
	if cfg.AsCache == 0 {
		return
	}
	attrs := []any{"as-cache", conf.FormatSize(cfg.AsCache)}
	for _, source := range s.Sources() {
		if !slices.Contains(conf.CacheSettings(), source.Name) {
			continue
		}
		row, _ := conf.Lookup(source.Name)
		attrs = append(attrs, row.Name, row.Get(cfg))
		if conf.IsGiven(source.Value) {
			attrs = append(attrs, row.Name+".source", source.Value)
		}
	}
	s.log.Info("this node is a cache", attrs...)
	if cfg.MaxMemory != cfg.AsCache {
		s.log.Warn("maxmemory overrides the size in as-cache", "as-cache", conf.FormatSize(cfg.AsCache), "maxmemory", conf.FormatSize(cfg.MaxMemory))
	}
}

// logIgnoredSettings logs which settings are ignored because they only apply to the first start of a node. Deployments go on passing them,
// and change them for later nodes. Default values are not logged.
func logIgnoredSettings(log *slog.Logger, cfg conf.Config, d *founding.Document) {
	unset, given := conf.Default(), newCharter(cfg)
	tell := func(setting string, there any, change string) {
		log.Info("a setting is ignored: it applies only to the first start, and this node already has a ring", "setting", setting, "ring", there, "change", change)
	}
	if cfg.Founders != "" && !slices.Equal(given.Founders, slices.Sorted(slices.Values(d.Founders))) {
		tell("founders", strings.Join(d.Founders, ","), "new nodes start with --join; this node uses the list only to find the members")
	}
	if cfg.Join != "" && d.Epoch == founding.FirstEpoch && len(d.Founders) == 0 {
		log.Warn("this standalone node ignores join, and keeps its data. To grow it into a cluster, start the new nodes, which join it. Only a node with an empty data directory can join another cluster", "join", cfg.Join)
	}
	const byPlan = "rondo admin ring plan --replicas"
	switch {
	case cfg.ReplicasByDC != "" && !maps.Equal(given.ByDC, d.PerDC):
		tell("replicas-by-dc", d.PerDC, byPlan)
	case cfg.ReplicasByDC == "" && cfg.Replicas != unset.Replicas && cfg.Replicas != d.Replicas:
		tell("replicas", d.Replicas, byPlan)
	}
	if cfg.PlacementPeers != unset.PlacementPeers && cfg.PlacementPeers != d.Peers {
		tell("placement.peers", founding.PlacementOf(d.Peers).String(), "rondo admin ring plan --peers")
	}
	if cfg.PartitionSlots != unset.PartitionSlots && cfg.PartitionSlots != d.Slots {
		tell("partition.slots", d.Slots, "never")
	}
}
