package userlist

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/rondokv/rondo/server/acl"
)

// Merge returns the list of a cluster whose nodes begin with different lists. It is commutative, associative and idempotent.
//
// Each login of the result is a login of a or b, with the same rights. The default user needs a password unless both lists are open.
// A user who can log in with a password by one list can do so by the result, though maybe only with the other list's password.
func Merge(a, b acl.Configured) acl.Configured {
	merged := acl.Configured{Users: maps.Clone(a.Users), Replaced: union(a.Replaced, b.Replaced)}
	for name, u := range b.Users {
		merged.Users[name] = mergeUser(cmp.Or(a.Users[name], u), u)
	}
	return merged
}

// mergeUser joins the passwords of two entries that differ in nothing else. Otherwise it chooses one entry, so that no password gains rights.
func mergeUser(a, b *acl.User) *acl.User {
	switch order := cmp.Or(cmp.Compare(rank(a), rank(b)), bytes.Compare(withoutPasswords(a), withoutPasswords(b))); {
	case order > 0:
		return a
	case order < 0:
		return b
	case slices.Equal(a.Passwords, b.Passwords):
		return a
	}
	merged := *a
	merged.Passwords = union(a.Passwords, b.Passwords)
	return &merged
}

// rank orders the entries of one user. An entry that can log in with a password ranks highest, and an entry that admits everyone lowest.
func rank(u *acl.User) int {
	switch {
	case u.Open() && u.Rights.IsAll():
		return 0
	case u.Open():
		return 1
	case u.Off || len(u.Passwords) == 0:
		return 2
	case !u.Rights.IsAll():
		return 3
	}
	return 4
}

func withoutPasswords(u *acl.User) []byte {
	rest := *u
	rest.Passwords = nil
	return rest.Encode()
}

func union(a, b [][sha256.Size]byte) [][sha256.Size]byte {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y [sha256.Size]byte) int { return bytes.Compare(x[:], y[:]) })
	return slices.Compact(all)
}
