package server

import (
	"errors"
	"net"
	"strconv"

	"github.com/rondokv/rondo/resp"
)

// configGet returns every setting that matches at least one of the patterns.
func configGet(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var kvs []resp.Value
	for _, it := range s.srv.configItems(s.port) {
		for _, p := range args[2:] {
			if resp.Match(p, []byte(it.Name), true) {
				kvs = append(kvs, resp.BulkString(it.Name), resp.BulkString(it.Value))
				break
			}
		}
	}
	return resp.Map(kvs...)
}

// configItems returns the settings of the table, then the settings of Redis that Rondo lacks, with the values that describe
// Rondo.
func (s *Server) configItems(f mode) []ConfigItem {
	var items []ConfigItem
	known := make(map[string]bool)
	if s.opt.Config != nil {
		items = append(items, s.opt.Config.Items()...)
		for _, it := range items {
			known[it.Name] = true
		}
	}
	for _, it := range s.facts(f) {
		if !known[it.Name] {
			items = append(items, it.ConfigItem)
		}
	}
	return items
}

// listenAddr returns the address on which a port listens.
func (s *Server) listenAddr(f mode) (host string, port int) {
	ln := s.opt.Cluster
	if f == plainMode {
		ln = s.opt.Forward
	}
	if ln == nil {
		return "", 0
	}
	host, text, err := net.SplitHostPort(ln.Addr().String())
	if err != nil {
		return ln.Addr().String(), 0
	}
	port, _ = strconv.Atoi(text) // a bound port is always a number
	return host, port
}

// parseConfigSet reads names and values. As in Redis an odd number of arguments is the first error to be reported.
func parseConfigSet(args [][]byte) ([]ConfigItem, error) {
	if len(args)%2 != 0 {
		return nil, resp.ErrSyntax
	}
	var changes []ConfigItem
	for ; len(args) > 0; args = args[2:] {
		changes = append(changes, ConfigItem{string(lowerASCII(args[0])), string(args[1])})
	}
	return changes, nil
}

// configSet is CONFIG SET. It changes all of the settings or none.
func configSet(s *session, _ *resp.Command, args [][]byte) resp.Value {
	args = args[2:]
	changes, err := parseConfigSet(args)
	if err != nil {
		return failure(err)
	}
	holds := make(map[string]func(value string) bool) // nil: a setting of the table, which checks the value itself
	for _, it := range s.srv.facts(s.port) {
		holds[it.Name] = it.holds
	}
	if s.srv.opt.Config != nil {
		for _, it := range s.srv.opt.Config.Items() {
			holds[it.Name] = nil
		}
	}
	seen := make(map[string]bool)
	var inTable []ConfigItem
	for i, ch := range changes {
		fact, known := holds[ch.Name]
		switch {
		case !known:
			return resp.ConfigUnknown(args[2*i]).Value()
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
	return s.srv.changeSettings(inTable)
}

// changeSettings changes settings of the table and applies the result to the server, one CONFIG SET at a time.
func (s *Server) changeSettings(changes []ConfigItem) resp.Value {
	s.admin.configuring.Lock()
	defer s.admin.configuring.Unlock()
	next, err := s.opt.Config.Set(changes)
	if err == nil {
		s.apply(next)
		return resp.OK()
	}
	var bad *ConfigError
	switch {
	case !errors.As(err, &bad):
		return resp.Errf("ERR CONFIG SET failed - %v", err)
	case bad.Unknown:
		return resp.ConfigUnknown([]byte(bad.Name)).Value()
	case bad.Immutable:
		return resp.ConfigImmutable(bad.Name).Value()
	}
	return resp.ConfigFailed(bad.Name, bad.Reason).Value()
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
	s.srv.resetStats()
	return resp.OK()
}

// resetStats is CONFIG RESETSTAT.
func (s *Server) resetStats() {
	s.totals.reset()
	s.conns.Counters.Reset()
	s.resetRunTotals()
	for kind := range s.levels {
		for i := range s.levels[kind] {
			s.levels[kind][i].reset()
		}
	}
	for _, e := range s.table.all {
		e.stats.Reset()
	}
	s.admin.errors.Reset()
}

// lowerASCII returns a copy of b in lower case.
func lowerASCII(b []byte) []byte {
	out := append([]byte(nil), b...)
	for i, c := range out {
		if c >= 'A' && c <= 'Z' {
			out[i] = c | 0x20
		}
	}
	return out
}
