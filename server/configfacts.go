package server

import (
	"strconv"
	"strings"
)

// fact is a setting of Redis that Rondo lacks, with the value that describes how Rondo behaves. Frameworks set such settings when
// they start, mostly to that very value.
type fact struct {
	ConfigItem
	fixed bool // not changeable at run time in Redis either
}

// holds reports whether CONFIG SET may answer OK: only if the value is the one that holds already.
func (f fact) holds(value string) bool {
	if f.Value == "0" { // also written as 0b, 0kb, 0mb or 0gb
		value = strings.TrimRight(strings.ToLower(value), "bgkm")
	}
	return !f.fixed && strings.EqualFold(value, f.Value)
}

// facts returns the facts for the client's port.
func (s *session) facts() []fact {
	clusterEnabled := "no"
	if !s.seesWhole() {
		clusterEnabled = "yes"
	}
	master := ""
	if s.role == clusterReplicaRole {
		r := s.replication()
		master = r.MasterHost + " " + strconv.Itoa(r.MasterPort)
	}
	host, port := listenAddr(s.shown)
	changeable := func(name, value string) fact { return fact{ConfigItem{name, value}, false} }
	fixed := func(name, value string) fact { return fact{ConfigItem{name, value}, true} }
	return []fact{
		changeable("appendonly", "yes"), // every write is logged before it is answered
		changeable("bind", host),
		fixed("cluster-enabled", clusterEnabled),
		fixed("databases", strconv.Itoa(databases)),
		changeable("key-load-delay", "0"), // a start loads no keys
		changeable("maxmemory", "0"),      // the data is on disk, so memory does not limit it
		changeable("maxmemory-clients", "0"),
		changeable("maxmemory-policy", "noeviction"),
		changeable("min-replicas-to-write", "0"), // the setting consistency.write takes its place
		changeable("min-slaves-to-write", "0"),
		changeable("port", strconv.Itoa(port)),
		fixed("replicaof", master),
		changeable("save", ""), // there are no snapshots, so none can fail and stop writes
		fixed("slaveof", master),
		changeable("stop-writes-on-bgsave-error", "no"),
	}
}
