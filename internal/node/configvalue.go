package node

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

// configValue is a value of the node's configuration that a command can override: a ring-wide setting, or one part of a user.
type configValue struct {
	record string // the name of the record that overrides it
	text   string
	// implied means that the configuration does not name the value. Then a difference from the last start is no edit: a node that has
	// lost its file must not reset the cluster.
	implied bool

	row  conf.Setting // of a setting
	user *acl.User    // nil for a setting
	part userPart
}

// userPart is a part of a user that is edited by itself. So new rules in the file do not bring back a password that a command has removed.
type userPart struct {
	name string
	text func(*acl.User) string
	copy func(to, from *acl.User)
}

const passwordsPart = "passwords"

func userParts() []userPart {
	return []userPart{
		{
			passwordsPart, func(u *acl.User) string { return fmt.Sprintf("%t %x", u.NoPass, u.Passwords) },
			func(to, from *acl.User) { to.NoPass, to.Passwords = from.NoPass, from.Passwords },
		},
		{"off", func(u *acl.User) string { return fmt.Sprint(u.Off) }, func(to, from *acl.User) { to.Off = from.Off }},
		{"rights", func(u *acl.User) string { return u.Rights.String() }, func(to, from *acl.User) { to.Rights = from.Rights }},
		{"levels", func(u *acl.User) string { return u.Levels.Words() }, func(to, from *acl.User) { to.Levels = from.Levels }},
	}
}

// configValues returns the values of a configuration, by the name of their record and part. These keys and the texts are fingerprinted
// on the disk, so a release that changes their form must rename configState.
func configValues(cfg conf.Config, given func(setting string) bool) (map[string]configValue, error) {
	values := map[string]configValue{}
	for _, row := range conf.Settings() {
		if row.Ring && row.Runtime && row.Name != acl.PasswordRecord && given(row.Name) && !cfg.KeepsLocal(row.Name) {
			values[row.Name] = configValue{record: row.Name, text: row.Get(cfg), row: row}
		}
	}
	listed, err := usersOf(cfg)
	if err != nil {
		return nil, err
	}
	cfg.ACLPubSubDefault = conf.ResetChannels // a change of this setting is no edit of a user
	neutral, err := usersOf(cfg)
	if err != nil {
		return nil, err
	}
	texts := acl.NewUsers(acl.Options{Own: neutral, RequirePass: cfg.RequirePass})
	listsDefault := slices.ContainsFunc(listed, func(u acl.User) bool { return u.Name == acl.DefaultUser })
	for _, u := range acl.NewUsers(acl.Options{Own: listed, RequirePass: cfg.RequirePass}).All() {
		for _, part := range userParts() {
			v := configValue{record: acl.UserRecord + u.Name, text: part.text(texts.Get(u.Name)), user: u, part: part}
			if u.Name == acl.DefaultUser && part.name == passwordsPart {
				v.record, v.implied = acl.PasswordRecord, u.NoPass
			} else if u.Name == acl.DefaultUser {
				v.implied = !listsDefault
			}
			values[v.record+" "+part.name] = v
		}
	}
	return values, nil
}

// override returns what commands have made of the value, and whether they have touched its record.
func (v configValue) override(seen *catalog.Snapshot) (text string, found bool) {
	if v.user == nil {
		return seen.Get(catalog.Settings, v.record)
	}
	u, found := acl.Recorded(seen, v.record)
	if u == nil {
		return "deleted", found
	}
	return v.part.text(u), true
}

// putUserParts adds edited parts of one user's record to a change. Only new passwords bring a deleted user back.
func putUserParts(edits catalog.Edits, seen *catalog.Snapshot, parts []configValue) {
	record, configured := parts[0].record, parts[0].user
	u, _ := acl.Recorded(seen, record)
	if u != nil {
		for _, v := range parts {
			v.part.copy(u, configured)
		}
		acl.PutUser(edits, seen, record, *u)
	} else if slices.ContainsFunc(parts, func(v configValue) bool { return v.part.name == passwordsPart }) {
		acl.PutUser(edits, seen, record, *configured)
	}
}
