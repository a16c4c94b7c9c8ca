package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"slices"

	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/rights"
)

// DefaultUser is the user of connections that have not sent AUTH.
const DefaultUser = "default"

// User is a user that clients can log in as with AUTH or HELLO.
type User struct {
	Name      string
	Passwords [][sha256.Size]byte // SHA-256 of each
	NoPass    bool                // any password is accepted
	Off       bool                // nobody can log in as this user
	Payloads  Payloads
	Levels    consistency.Levels // zero: the user has no levels of its own
	Rate      int                // the most commands a second on each node; 0: no limit
	Rights    rights.Rights

	// limiter enforces Rate. Only a user that is in force in Users has one.
	limiter *Limiter
	// born tells a user from an earlier one of the same name. It is 0 for a user of the configuration, and no part of Encode.
	born uint64
}

// Payloads is which of the flags sanitize-payload and skip-sanitize-payload a user has. The flags are only shown, because RESTORE checks
// every payload. Values are stored: append only.
type Payloads uint8

// The values of Payloads.
const (
	PayloadsUnset Payloads = iota
	PayloadsSanitize
	PayloadsSkip
)

// Defaults are the settings that modifiers depend on.
type Defaults struct {
	AllChannels bool // acl-pubsub-default is allchannels
}

// NewUser returns a user as ACL SETUSER creates it: off, and without passwords and rights.
func NewUser(name string, d Defaults) *User {
	return &User{Name: name, Off: true, Rights: rights.None(d.AllChannels)}
}

// WithOnlyPassword returns a copy of the user with one password, as requirepass sets it. If that is empty, any password is accepted.
func (u *User) WithOnlyPassword(password string) *User {
	next := *u
	next.NoPass, next.Passwords = password == "", nil
	if password != "" {
		next.Passwords = append(next.Passwords, sha256.Sum256([]byte(password)))
	}
	return &next
}

// without returns a copy of the user that lacks some passwords.
func (u *User) without(sums [][sha256.Size]byte) *User {
	next := *u
	next.Passwords = slices.DeleteFunc(slices.Clone(u.Passwords), func(sum [sha256.Size]byte) bool { return slices.Contains(sums, sum) })
	return &next
}

// HasPassword reports whether a text is one of the user's passwords, whether or not the user is on.
func (u *User) HasPassword(text string) bool {
	return (&User{Passwords: u.Passwords}).acceptsSum(sha256.Sum256([]byte(text)))
}

// FromConfiguration reports whether the user has begun as an entry of the configuration, and not with a command.
func (u *User) FromConfiguration() bool { return u.born == 0 }

// acceptsSum reports whether a password's hash is right. For a user that does not exist it takes as long as for others.
func (u *User) acceptsSum(given [sha256.Size]byte) bool {
	if u == nil {
		u = &User{Off: true, Passwords: make([][sha256.Size]byte, 1)}
	}
	same := 0
	for i := range u.Passwords {
		same |= subtle.ConstantTimeCompare(given[:], u.Passwords[i][:])
	}
	return !u.Off && (u.NoPass || same == 1)
}

// Open reports whether anyone can log in as the user.
func (u *User) Open() bool { return u.NoPass && !u.Off }
