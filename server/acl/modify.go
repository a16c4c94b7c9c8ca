package acl

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/rights"
)

// maxPasswords limits the passwords of a user, since AUTH compares all of them.
const maxPasswords = 64

const (
	rateModifier = "rate="
	maxRate      = 1_000_000_000
)

// Modified returns a copy of the user with the modifiers of ACL SETUSER applied, or the reply to the first wrong modifier.
func (u *User) Modified(modifiers [][]byte, d Defaults) (*User, resp.Error) {
	if strings.ContainsAny(u.Name, " \x00\t\r\n\v\f") {
		return nil, resp.ErrUserName
	}
	modifiers, bad := joinSelectors(modifiers)
	if bad != "" {
		return nil, bad
	}
	next, editor := *u, u.Rights.Edit(d.AllChannels)
	next.Passwords = slices.Clone(u.Passwords)
	for len(modifiers) > 0 {
		n, bad := next.modify(editor, modifiers)
		if bad != "" {
			return nil, bad
		}
		modifiers = modifiers[n:]
	}
	next.Rights = editor.Rights()
	return &next, ""
}

// joinSelectors makes one modifier of each selector that was sent as several arguments. As in Redis, an unfinished selector is dropped if
// another such selector begins.
func joinSelectors(args [][]byte) (joined [][]byte, bad resp.Error) {
	open := -1 // the index of the unfinished selector's first argument
	for i, arg := range args {
		switch ends := bytes.HasSuffix(arg, []byte(")")); {
		case !ends && bytes.HasPrefix(arg, []byte("(")):
			open = i
		case open < 0:
			joined = append(joined, arg)
		case ends:
			joined, open = append(joined, bytes.Join(args[open:i+1], []byte(" "))), -1
		}
	}
	if open >= 0 {
		return nil, resp.UnmatchedSelector(args[open])
	}
	return joined, ""
}

// modify applies the first modifier, and returns how many arguments it took.
func (u *User) modify(editor *rights.Editor, args [][]byte) (taken int, bad resp.Error) {
	word, why := args[0], ""
	switch text := resp.Lower(word); {
	case text == "":
	case strings.HasPrefix(text, "level="):
		return u.modifyLevel(word[len("level="):], args)
	case strings.HasPrefix(text, rateModifier):
		why = u.modifyRate(text[len(rateModifier):])
	case text == "on" || text == "off":
		u.Off = text == "off"
	case text == "sanitize-payload":
		u.Payloads = PayloadsSanitize
	case text == "skip-sanitize-payload":
		u.Payloads = PayloadsSkip
	case text == "nopass" || text == "resetpass":
		u.NoPass, u.Passwords = text == "nopass", nil
	case text == "reset":
		*u = User{Name: u.Name, Off: true, Payloads: PayloadsSanitize}
		editor.Reset()
	case strings.IndexAny(text, "><#!") == 0:
		why = u.modifyPassword(word)
	default:
		why = editor.Apply(word)
	}
	if why != "" {
		return 0, resp.ACLModifier(word, why)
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

// modifyRate applies the modifier rate=. An empty value and 0 remove the limit. It returns why it did not; empty: it did.
func (u *User) modifyRate(value string) (why string) {
	n, ok := resp.ParseInt([]byte(cmp.Or(value, "0")))
	if !ok || n < 0 || n > maxRate {
		return "The rate must be a number of commands a second, from 0 to " + strconv.Itoa(maxRate)
	}
	u.Rate = int(n)
	return ""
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
