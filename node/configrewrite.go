package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/userlist"
	"github.com/rondokv/rondo/server/acl"
)

// rewrite is what CONFIG REWRITE writes into the file.
type rewrite struct {
	cfg     conf.Config       // the values in force
	names   []string          // the settings to write
	entries map[string]string // as in conf.Rewrite

	seen       *catalog.Snapshot
	configured acl.Configured
	password   string // as in settings
	source     func(setting string) string
}

// Rewrite implements server.ConfigTable. The file keeps no password that the cluster refuses.
func (s *settings) Rewrite() error {
	s.changing.Lock()
	defer s.changing.Unlock()
	r := s.commanded()
	commanded := slices.Clone(r.names)
	ctx, cancel := context.WithTimeout(context.Background(), filePatience)
	defer cancel()
	err := stdx.Detach(ctx, &s.rewrites, r.write)
	if err != nil {
		return err
	}
	s.rewritten = commanded
	if s.edits != nil {
		s.edits.rewritten(r.records())
	}
	return nil
}

// commanded returns the rewrite of the settings that commands have changed, except requirepass. REQUIRES: s.changing is held.
func (s *settings) commanded() *rewrite {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := slices.Concat(s.changed, s.fromRing, s.rewritten)
	slices.Sort(names)
	return &rewrite{
		cfg: *s.current(), names: slices.Compact(names), entries: map[string]string{},
		seen: s.seen, configured: s.logins.configured(s.seen), password: s.password, source: s.source,
	}
}

func (r *rewrite) write() error {
	if r.cfg.File == "" {
		return conf.ErrNoFile
	}
	inFile, _, err := conf.Reread(r.cfg, func(name string) bool { return name != "users" && name != acl.PasswordRecord })
	if err != nil {
		return err
	}
	listed, err := usersOf(inFile)
	if err != nil {
		return err
	}
	for _, u := range listed {
		err = errors.Join(err, r.renewEntry(&u))
	}
	err = errors.Join(err, r.renewRequirePass(inFile.RequirePass))
	if err != nil {
		return err
	}
	return conf.Rewrite(r.cfg, r.names, r.entries)
}

// renewEntry replaces or removes an entry of users that has a password which the cluster refuses.
func (r *rewrite) renewEntry(entry *acl.User) error {
	now := r.configured.User(r.seen, entry.Name)
	if now == nil {
		if r.hasKnown(entry.Name) { // otherwise the entry is new, and waits for a restart
			r.entries[entry.Name] = ""
		}
		return nil
	}
	opens := entry.NoPass && !now.NoPass && entry.Name != acl.DefaultUser
	if opens || slices.ContainsFunc(entry.Passwords, func(sum [32]byte) bool { return !slices.Contains(now.Passwords, sum) }) {
		return r.putEntry(now)
	}
	return nil
}

// hasKnown reports whether this node's configuration or the cluster has had a user.
func (r *rewrite) hasKnown(name string) bool {
	_, deleted := acl.Recorded(r.seen, acl.UserRecord+name)
	atStart := slices.ContainsFunc(r.cfg.UserList(), func(u conf.User) bool { return u.Name == name })
	judged := atStart && !r.cfg.RecoverAccess // a recovery leaves new entries to the next start
	return deleted || judged || userlist.In(r.seen).HasEdited(name)
}

// renewRequirePass writes the password if this node knows it. Otherwise the hashes in the default user's entry replace an old password.
func (r *rewrite) renewRequirePass(inFile string) error {
	now := r.configured.User(r.seen, acl.DefaultUser)
	accepts := func(password string) bool { return password != "" && now.HasPassword(password) }
	old := inFile != "" && !accepts(inFile)
	_, commanded := acl.Recorded(r.seen, acl.PasswordRecord)
	atStart := r.cfg.RequirePass
	var err error
	r.cfg.RequirePass = ""
	switch {
	case !old && !commanded:
		return nil
	case now.NoPass && !commanded && r.cfg.RecoverAccess: // a recovery leaves the file's password to the next start
		return nil
	case now.NoPass:
	case accepts(r.password):
		r.cfg.RequirePass = r.password
	case !old:
		return nil
	case accepts(atStart) && isLineOf(r.cfg.File, r.source(acl.PasswordRecord)):
		r.cfg.RequirePass = atStart
	case accepts(atStart): // a password from a variable stays out of the file
	case conf.IsGiven(r.source("users")) && !isLineOf(r.cfg.File, r.source("users")):
		err = errors.New("the file has an old requirepass, and this node knows only the hash of the present one: send CONFIG SET requirepass to this node first")
	default:
		err = r.putEntry(now)
	}
	r.names = append(r.names, acl.PasswordRecord)
	return err
}

// putEntry writes a user as rules, if the next start would read them as the same user.
func (r *rewrite) putEntry(u *acl.User) error {
	rules := "resetpass resetchannels " + u.Describe()
	back, err := userOf(conf.User{Name: u.Name, Rules: rules}, userDefaults(r.cfg))
	if err != nil || !bytes.Equal(back.Encode(), u.Encode()) || !conf.FitsRules(rules) {
		return fmt.Errorf("the file has an old password of the user %q, whose rules cannot be written: edit or remove the entry", u.Name)
	}
	r.entries[u.Name] = rules
	return nil
}

// records returns the names of the catalog's records whose values are written.
func (r *rewrite) records() []string {
	records := slices.Clone(r.names)
	for name := range r.entries {
		records = append(records, acl.UserRecord+name)
		if name == acl.DefaultUser {
			records = append(records, acl.PasswordRecord)
		}
	}
	return records
}
