package server

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/monitor"
)

// configGet returns every setting that matches at least one of the patterns.
func configGet(s *session, _ *resp.Command, args [][]byte) resp.Value {
	items, patterns := slices.Clone(s.configItems()), args[2:]
	// Monitors record CONFIG GET *, and know only which of Redis's settings to leave out.
	const secret = "gossip-key"
	named := slices.ContainsFunc(patterns, func(p []byte) bool { return resp.EqualFold(p, secret) })
	for i, it := range items {
		if it.Name == secret && it.Value != "" && !named {
			items[i].Value = monitor.Redacted
		}
	}
	return matchingItems(items, patterns)
}

// configSource is CONFIG SOURCE. It is like CONFIG GET, but returns where each value comes from.
func configSource(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if s.srv.opt.Config == nil {
		return resp.Map()
	}
	return matchingItems(s.srv.opt.Config.Sources(), args[2:])
}

func matchingItems(items []ConfigItem, patterns [][]byte) resp.Value {
	var kvs resp.Fields
	for _, it := range items {
		for _, p := range patterns {
			if resp.Match(p, []byte(it.Name), true) {
				kvs.Text(it.Name, it.Value)
				break
			}
		}
	}
	return resp.Map(kvs...)
}

// configItems returns the settings of the table, then the settings of Redis that Rondo lacks, with the values that describe
// Rondo.
func (s *session) configItems() []ConfigItem {
	items := s.srv.tableItems()
	for _, it := range s.facts() {
		if !slices.ContainsFunc(items, func(known ConfigItem) bool { return known.Name == it.Name }) {
			items = append(items, it.ConfigItem)
		}
	}
	return items
}

// tableItems returns the settings of the table, in a slice that the caller may append to.
func (s *Server) tableItems() []ConfigItem {
	if s.opt.Config == nil {
		return nil
	}
	return slices.Clip(s.opt.Config.Items())
}

// configSet is CONFIG SET. It changes all of the settings or none.
func configSet(s *session, _ *resp.Command, args [][]byte) resp.Value {
	args = args[2:]
	if len(args)%2 != 0 { // as in Redis, this error comes before all others
		return resp.ErrSyntax.Value()
	}
	holds := make(map[string]func(value string) bool) // nil: a setting of the table, which checks the value itself
	for _, it := range s.facts() {
		holds[it.Name] = it.holds
	}
	for _, it := range s.srv.tableItems() {
		holds[it.Name] = nil
	}
	seen := make(map[string]bool)
	var inTable []ConfigItem
	for pair := range slices.Chunk(args, 2) {
		ch := ConfigItem{resp.Lower(pair[0]), string(pair[1])}
		fact, known := holds[ch.Name]
		switch {
		case s.srv.opt.Retired[ch.Name] != "":
			return resp.ConfigFailed(ch.Name, s.srv.opt.Retired[ch.Name]).Value()
		case !known:
			return resp.ConfigUnknown(pair[0]).Value()
		case seen[ch.Name]:
			return resp.ConfigDuplicate(ch.Name).Value()
		case fact == nil:
			inTable = append(inTable, ch)
		case !fact(ch.Value):
			return resp.ConfigImmutable(ch.Name).Value()
		}
		seen[ch.Name] = true
	}
	if len(inTable) == 0 {
		return resp.OK()
	}
	err := s.srv.opt.Config.Set(inTable)
	s.exec.Levels.SetPolicy(s.srv.policy.Load())
	if err == nil && seen["protected-mode"] {
		s.srv.protectionSet.Store(true)
	}
	var bad *ConfigError
	switch {
	case !errors.As(err, &bad):
		return s.ringReply(resp.OK(), err)
	case bad.Unknown:
		return resp.ConfigUnknown([]byte(bad.Name)).Value()
	case bad.Immutable:
		return resp.ConfigImmutable(bad.Name).Value()
	}
	return resp.ConfigFailed(bad.Name, bad.Reason).Value()
}

// configUnset is CONFIG UNSET. Each node returns to the values of its own configuration.
func configUnset(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if s.srv.opt.Config == nil {
		return resp.OK()
	}
	s.changesUsers.Store(true)
	err := s.srv.opt.Config.Unset(textsOf(args[2:]))
	s.closeIfRemoved()
	s.exec.Levels.SetPolicy(s.srv.policy.Load())
	var bad *ConfigError
	if errors.As(err, &bad) {
		return resp.Errf("ERR CONFIG UNSET failed for %.128q - %s", bad.Name, bad.Reason)
	}
	return s.ringReply(resp.OK(), err)
}

// ringReply returns the reply to a change of ring-wide settings or users: done, or the error.
func (s *session) ringReply(done resp.Value, err error) resp.Value {
	if errors.Is(err, catalog.ErrFull) {
		return resp.Errf("ERR users, settings and function libraries would take more than 64 MB")
	}
	return s.catalogReply(done, err)
}

func configRewrite(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if s.srv.opt.Config == nil || s.srv.opt.ConfigFile == "" {
		return resp.ErrNoConfigFile.Value()
	}
	if err := s.srv.opt.Config.Rewrite(); err != nil {
		s.srv.log.Error("CONFIG REWRITE failed", "file", s.srv.opt.ConfigFile, "err", err)
		return resp.Errf("ERR Rewriting config file: %v", err)
	}
	return resp.OK()
}

func configResetStat(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	s.srv.info.ResetStats()
	return resp.OK()
}

// fact is a setting of Redis that Rondo lacks, with the value that describes how Rondo behaves. Frameworks set such settings when
// they start, mostly to that very value.
type fact struct {
	ConfigItem
	fixed bool // not changeable at run time in Redis either
}

// holds reports whether CONFIG SET may answer OK, which it does only for the value that the setting has already.
func (f fact) holds(value string) bool {
	if f.Value == "0" { // also written as 0b, 0kb, 0mb or 0gb
		value = strings.TrimRight(strings.ToLower(value), "bgkm")
	}
	return !f.fixed && strings.EqualFold(value, f.Value)
}

// facts returns the facts for the client's port.
func (s *session) facts() []fact {
	clusterEnabled := "no"
	if !s.seesWhole() {
		clusterEnabled = "yes"
	}
	master := ""
	if s.role == clusterReplicaRole {
		r := s.replication()
		master = r.MasterHost + " " + strconv.Itoa(r.MasterPort)
	}
	host, port := listenAddr(s.shown)
	changeable := func(name, value string) fact { return fact{ConfigItem{name, value}, false} }
	fixed := func(name, value string) fact { return fact{ConfigItem{name, value}, true} }
	return []fact{
		changeable("appendonly", "yes"), // every write is logged before it is answered
		changeable("bind", host),
		fixed("cluster-enabled", clusterEnabled),
		fixed("databases", strconv.Itoa(s.srv.node.Databases())),
		changeable("key-load-delay", "0"), // a start loads no keys
		changeable("maxmemory", "0"),      // the data is on disk, so memory does not limit it
		changeable("maxmemory-clients", "0"),
		changeable("maxmemory-policy", "noeviction"),
		changeable("min-replicas-to-write", "0"), // the setting consistency.write takes its place
		changeable("min-slaves-to-write", "0"),
		changeable("port", strconv.Itoa(port)),
		fixed("replicaof", master),
		changeable("save", ""), // there are no snapshots, so none can fail and stop writes
		fixed("slaveof", master),
		changeable("stop-writes-on-bgsave-error", "no"),
	}
}
