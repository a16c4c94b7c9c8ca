package node

import (
	"slices"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

// Rewrite implements server.ConfigTable.
func (s *settings) Rewrite() error {
	s.changing.Lock()
	defer s.changing.Unlock()
	cfg, names := s.commanded()
	err := conf.Rewrite(cfg, names)
	if err != nil {
		return err
	}
	s.rewritten = names
	if s.edits != nil {
		s.edits.rewritten(names)
	}
	return nil
}

// commanded returns the values in force, and the names of those that commands have changed. REQUIRES: s.changing is held.
func (s *settings) commanded() (cfg conf.Config, names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cfg, names = *s.current(), slices.Concat(s.changed, s.fromRing, s.rewritten)
	if _, overridden := s.seen.Get(catalog.Users, acl.PasswordRecord); overridden {
		names = slices.DeleteFunc(names, func(name string) bool { return name == acl.PasswordRecord })
		switch u, _ := acl.Recorded(s.seen, acl.PasswordRecord); {
		case u != nil && u.NoPass:
			cfg.RequirePass, names = "", append(names, acl.PasswordRecord)
		case u != nil && s.password != "" && u.HasPassword(s.password):
			cfg.RequirePass, names = s.password, append(names, acl.PasswordRecord)
		case u == nil || !u.HasPassword(cfg.RequirePass):
			s.log.Warn("CONFIG REWRITE has not written requirepass, because this node knows only its hash: send CONFIG SET requirepass to this node first")
		case isLineOf(cfg.File, s.source(acl.PasswordRecord)): // a password from a variable stays out of the file
			names = append(names, acl.PasswordRecord)
		}
	}
	slices.Sort(names)
	return cfg, slices.Compact(names)
}
