package acl

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
)

// modify applies the first modifier, and returns how many arguments it took.
func (u *User) modify(args [][]byte) (taken int, bad resp.Error) {
	word := args[0]
	text := resp.Lower(word)
	if strings.HasPrefix(text, "level=") {
		return u.modifyLevel(word[len("level="):], args)
	}
	password := strings.IndexAny(text, "><#!") == 0
	refuse := func(why string) (int, resp.Error) { return 0, resp.ACLModifier(word, why) }
	switch {
	case text == "on" || text == "off":
		u.Off = text == "off"
	case text == "allkeys" || text == "~*" || text == "resetkeys":
		u.Rights.Keys = text != "resetkeys"
	case text == "allcommands" || text == "+@all" || text == "nocommands" || text == "-@all":
		u.Rights.Commands = text == "allcommands" || text == "+@all"
	case text == "allchannels" || text == "&*" || text == "resetchannels":
		u.Rights.Channels = text != "resetchannels"
	case text == "sanitize-payload" || text == "skip-sanitize-payload" || text == "clearselectors":
		return refuse(resp.ACLSyntax) // Rondo has neither payloads nor selectors
	case u.Name == DefaultUser && (text == "nopass" || text == "resetpass" || text == "reset" || password):
		return refuse(resp.ACLRequirePass)
	case text == "nopass":
		u.NoPass, u.Passwords = true, nil
	case text == "resetpass":
		u.NoPass, u.Passwords = false, nil
	case text == "reset":
		*u = User{Name: u.Name, Off: true}
	case password:
		if why := u.modifyPassword(word); why != "" {
			return refuse(why)
		}
	default:
		return refuse(resp.ACLSyntax)
	}
	return 1, ""
}

// modifyPassword applies the modifiers >password, <password, #hash and !hash. It returns why it did not; empty: it did.
func (u *User) modifyPassword(word []byte) (why string) {
	sum := sha256.Sum256(word[1:])
	if word[0] == '#' || word[0] == '!' {
		var ok bool
		if sum, ok = parseHash(word[1:]); !ok {
			return resp.ACLHash
		}
	}
	at := slices.Index(u.Passwords, sum)
	switch adds := word[0] == '>' || word[0] == '#'; {
	case adds && at < 0 && len(u.Passwords) >= maxPasswords:
		return resp.ACLPasswords
	case adds:
		if at < 0 {
			u.Passwords = append(u.Passwords, sum)
		}
		u.NoPass = false
	case at < 0:
		return resp.ACLNoPassword
	default:
		u.Passwords = slices.Delete(u.Passwords, at, at+1)
	}
	return ""
}

func parseHash(digits []byte) (sum [sha256.Size]byte, ok bool) {
	if len(digits) != 2*sha256.Size || strings.ToLower(string(digits)) != string(digits) {
		return sum, false
	}
	_, err := hex.Decode(sum[:], digits)
	return sum, err == nil
}

// modifyLevel applies the modifier level=. Its value is a level (ONE), levels by kind (READ ONE WRITE QUORUM, in one argument or
// several), or empty to remove the user's levels.
func (u *User) modifyLevel(first []byte, args [][]byte) (taken int, bad resp.Error) {
	words := bytes.Fields(first)
	if len(words) == 0 {
		u.Levels = consistency.Levels{}
		return 1, ""
	}
	for taken = 1; taken < len(args) && (isLevelKind(words[len(words)-1]) || len(words) == 2 && isLevelKind(args[taken])); taken++ {
		words = append(words, args[taken])
	}
	levels, bad := consistency.Levels{}.Parse(words)
	if bad != "" {
		return 0, resp.ACLModifier(args[0], strings.TrimPrefix(string(bad), "ERR "))
	}
	u.Levels = levels
	return taken, ""
}

func isLevelKind(word []byte) bool {
	return resp.EqualFold(word, "read") || resp.EqualFold(word, "write")
}
