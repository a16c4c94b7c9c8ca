package node

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/consistency"
)

// needsCertificate reports whether the client ports admit only clients with a certificate.
func needsCertificate(cfg conf.Config) bool { return cfg.TLSRequired && cfg.TLSClientCA != "" }

// newAdminToken leaves a new secret for rondo admin in the data directory, and returns it. It is empty if there is none.
func (n *Node) newAdminToken() string {
	if n.admin == "" {
		return ""
	}
	token := rand.Text()
	if err := engine.WriteNote(n.store, adminapi.TokenFile, token); err != nil {
		n.log.Warn("rondo admin needs a password on this machine too, because its token cannot be written", "reason", err)
		return ""
	}
	return token
}

// joinRules sets what a node shows when it joins, and what it demands of joining nodes. With a gossip key or a certificate for links, a
// node need not prove a password. See docs/design/access.md#joining-nodes.
func (n *Node) joinRules(cfg conf.Config, o *peer.Options) error {
	trusted := cfg.GossipKey != "" || cfg.PeerTLS != ""
	if n.state.Joining() { // a member shows nothing, because it dials whoever asks to join
		listed, err := usersOf(cfg)
		if err != nil {
			return err
		}
		own := acl.NewUsers(acl.Options{Own: listed, RequirePass: cfg.RequirePass})
		o.Protection = peer.Protection{Password: !own.Open(), Certificates: needsCertificate(cfg)}
		if !trusted {
			o.Passwords, _ = own.AdminPasswords()
		}
	}
	o.Demand = func() peer.Demand {
		srv := n.serving.Load()
		d := peer.Demand{Unknown: srv == nil, Open: trusted}
		d.Protection.Certificates = needsCertificate(*n.settings.current())
		if srv == nil {
			return d
		}
		d.Protection.Password = !server.LoginsOf(srv).Open()
		if !trusted && !d.Protection.Certificates {
			d.Passwords, d.Open = server.LoginsOf(srv).AdminPasswords()
		}
		return d
	}
	return nil
}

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
