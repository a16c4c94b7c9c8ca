package acl

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

// maxUsers limits the users. ACL SETUSER refuses to add more.
const maxUsers = 10_000

// Users holds the users. A User in it is never changed, only replaced.
type Users struct {
	version atomic.Uint64 // grows with every change
	mu      sync.RWMutex
	byName  map[string]*User
}

// NewDefaultUser returns the default user as it is without settings: it needs no password, and may do everything.
func NewDefaultUser() *User { return &User{Name: DefaultUser, NoPass: true, Rights: rights.All()} }

// NewUsers returns a set of the given users and the default user. requirePass, unless it is empty, is added to the default user's passwords.
func NewUsers(all []User, requirePass string) *Users {
	t := &Users{byName: map[string]*User{DefaultUser: NewDefaultUser()}}
	for _, u := range all {
		t.byName[u.Name] = &u
	}
	if u, sum := t.byName[DefaultUser], sha256.Sum256([]byte(requirePass)); requirePass != "" && !slices.Contains(u.Passwords, sum) {
		u.NoPass, u.Passwords = false, append(slices.Clip(u.Passwords), sum)
	}
	return t
}

// SetRequirePass replaces all passwords of the default user, as CONFIG SET requirepass does.
func (t *Users) SetRequirePass(password string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byName[DefaultUser] = t.byName[DefaultUser].WithOnlyPassword(password)
	t.version.Add(1)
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
func (t *Users) Set(name string, modifiers [][]byte, d Defaults) resp.Error {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.byName[name]
	if old == nil {
		if len(t.byName) >= maxUsers {
			return resp.ErrTooManyUsers
		}
		old = NewUser(name, d)
	}
	next, bad := old.Modified(modifiers, d)
	if bad != "" {
		return bad
	}
	t.byName[name] = next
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

// Open reports whether clients may work as the default user without AUTH.
func (t *Users) Open() bool { return t.Get(DefaultUser).open() }
