package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// hashes returns the user's password hashes in hex. With nopass any password is accepted.
func (u *User) hashes(requirePass string) (hashes []string, nopass bool) {
	sums := u.Passwords
	nopass = u.NoPass
	if u.Name == DefaultUser {
		sums, nopass = nil, true
		if requirePass != "" {
			sums, nopass = [][sha256.Size]byte{sha256.Sum256([]byte(requirePass))}, false
		}
	}
	for i := range sums {
		hashes = append(hashes, hex.EncodeToString(sums[i][:]))
	}
	return hashes, nopass
}

// Describe returns the user as the modifiers of ACL SETUSER that would make it.
func (u *User) Describe(requirePass string) string {
	hashes, nopass := u.hashes(requirePass)
	words := []string{either(u.Off, "off", "on")}
	if nopass {
		words = append(words, "nopass")
	}
	for _, h := range hashes {
		words = append(words, "#"+h)
	}
	if u.Rights.Keys {
		words = append(words, "~*")
	}
	words = append(words, either(u.Rights.Channels, "&*", "resetchannels"), either(u.Rights.Commands, "+@all", "-@all"))
	if level := u.Levels.Words(); level != "" {
		words = append(words, "level="+level)
	}
	return strings.Join(words, " ")
}

func either(yes bool, a, b string) string {
	if yes {
		return a
	}
	return b
}

// Reply is ACL GETUSER.
func (u *User) Reply(requirePass string) resp.Value {
	hashes, nopass := u.hashes(requirePass)
	flags := []resp.Value{resp.BulkString(either(u.Off, "off", "on"))}
	if nopass {
		flags = append(flags, resp.BulkString("nopass"))
	}
	return resp.Map(
		resp.BulkString("flags"), resp.Set(flags...),
		resp.BulkString("passwords"), resp.Array(resp.BulkStrings(hashes)...),
		resp.BulkString("commands"), resp.BulkString(either(u.Rights.Commands, "+@all", "-@all")),
		resp.BulkString("keys"), resp.BulkString(either(u.Rights.Keys, "~*", "")),
		resp.BulkString("channels"), resp.BulkString(either(u.Rights.Channels, "&*", "")),
		resp.BulkString("selectors"), resp.Array(),
		resp.BulkString("level"), resp.BulkString(u.Levels.Words()),
	)
}
