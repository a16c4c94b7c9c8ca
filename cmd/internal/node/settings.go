package node

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
)

// settings is the table behind CONFIG GET, SET and REWRITE.
type settings struct {
	level       *slog.LevelVar
	clientCerts *credentials // for client connections; nil: TLS is off

	mu      sync.Mutex
	cfg     conf.Config
	changed []string            // settings that CONFIG SET has changed
	items   []server.ConfigItem // of cfg, kept because each INFO asks for them; nil: not made yet
}

func newSettings(cfg conf.Config, level *slog.LevelVar) *settings {
	return &settings{cfg: cfg, level: level}
}

var _ server.ConfigTable = (*settings)(nil)

// Items implements server.ConfigTable. A setting that has another name in Redis is listed under both names.
func (s *settings) Items() []server.ConfigItem {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.items == nil {
		s.items = configItems(s.cfg)
	}
	return slices.Clone(s.items)
}

func configItems(cfg conf.Config) (items []server.ConfigItem) {
	for _, row := range conf.Settings() {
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

// Set implements server.ConfigTable.
func (s *settings) Set(changes []server.ConfigItem) (server.Settings, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next, names, secure := s.cfg, s.changed, false
	for _, c := range changes {
		row, ok := conf.Lookup(c.Name)
		switch {
		case !ok:
			return server.Settings{}, &server.ConfigError{Name: c.Name, Unknown: true, Reason: "there is no such setting"}
		case !row.Runtime && row.Redis != "" && row.RedisText(s.cfg) == c.Value:
			continue // the value is the same
		case !row.Runtime:
			return server.Settings{}, &server.ConfigError{Name: c.Name, Immutable: true, Reason: "it can only be set at start"}
		}
		if err := row.Set(&next, c.Value); err != nil {
			return server.Settings{}, configError(c.Name, err)
		}
		secure = secure || strings.HasPrefix(row.Name, "tls.")
		if !slices.Contains(names, row.Name) {
			names = append(slices.Clip(names), row.Name)
		}
	}
	if err := next.Validate(); err != nil {
		return server.Settings{}, configError(changes[0].Name, err)
	}
	if most := mostClients(); next.MaxClients > most && next.MaxClients != s.cfg.MaxClients {
		return server.Settings{}, &server.ConfigError{Name: "maxclients",
			Reason: fmt.Sprintf("the limit on open files is too low for that many clients: raise it (ulimit -n) and restart the node, or try with %d", most)}
	}
	if secure {
		if err := s.setTLS(next); err != nil {
			return server.Settings{}, &server.ConfigError{Name: changes[0].Name, Reason: err.Error()}
		}
	}
	s.cfg, s.changed, s.items = next, names, nil
	s.level.Set(next.LogLevel)
	return serverSettings(next), nil
}

// setTLS switches client connections to the certificates of next. As in Redis, certificate and key change with one CONFIG SET.
func (s *settings) setTLS(next conf.Config) error {
	if (s.clientCerts == nil) != (next.TLSCert == "") {
		return errors.New("TLS is turned on and off at start only")
	}
	if s.clientCerts == nil {
		return nil
	}
	return s.clientCerts.use(clientFiles(next))
}

// configError says in one line which value was expected. name is the setting to report if err does not name one.
func configError(name string, err error) error {
	var e *conf.Error
	if !errors.As(err, &e) {
		return &server.ConfigError{Name: name, Reason: err.Error()}
	}
	if row, ok := conf.Lookup(name); !ok || row.Name != e.Setting {
		name = e.Setting
	}
	return &server.ConfigError{Name: name, Reason: "expected " + e.Expected}
}

// Rewrite implements server.ConfigTable.
func (s *settings) Rewrite() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return conf.Rewrite(s.cfg, s.changed)
}

// serverSettings returns the settings of package server.
func serverSettings(c conf.Config) server.Settings {
	return server.Settings{
		RequirePass:       c.RequirePass,
		CloseOnTimeout:    c.CloseOnTimeout,
		PlainTransactions: c.PlainTransactions,
		MultiBySlot:       c.MultiBySlot,
		Transactions:      server.TransactionLimits{Keys: c.TransactionKeys, Bytes: int(c.TransactionBytes), Time: cluster.Time(c.TransactionTime)},
		ProtectedMode:     c.ProtectedMode,
		MaxClients:        c.MaxClients,
		TrackingMaxKeys:   c.TrackingMaxKeys,
		IdleTimeout:       c.IdleTimeout,
		TCPKeepAlive:      c.TCPKeepAlive,
		MaxBulk:           c.MaxBulk,
		QueryBufferLimit:  c.QueryBufferLimit,
		OutputBufferLimit: c.OutputBuffer.Replies,
		PubSubLimits:      server.PushLimits(c.OutputBuffer.Messages),
		WriteTimeout:      c.WriteTimeout,
		CommandTimeout:    c.CommandTimeout,
		KeyEvents:         c.KeyEvents,
		SlowlogSlowerThan: c.SlowlogSlowerThan,
		SlowlogMaxLen:     c.SlowlogMaxLen,
		ACLLogMaxLen:      c.ACLLogMaxLen,
		UserDefaults:      userDefaults(c),
		LatencyThreshold:  c.LatencyMonitorThreshold,
		Encodings:         encodingsOf(&c),
		Memory:            evict.Limit{Bytes: c.MaxMemory, Policy: string(c.MaxMemoryPolicy), Samples: c.MaxMemorySamples},
		Scripts:           script.Limits{Time: c.ScriptTime, Memory: c.ScriptMemory, Wait: c.OperationTimeout},
	}
}

// password returns the present password for clients.
func (n *Node) password() string {
	if n.settings == nil {
		return ""
	}
	n.settings.mu.Lock()
	defer n.settings.mu.Unlock()
	return n.settings.cfg.RequirePass
}

func encodingsOf(e *conf.Config) command.Encodings {
	return command.Encodings{
		Hash:          command.PackLimit{Entries: e.HashEntries, Bytes: e.HashValue},
		SortedSet:     command.PackLimit{Entries: e.ZSetEntries, Bytes: e.ZSetValue},
		IntSetEntries: e.IntSetEntries,
	}
}

// encodings returns the present limits, for the commands that other nodes forward.
func (n *Node) encodings(atStart *conf.Config) command.Encodings {
	s := n.live.Load()
	if s == nil {
		return encodingsOf(atStart)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return encodingsOf(&s.cfg)
}
