package userlist

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/server/acl"
)

// Part is a part of a user that is edited by itself. So new rules in a file do not bring back a password that the cluster has replaced.
// Names and texts are fingerprinted on the disk, and must keep their form.
type Part struct {
	Name string
	Text func(*acl.User) string
	Copy func(to, from *acl.User)
}

// The names of the parts that have rules of their own.
const (
	Passwords = "passwords"
	Rate      = "rate"
)

// Parts returns all parts. The first is Passwords.
func Parts() []Part {
	copyPasswords := func(to, from *acl.User) {
		to.NoPass = from.NoPass
		to.Passwords = from.Passwords
	}
	return []Part{
		{Passwords, func(u *acl.User) string { return fmt.Sprintf("%t %x", u.NoPass, u.Passwords) }, copyPasswords},
		{"off", func(u *acl.User) string { return fmt.Sprint(u.Off) }, func(to, from *acl.User) { to.Off = from.Off }},
		{"rights", func(u *acl.User) string { return u.Rights.String() }, func(to, from *acl.User) { to.Rights = from.Rights }},
		{"levels", func(u *acl.User) string { return u.Levels.Words() }, func(to, from *acl.User) { to.Levels = from.Levels }},
		{Rate, func(u *acl.User) string { return strconv.Itoa(u.Rate) }, func(to, from *acl.User) { to.Rate = from.Rate }},
	}
}

// sumOf returns the fingerprint of a part of a user, who may be nil.
func (p Part) sumOf(u *acl.User) string {
	if u == nil {
		return removedSum
	}
	return fingerprint(u.Name + " " + p.Text(u))
}

// removedSum stands for the parts of a user who has no entry.
const removedSum = "removed"

func fingerprint(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// Key names one part of one user. The key of the passwords also stands for the user's existence.
type Key string

// KeyOf returns the key of a part of a user.
func KeyOf(user, part string) Key { return Key(part + " " + user) }

// User returns the name of the key's user.
func (k Key) User() string {
	_, user, _ := strings.Cut(string(k), " ")
	return user
}

// part returns Passwords for a part that this release does not know.
func (k Key) part() Part {
	all := Parts()
	for _, p := range all {
		if k == KeyOf(k.User(), p.Name) {
			return p
		}
	}
	return all[0]
}

// record returns the name of the record with which a command overrides the key.
func (k Key) record() string {
	if k == KeyOf(acl.DefaultUser, Passwords) {
		return acl.PasswordRecord
	}
	return acl.UserRecord + k.User()
}

// File is what one node's configuration says about logins, whether it comes from a file, from flags or from variables.
type File struct {
	acl.Configured
	ListsDefault bool // the setting users has an entry for the default user
	// Partial says that the node has neither a file nor the setting users. A start by hand may lack the service's variables.
	Partial bool
}

// keys returns the keys of all users of the file.
func (f File) keys() (all []Key) {
	for name := range f.Users {
		for _, p := range Parts() {
			all = append(all, KeyOf(name, p.Name))
		}
	}
	return all
}

// sumOf returns the fingerprint of the file's value.
func (f File) sumOf(k Key) string { return k.part().sumOf(f.Users[k.User()]) }

// omits reports whether the file says nothing about a key. That can be an accident, such as a lost file or an empty variable.
func (f File) omits(k Key) bool {
	u := f.Users[k.User()]
	switch {
	case k.User() != acl.DefaultUser:
		return u == nil && f.Partial
	case k.part().Name == Passwords:
		return u.NoPass
	}
	return !f.ListsDefault
}
