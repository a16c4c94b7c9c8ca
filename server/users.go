package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
)

// defaultUser is the user of connections that have not sent AUTH. Its password is the setting requirepass.
const defaultUser = "default"

// User is a user that clients can log in as with AUTH or HELLO.
type User struct {
	Name      string
	Passwords [][sha256.Size]byte // SHA-256 of each; none for the default user
	NoPass    bool                // any password is accepted
	Off       bool                // nobody can log in as this user
	Levels    Levels              // zero: the user has no levels of its own
	Rights    Rights
}

// Rights are what a user may do. Each of them is all or nothing.
type Rights struct{ Commands, Keys, Channels bool }

// AllRights returns the rights of the default user.
func AllRights() Rights { return Rights{Commands: true, Keys: true, Channels: true} }

// Bounds of users.
const (
	maxUsers     = 10_000
	maxPasswords = 64
)

// userSet holds the users. A User in it is never changed, only replaced.
type userSet struct {
	version atomic.Uint64 // grows with every change
	mu      sync.RWMutex
	byName  map[string]*User
}

func newUserSet(all []User) *userSet {
	t := &userSet{byName: map[string]*User{defaultUser: {Name: defaultUser, NoPass: true, Rights: AllRights()}}}
	for i := range all {
		u := all[i]
		if u.Name == defaultUser {
			u.NoPass, u.Passwords = true, nil
		}
		t.byName[u.Name] = &u
	}
	return t
}

// get returns a user; nil: there is none of that name.
func (t *userSet) get(name string) *User {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name]
}

// all returns the users, ordered by name.
func (t *userSet) all() []*User {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.byName), func(a, b *User) int { return strings.Compare(a.Name, b.Name) })
}

// change replaces or adds a user. fn changes a copy of the user; if it returns an error, nothing changes.
func (t *userSet) change(name string, fn func(*User) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := User{Name: name, Off: true}
	if old := t.byName[name]; old != nil {
		next = *old
		next.Passwords = slices.Clone(old.Passwords)
	} else if len(t.byName) >= maxUsers {
		return errTooManyUsers
	}
	if err := fn(&next); err != nil {
		return err
	}
	t.byName[name] = &next
	t.version.Add(1)
	return nil
}

// remove removes users, and returns the names of those that existed.
func (t *userSet) remove(names []string) (gone []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range names {
		if t.byName[name] != nil {
			delete(t.byName, name)
			gone = append(gone, name)
		}
	}
	if len(gone) > 0 {
		t.version.Add(1)
	}
	return gone
}

// takes reports whether the password is right. For a user that does not exist it takes as long as for others.
func (u *User) takes(password []byte, requirePass string) bool {
	given := sha256.Sum256(password)
	if u == nil {
		u = &User{Off: true, Passwords: make([][sha256.Size]byte, 1)}
	}
	same := 0
	for i := range u.Passwords {
		same |= subtle.ConstantTimeCompare(given[:], u.Passwords[i][:])
	}
	free := u.NoPass
	if u.Name == defaultUser {
		// The digests are compared, so that the time does not reveal the length of the password.
		right := sha256.Sum256([]byte(requirePass))
		same = subtle.ConstantTimeCompare(given[:], right[:])
		free = requirePass == ""
	}
	return !u.Off && (free || same == 1)
}

// letsIn reports whether clients may work as the default user without AUTH.
func (s *Server) letsIn() bool {
	u := s.users.get(defaultUser)
	return s.live.Load().RequirePass == "" && !u.Off
}

// become makes the session that of a user.
func (s *session) become(u *User) {
	s.userVersion = s.srv.users.version.Load()
	s.user.Store(&u.Name)
	s.rights, s.levels.user = u.Rights, u.Levels
	s.setLevels(s.levels.own)
}

// becomeDefault makes the session one that has not sent AUTH.
func (s *session) becomeDefault() {
	s.become(s.srv.users.get(defaultUser))
	s.setAuthed(s.srv.letsIn())
}

// refreshUser applies changes of the session's user. If the user was removed, the session has no rights any more.
func (s *session) refreshUser() {
	if s.userVersion == s.srv.users.version.Load() {
		return
	}
	name := *s.user.Load()
	u := s.srv.users.get(name)
	if u == nil {
		u = &User{Name: name, Off: true}
	}
	s.become(u)
}

// userName returns the session's user. Any goroutine may call it.
func (s *session) userName() string { return *s.user.Load() }

// all reports whether the user may run all commands on all keys and channels.
func (r Rights) all() bool { return r.Commands && r.Keys && r.Channels }

// mayNot returns the error for a command that the user may not run; empty: it may.
func (s *session) mayNot(e *entry) resp.Error {
	switch {
	case !s.rights.Commands:
		s.srv.totals.deniedRun.Add(1)
		return resp.NoPermCommand(e.cmd.Name)
	case !s.rights.Keys && e.cmd.HasKeys():
		s.srv.totals.deniedRun.Add(1)
		return resp.ErrNoPermKey
	case !s.rights.Channels && e.cmd.NeedsChannels():
		s.srv.totals.deniedRun.Add(1)
		return resp.ErrNoPermChannel
	}
	return ""
}
