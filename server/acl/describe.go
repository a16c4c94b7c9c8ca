package acl

import (
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

func (u *User) flags() []string {
	flags := []string{"on"}
	if u.Off {
		flags[0] = "off"
	}
	if u.NoPass {
		flags = append(flags, "nopass")
	}
	switch u.Payloads {
	case PayloadsSanitize:
		flags = append(flags, "sanitize-payload")
	case PayloadsSkip:
		flags = append(flags, "skip-sanitize-payload")
	}
	return flags
}

func (u *User) hashes() (hashes []string) {
	for i := range u.Passwords {
		hashes = append(hashes, hex.EncodeToString(u.Passwords[i][:]))
	}
	return hashes
}

// Describe returns the user as the modifiers of ACL SETUSER that would make it.
func (u *User) Describe() string {
	words := u.flags()
	for _, h := range u.hashes() {
		words = append(words, "#"+h)
	}
	words = append(words, u.Rights.String())
	if level := u.Levels.Words(); level != "" {
		words = append(words, "level="+level)
	}
	if u.Rate > 0 {
		words = append(words, u.rateWord())
	}
	return strings.Join(words, " ")
}

func (u *User) rateWord() string { return rateModifier + strconv.Itoa(u.Rate) }

// Reply is ACL GETUSER.
func (u *User) Reply() resp.Value {
	var f resp.Fields
	f.Add("flags", resp.Set(resp.BulkStrings(u.flags())...))
	f.Add("passwords", resp.Array(resp.BulkStrings(u.hashes())...))
	all, limited := u.Rights.Describe(), u.Rights.LimitsDatabases()
	f = append(f, selectorFields(all[0], limited)...)
	var selectors []resp.Value
	for _, d := range all[1:] {
		selectors = append(selectors, resp.Map(selectorFields(d, limited)...))
	}
	f.Add("selectors", resp.Array(selectors...))
	f.Text("level", u.Levels.Words())
	if u.Rate > 0 {
		f.Add("rate", resp.Int(int64(u.Rate)))
	}
	return resp.Map(f...)
}

func selectorFields(d rights.Description, withDatabases bool) (f resp.Fields) {
	f.Text("commands", d.Commands)
	f.Text("keys", d.Keys)
	f.Text("channels", d.Channels)
	if withDatabases {
		f.Text("databases", d.Databases)
	}
	return f
}
