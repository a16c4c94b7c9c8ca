package node

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/consistency"
)

// CheckUsers returns the error for which a node would refuse the rules in the setting users. Package conf does not know their meaning.
func CheckUsers(cfg conf.Config) error {
	_, err := usersOf(cfg)
	return err
}

// usersOf returns the users in the settings.
func usersOf(cfg conf.Config) ([]acl.User, error) {
	var all []acl.User
	for _, in := range cfg.UserList() {
		u, err := userOf(in, userDefaults(cfg))
		if err != nil {
			return nil, fmt.Errorf("setting users: %s: %w", in.Name, err)
		}
		all = append(all, *u)
	}
	return all, nil
}

func userDefaults(cfg conf.Config) acl.Defaults {
	return acl.Defaults{AllChannels: cfg.ACLPubSubDefault == conf.AllChannels}
}

// userOf applies the rules of an entry to a user who is on, and then the entry's other fields. So the rule reset does not undo those.
func userOf(in conf.User, d acl.Defaults) (*acl.User, error) {
	levels, err := levelsOf(in.Read, in.Write)
	if err != nil {
		return nil, err
	}
	words := []string{"on", cmp.Or(in.Rules, "~* &* +@all")}
	if in.Hash != "" {
		words = append(words, "#"+in.Hash)
	}
	if in.NoPass {
		words = append(words, "nopass")
	}
	if in.Off {
		words = append(words, "off")
	}
	u := acl.NewUser(in.Name, d)
	u.NoPass = in.Name == acl.DefaultUser
	u, bad := u.Modified(bytes.Split([]byte(strings.Join(words, " ")), []byte(" ")), d)
	if bad != "" {
		return nil, fmt.Errorf("rules: %s", strings.TrimPrefix(string(bad), "ERR "))
	}
	u.Levels = levels.Or(u.Levels)
	return u, nil
}

// keyspacesOf returns the keyspace rules in the settings.
func keyspacesOf(cfg conf.Config) ([]server.KeyspaceRule, error) {
	var all []server.KeyspaceRule
	for _, in := range cfg.KeyspaceRules() {
		levels, err := levelsOf(in.Read, in.Write)
		if err != nil {
			return nil, fmt.Errorf("setting keyspaces: %s: %w", in.Prefix, err)
		}
		all = append(all, server.KeyspaceRule{Prefix: in.Prefix, Levels: levels, Conflict: in.Conflict})
	}
	return all, nil
}

// levelsOf parses two levels; an empty text means none.
func levelsOf(read, write string) (l consistency.Levels, err error) {
	for _, of := range []struct {
		text string
		to   *quorum.Choice
	}{{read, &l.Read}, {write, &l.Write}} {
		if of.text == "" {
			continue
		}
		if *of.to, err = quorum.Parse([]byte(of.text)); err != nil {
			return l, err
		}
	}
	return l, nil
}
