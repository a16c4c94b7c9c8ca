package acl

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
)

// The names of the catalog's records of kind Users. CONFIG SOURCE and CONFIG UNSET use the same names.
const (
	// PasswordRecord has the passwords of the default user. The record of that user has the rest.
	PasswordRecord = "requirepass"
	// UserRecord is followed by the name of a user.
	UserRecord = "user:"
)

// record is what a command has made of a user. Its bytes are:
//
//	record = 0                                            the user is deleted
//	       | 1 | born u64 | node u64 | command u64 | user   the user as in User.Encode
type record struct {
	user *User // nil: deleted, or unreadable
	// The node that ran the command, and the command's checksum. Both are 0 for CONFIG SET.
	node, command uint64
}

const (
	deletedRecord = "\x00"
	recordOfUser  = 1
	recordHeader  = 1 + 3*8
)

func (r record) encode() string {
	b := []byte{recordOfUser}
	for _, n := range []uint64{r.user.born, r.node, r.command} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return string(append(b, r.user.Encode()...))
}

func decodeRecord(value string) (record, error) {
	if value == deletedRecord {
		return record{}, nil
	}
	b := []byte(value)
	if len(b) < recordHeader || b[0] != recordOfUser {
		return record{}, ErrEncoding
	}
	u, err := DecodeUser(b[recordHeader:])
	if err != nil {
		return record{}, err
	}
	u.born = binary.BigEndian.Uint64(b[1:])
	return record{u, binary.BigEndian.Uint64(b[9:]), binary.BigEndian.Uint64(b[17:])}, nil
}

// recordIn returns a record of a snapshot. A record that cannot be read counts as a deletion, so that it lets nobody in.
func recordIn(seen *catalog.Snapshot, name string) (r record, found bool) {
	value, found := seen.Get(catalog.Users, name)
	if found {
		r, _ = decodeRecord(value) // Users.follow logs the error
	}
	return r, found
}

// holds reports whether a record has exactly this user.
func (r record) holds(u *User) bool {
	return r.user != nil && slices.Equal(r.user.Encode(), u.Encode())
}

// commandSum returns the checksum of an ACL SETUSER.
func commandSum(modifiers [][]byte, d Defaults) uint64 {
	b := []byte{0}
	if d.AllChannels {
		b[0] = 1
	}
	for _, m := range modifiers {
		b = appendText(b, string(m))
	}
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}

// withPasswordsOf returns a copy of the user with the passwords of another user; with none if that is nil.
func (u *User) withPasswordsOf(other *User) *User {
	next := *u
	next.NoPass, next.Passwords = false, nil
	if other != nil {
		next.NoPass, next.Passwords = other.NoPass, other.Passwords
	}
	return &next
}

// PutPassword adds to a change that the default user has one password, as CONFIG SET requirepass does. Empty means none.
func PutPassword(edits catalog.Edits, seen *catalog.Snapshot, password string) {
	next := (&User{Name: DefaultUser}).WithOnlyPassword(password)
	if old, _ := recordIn(seen, PasswordRecord); !old.holds(next) {
		edits.Put(seen, catalog.Users, PasswordRecord, record{user: next}.encode())
	}
	edits.Confirm(catalog.Users, PasswordRecord)
}

// Recorded returns a copy of the user in a record, and whether the record exists. The user is nil if it is deleted or cannot be read.
func Recorded(seen *catalog.Snapshot, name string) (u *User, found bool) {
	r, found := recordIn(seen, name)
	return r.user, found
}

// PutUser adds to a change that a record has this user.
func PutUser(edits catalog.Edits, seen *catalog.Snapshot, name string, u User) {
	old, _ := recordIn(seen, name)
	if old.user == nil && u.Name != DefaultUser {
		u.born = rand.Uint64()
	}
	if !old.holds(&u) {
		edits.Put(seen, catalog.Users, name, record{user: &u}.encode())
	}
}

// PutDeletion adds to a change that a record's user is deleted.
func PutDeletion(edits catalog.Edits, seen *catalog.Snapshot, name string) {
	edits.Put(seen, catalog.Users, name, deletedRecord)
	edits.Confirm(catalog.Users, name)
}

// ShownPassword returns requirepass for CONFIG GET: one of the known passwords if the user has it, and otherwise # and a hash.
// It is empty for a user without passwords.
func (u *User) ShownPassword(known ...string) string {
	if len(u.Passwords) == 0 {
		return ""
	}
	if i := slices.IndexFunc(known, func(p string) bool { return p != "" && u.HasPassword(p) }); i >= 0 {
		return known[i]
	}
	return "#" + hex.EncodeToString(u.Passwords[len(u.Passwords)-1][:])
}

// partsChanged reports whether modifiers concern the passwords of a user, and whether they concern anything else.
func partsChanged(modifiers [][]byte) (passwords, rest bool) {
	for _, m := range modifiers {
		word := strings.ToLower(string(m))
		ofPasswords := word == "nopass" || word == "resetpass" || strings.IndexAny(word, "><#!") == 0
		passwords, rest = passwords || ofPasswords || word == "reset", rest || !ofPasswords
	}
	return passwords, rest
}
