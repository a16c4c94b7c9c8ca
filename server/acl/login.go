package acl

import (
	"crypto/sha256"
	"sync/atomic"

	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/rights"
)

// Login is the user of one connection. Only the connection's goroutine may use it, except for Name. Call Reset first.
type Login struct {
	version       uint64 // of the Users that user was taken from
	unrestricted  bool   // user has all rights
	authenticated bool
	limiter       *Limiter // of user
	user          atomic.Pointer[User]
	// A login is unconfirmed while the node may have missed the revocation of password. Refresh checks it again afterwards.
	unconfirmed bool
	password    [sha256.Size]byte
}

// Reset returns to the state before AUTH: the default user, authenticated only if that needs no password.
func (l *Login) Reset(users *Users) {
	l.unconfirmed = users.unconfirmed(DefaultUser)
	l.password = [sha256.Size]byte{}
	l.become(users.lookup(DefaultUser))
	l.authenticated = l.user.Load().Open()
}

// Authenticate changes to the named user if the password is right, and reports whether it is.
func (l *Login) Authenticate(users *Users, name, password []byte) bool {
	p, ok := users.Pass(string(name), string(password))
	return ok && l.Resume(users, p)
}

// Pass proves a successful login of somebody who has no connection. Unlike the login of a connection, it is valid only while its user is on and
// still accepts the password.
type Pass struct {
	name     string
	born     uint64
	password [sha256.Size]byte
}

// Name returns the user's name.
func (p Pass) Name() string { return p.name }

// Pass returns a pass of the named user, and whether the password is right.
func (t *Users) Pass(name, password string) (Pass, bool) {
	u, sum := t.Get(name), sha256.Sum256([]byte(password))
	if !u.acceptsSum(sum) {
		return Pass{}, false
	}
	return Pass{name: name, born: u.born, password: sum}, true
}

// Resume changes to the user of a pass if the pass is still valid, and reports whether it is. It needs no Reset before it.
func (l *Login) Resume(users *Users, p Pass) bool {
	unconfirmed := users.unconfirmed(p.name) // first, because a node gets the records before it is informed
	u, version := users.lookup(p.name)
	if !u.acceptsSum(p.password) || u.born != p.born {
		return false
	}
	l.become(u, version)
	l.authenticated = true
	l.unconfirmed = unconfirmed
	l.password = p.password
	return true
}

// Refresh applies changes of the user, and reports whether there may have been any. A user that was removed has no rights.
func (l *Login) Refresh(users *Users) bool {
	confirms := l.unconfirmed && users.opt.Catalog.Informed()
	if !confirms && l.version == users.version.Load() {
		return false
	}
	u, version := users.lookup(l.Name())
	if born := l.user.Load().born; u == nil || u.born != born {
		u = &User{Name: l.Name(), Off: true, born: born}
	}
	l.become(u, version)
	if confirms {
		l.unconfirmed = false
		l.authenticated = l.authenticated && u.acceptsSum(l.password)
	}
	return true
}

// Unconfirmed reports whether the user's password may have been revoked while this node was down, as of the last Refresh.
func (l *Login) Unconfirmed() bool { return l.unconfirmed }

// Removed reports whether the connection's user was deleted. A new user of the same name is another user.
func (l *Login) Removed(users *Users) bool {
	u := users.Get(l.Name())
	return u == nil || u.born != l.user.Load().born
}

func (l *Login) become(u *User, version uint64) {
	l.version, l.unrestricted = version, u.Rights.IsAll()
	l.limiter = u.limiter
	l.user.Store(u)
}

// Name returns the user's name. Any goroutine may call it.
func (l *Login) Name() string { return l.user.Load().Name }

// Levels returns the user's consistency levels.
func (l *Login) Levels() consistency.Levels { return l.user.Load().Levels }

// Limiter returns the limiter of the user's rate as of the last Refresh, or nil if the user has no rate.
func (l *Login) Limiter() *Limiter { return l.limiter }

// Authenticated reports whether the client has logged in, or does not need to.
func (l *Login) Authenticated() bool { return l.authenticated }

// Unrestricted reports whether the user had all rights at the last Refresh. Then no command needs a check.
func (l *Login) Unrestricted() bool { return l.unrestricted }

// Rights returns the user's rights as of the last Refresh. The pointer changes whenever the user does.
func (l *Login) Rights() *rights.Rights { return &l.user.Load().Rights }
