package redisconf

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondokv/rondo/conf"
)

// FlagAdvice says what to do in place of a flag of redis-server, given without its dashes. It returns "" for any other name, and for
// a flag that Rondo has too.
func FlagAdvice(name string) string {
	key := currentName(name)
	switch key {
	case "port", "bind":
		return "Use --listen HOST:PORT, such as --listen 127.0.0.1:6380."
	case "tls-port":
		return "Use --tls.cert and --tls.key. The port of --listen then accepts TLS."
	case "tls-auth-clients":
		return "To require client certificates, use --tls.client-ca."
	case "cluster-announce-ip", "cluster-announce-hostname", "cluster-announce-port", "cluster-announce-tls-port":
		return "Use --advertise HOST:PORT."
	case "cluster-enabled":
		return "For a cluster, use --founders or --join, or try rondo dev. To look like a single Redis, use --cluster.commands=false."
	case "appendonly", "save":
		return "Remove it: Rondo stores every write on disk, and --durability says when it syncs."
	case "user", "aclfile", "rename-command":
		return "Use the setting users: see docs/security.md#users."
	case "include":
		return "Use --config with one YAML file."
	}
	if s, ok := conf.Lookup(key); ok && s.Redis == name && s.Name != name {
		return "Use --" + s.Name + "."
	}
	o := findOther(key)
	// A pattern such as cluster-* also matches Rondo's own settings when they are misspelt.
	if o == nil || !slices.Contains(strings.Fields(o.names), key) && conf.Suggest(name) != "" {
		return ""
	}
	return cmp.Or(o.manual, "Remove it. "+o.unneeded)
}
