package acl

import (
	"crypto/sha256"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
)

// Configured are the users that come from configuration. The records of commands override them. A Configured is never changed.
type Configured struct {
	Users map[string]*User // by name. Invariant: it has the default user
	// Replaced are the passwords in the default user's entry that requirepass has replaced.
	Replaced [][sha256.Size]byte
}

// Configure returns the users of one configuration. listed may include the default user. requirePass, unless it is empty, replaces that
// user's passwords.
func Configure(listed []User, requirePass string) Configured {
	c := Configured{Users: map[string]*User{DefaultUser: NewDefaultUser()}}
	for _, u := range listed {
		c.Users[u.Name] = &u
	}
	if entry := c.Users[DefaultUser]; requirePass != "" {
		c.Users[DefaultUser] = entry.WithOnlyPassword(requirePass)
		c.Replaced = entry.without(c.Users[DefaultUser].Passwords).Passwords
	}
	return c
}

// User returns a user as the records of a snapshot leave it; nil if there is none of that name.
func (c Configured) User(seen *catalog.Snapshot, name string) *User {
	u := c.Users[name]
	if r, found := recordIn(seen, UserRecord+name); found {
		u = r.user
	}
	if name != DefaultUser {
		return u
	}
	if u == nil {
		u = NewUser(DefaultUser, Defaults{})
	}
	r, found := recordIn(seen, PasswordRecord)
	if !found {
		return u.withPasswordsOf(c.Users[DefaultUser])
	}
	u = u.withPasswordsOf(r.user)
	// Release 0.8 has copied the replaced passwords into the record, beside the intended ones.
	if rest := u.without(c.Replaced); len(rest.Passwords) > 0 {
		return rest
	}
	return u
}

// InForce returns all users as the records of a snapshot leave them, by name.
func (c Configured) InForce(seen *catalog.Snapshot) map[string]*User {
	users := map[string]*User{}
	add := func(name string) {
		if u := c.User(seen, name); u != nil {
			users[name] = u
		}
	}
	for name := range c.Users {
		add(name)
	}
	for record := range seen.All(catalog.Users) {
		if name, ofUser := strings.CutPrefix(record, UserRecord); ofUser {
			add(name)
		}
	}
	return users
}
