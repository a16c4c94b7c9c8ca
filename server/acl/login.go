package acl

import (
	"sync/atomic"

	"github.com/rondokv/rondo/server/consistency"
)

// Login is the user of one connection. Only the connection's goroutine may use it, except for Name. Call Reset first.
type Login struct {
	version       uint64 // of the Users that rights and user were taken from
	rights        Rights
	authenticated bool
	user          atomic.Pointer[User]
}

// Reset returns to the state before AUTH: the default user, authenticated only if that needs no password.
func (l *Login) Reset(users *Users, requirePass string) {
	l.become(users.lookup(DefaultUser))
	l.authenticated = users.Open(requirePass)
}

// Authenticate changes to the named user if the password is right, and reports whether it is.
func (l *Login) Authenticate(users *Users, name, password []byte, requirePass string) bool {
	u, version := users.lookup(string(name))
	if !u.accepts(password, requirePass) {
		return false
	}
	l.become(u, version)
	l.authenticated = true
	return true
}

// Refresh applies changes of the user, and reports whether there may have been any. A user that was removed has no rights.
func (l *Login) Refresh(users *Users) bool {
	if l.version == users.version.Load() {
		return false
	}
	u, version := users.lookup(l.Name())
	if u == nil {
		u = &User{Name: l.Name(), Off: true}
	}
	l.become(u, version)
	return true
}

func (l *Login) become(u *User, version uint64) {
	l.version, l.rights = version, u.Rights
	l.user.Store(u)
}

// Name returns the user's name. Any goroutine may call it.
func (l *Login) Name() string { return l.user.Load().Name }

// Levels returns the user's consistency levels.
func (l *Login) Levels() consistency.Levels { return l.user.Load().Levels }

// Authenticated reports whether the client has logged in, or does not need to.
func (l *Login) Authenticated() bool { return l.authenticated }

// Rights returns the user's rights as of the last Refresh.
func (l *Login) Rights() Rights { return l.rights }
