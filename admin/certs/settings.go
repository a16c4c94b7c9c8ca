package certs

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/conf"
)

const nodeSettings = `# The configuration of one node. Start the node with: rondo server --config rondo.yml

# The data is in /var/lib/rondo if this file is in /etc/rondo, and otherwise in "data" beside this file.
dir: %[3]s

# The port for clients. The node also listens on this port + 1000 (forwarding), + 10000 (peer), + 11000 (gossip) and + 12000 (admin).
listen: %[1]q

# The host at which clients and other nodes reach this node. node.crt is valid only for this host.
advertise: %[2]q
peer-advertise: %[5]q

# The rack or availability zone. Set it before the first start.
%[4]s

# The datacenter. To name it after the first start, use rondo admin ring plan --dc.
# dc: eu

`

const sharedSettings = `# The settings below are the same on all nodes.

# Gossip addresses. The first nodes have them as "founders". A node that is added later has them as "join".
founders: %q

# Links between nodes: the key encrypts gossip, and the directory has node.crt, node.key and ca.crt.
gossip-key: %q
peer-tls: ${config-dir}

# TLS for clients and for the admin port. Only the health checks work without it.
tls:
  cert: ${config-dir}/node.crt
  key: ${config-dir}/node.key
  required: yes
  admin-required: yes
  # With the next line, clients also need a certificate from "rondo cert client".
  # client-ca: ${config-dir}/ca.crt

# The password of the default user, who may do everything.
requirepass: %q
`

// userRules are the rights of a user that Create makes: all but the administration of the server.
const userRules = "~* &* +@all -@admin +role" // some clients of Sentinel check their master with ROLE

func nodeText(n Node, shared string) []byte {
	dir, rack := conf.DataDir, "# rack: zone-a"
	if n.dir != "" {
		dir = strconv.Quote(n.dir)
	}
	if n.Rack != "" {
		rack = "rack: " + strconv.Quote(n.Rack)
	}
	return append(fmt.Appendf(nil, nodeSettings, cmp.Or(n.bind, n.listen()), cmp.Or(n.advertise, n.Host), dir, rack, cmp.Or(n.peerAdvertise, n.Host)), n.own+shared...)
}

// ownSettings returns the names of the settings in c that the nodes cannot share.
func ownSettings(c conf.Config, nodes []Node) []string {
	names := []string{"dir", "listen", "advertise", "peer-advertise", "sentinel-advertise", "sentinel-data-advertise", "sentinel-replica-advertise",
		"cluster.replica-advertise", "name", "rack", "accept-data-loss", "recover-access"}
	for _, name := range []string{"forward", "peer", "admin", "cluster.replica-listen", "sentinel", "sentinel-data", "sentinel-replica"} {
		s, _ := conf.Lookup(name)
		if host, _, err := net.SplitHostPort(s.Get(c)); err == nil && (OnOneMachine(nodes) || !existsEverywhere(host)) {
			names = append(names, name)
		}
	}
	return names
}

// existsEverywhere reports whether every machine can bind a host.
func existsEverywhere(host string) bool {
	return host == "" || net.ParseIP(host).IsUnspecified() || Node{Host: host}.isLoopback()
}

// addedSettings returns the text of the operator's file of shared settings, in a form that can follow sharedText.
func addedSettings(path string, nodes []Node) (string, error) {
	if path == "" {
		return "", nil
	}
	// Settings such as tls.client-ca are valid only beside the certificate that sharedText names.
	if _, err := conf.Load(nil, path, []string{"RONDO_TLS_CERT=node.crt", "RONDO_TLS_KEY=node.key"}); err != nil {
		return "", err
	}
	l, _ := conf.Load(nil, path, nil) // only for the sources of its settings
	for _, name := range append(ownSettings(l.Config, nodes), "replace", "founders", "join", "gossip", "gossip-key", "peer-tls",
		"tls.cert", "tls.key", "tls.required", "tls.admin-required", "requirepass", "users", "sentinel") {
		if conf.IsGiven(l.Source(name)) {
			return "", fmt.Errorf("%s: remove %s, because this command sets it, or it differs from node to node", l.Source(name), name)
		}
	}
	if !slices.ContainsFunc(conf.Settings(), func(s conf.Setting) bool { return conf.IsGiven(l.Source(s.Name)) }) {
		return "", nil
	}
	text, err := conf.Edited(path, nil, nil)
	return "\n# From rondo cert create --settings.\n" + string(text), err
}

func gossipList(nodes []Node) string {
	var gossip []string
	for _, n := range nodes {
		gossip = append(gossip, n.gossip)
	}
	return strings.Join(gossip, ",")
}

func newGossipKey() string {
	var key [32]byte
	_, _ = rand.Read(key[:]) // it never fails
	return fmt.Sprintf("%x", key)
}

// sharedText returns the settings of all nodes, with a new gossip key. passwords are by user.
func sharedText(founders []Node, users []string, passwords map[string]string) string {
	text := fmt.Sprintf(sharedSettings, gossipList(founders), newGossipKey(), passwords[DefaultUser])
	if !slices.ContainsFunc(founders, func(n Node) bool { return !n.sentinel }) {
		text += "\n# For clients with Sentinel support. A node then also listens on its port + 20000, + 21000 and + 22000.\nsentinel: on\n"
	}
	if len(users) > 0 {
		text += "\n# Users for applications, with the SHA-256 hashes of their passwords. They may use all keys, and no admin commands.\nusers:\n"
	}
	for _, name := range users {
		text += fmt.Sprintf("  - {name: %q, rules: %q, hash: \"%x\"}\n", name, userRules, sha256.Sum256([]byte(passwords[name])))
	}
	return text
}
