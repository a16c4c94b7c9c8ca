package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
)

// DefaultUser is the user of connections that have not sent AUTH. Its password is the setting requirepass.
const DefaultUser = "default"

// User is a user that clients can log in as with AUTH or HELLO.
type User struct {
	Name      string
	Passwords [][sha256.Size]byte // SHA-256 of each; none for the default user
	NoPass    bool                // any password is accepted
	Off       bool                // nobody can log in as this user
	Levels    consistency.Levels  // zero: the user has no levels of its own
	Rights    Rights
}

// Rights are what a user may do. Each of them is all or nothing.
type Rights struct{ Commands, Keys, Channels bool }

// AllRights returns the rights of the default user.
func AllRights() Rights { return Rights{Commands: true, Keys: true, Channels: true} }

// All reports whether the user may run all commands on all keys and channels.
func (r Rights) All() bool { return r.Commands && r.Keys && r.Channels }

// Check returns the error for a command that the user may not run; empty: it may. Everybody may run the commands that work before AUTH.
func (r Rights) Check(c *resp.Command) resp.Error {
	switch {
	case c.Is(resp.NoAuth):
	case !r.Commands:
		return resp.NoPermCommand(c.Name)
	case !r.Keys && c.HasKeys():
		return resp.ErrNoPermKey
	case !r.Channels && c.NeedsChannels():
		return resp.ErrNoPermChannel
	}
	return ""
}

// Limits of users.
const (
	maxUsers     = 10_000
	maxPasswords = 64
)

// Users holds the users. A User in it is never changed, only replaced.
type Users struct {
	version atomic.Uint64 // grows with every change
	mu      sync.RWMutex
	byName  map[string]*User
}

// NewUsers returns a set of the given users and the default user.
func NewUsers(all []User) *Users {
	t := &Users{byName: map[string]*User{DefaultUser: {Name: DefaultUser, NoPass: true, Rights: AllRights()}}}
	for _, u := range all {
		if u.Name == DefaultUser {
			u.NoPass, u.Passwords = true, nil
		}
		t.byName[u.Name] = &u
	}
	return t
}

// Get returns a user; nil: there is none of that name.
func (t *Users) Get(name string) *User {
	u, _ := t.lookup(name)
	return u
}

// lookup is Get, and also returns the version that the user belongs to.
func (t *Users) lookup(name string) (*User, uint64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name], t.version.Load()
}

// All returns the users, ordered by name.
func (t *Users) All() []*User {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.byName), func(a, b *User) int { return strings.Compare(a.Name, b.Name) })
}

// Set changes or adds a user, with the modifiers of ACL SETUSER. It applies all of them or, if it returns an error, none.
func (t *Users) Set(name string, modifiers [][]byte) resp.Error {
	if strings.ContainsAny(name, " \x00\t\r\n\v\f") {
		return resp.ErrUserName
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	next := User{Name: name, Off: true}
	if old := t.byName[name]; old != nil {
		next = *old
		next.Passwords = slices.Clone(old.Passwords)
	} else if len(t.byName) >= maxUsers {
		return resp.ErrTooManyUsers
	}
	for len(modifiers) > 0 {
		n, bad := next.modify(modifiers)
		if bad != "" {
			return bad
		}
		modifiers = modifiers[n:]
	}
	t.byName[name] = &next
	t.version.Add(1)
	return ""
}

// Remove removes users, and returns the names of those that existed.
func (t *Users) Remove(names []string) (gone []string) {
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

// accepts reports whether the password is right. For a user that does not exist it takes as long as for others.
func (u *User) accepts(password []byte, requirePass string) bool {
	given := sha256.Sum256(password)
	if u == nil {
		u = &User{Off: true, Passwords: make([][sha256.Size]byte, 1)}
	}
	same := 0
	for i := range u.Passwords {
		same |= subtle.ConstantTimeCompare(given[:], u.Passwords[i][:])
	}
	free := u.NoPass
	if u.Name == DefaultUser {
		// The digests are compared, so that the time does not reveal the length of the password.
		right := sha256.Sum256([]byte(requirePass))
		same = subtle.ConstantTimeCompare(given[:], right[:])
		free = requirePass == ""
	}
	return !u.Off && (free || same == 1)
}

// Open reports whether clients may work as the default user without AUTH.
func (t *Users) Open(requirePass string) bool { return requirePass == "" && !t.Get(DefaultUser).Off }
