package info

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/stats"
)

// Request is one call of INFO.
type Request struct {
	Sections [][]byte // the arguments

	ClusterMode bool // the connection is served as by a node of a Redis Cluster
	ClusterPort bool // the client has connected to the cluster port, and has selected no other database than 0
	TCPPort     int

	Replication

	// InScript leaves out the section Ring. That section locks partitions, and a script holds such locks already.
	InScript bool
	// Databases may replace that of Sources.Keys.
	Databases func() [object.DBCount]keyspace.Database
	// Pending is what the writes of the calling script add to the counts of keys.
	Pending [object.DBCount]command.KeyCounts

	// The server's current settings.
	MaxClients    int
	DatabaseCount int
	Memory        evict.Limit
	Levels        consistency.Levels
	Percentiles   []float64 // of the section Latencystats
}

// Replication is the role of the client's port. The zero value is a master without replicas.
type Replication struct {
	// MasterHost and MasterPort are set if the client takes the node for a replica of that master.
	MasterHost string
	MasterPort int
	ReadOnly   bool // that replica refuses writes

	Replica *topology.Replica // of a master; nil: none
	Offset  int64
}

// Info returns the reply to INFO.
func (r *Reporter) Info(req Request) resp.Value {
	want := chooseSections(req.Sections)
	chosen := slices.DeleteFunc(sections(), func(s section) bool { return !want(s) || req.InScript && s.title == "Ring" })
	out := reply{Reporter: r, Request: req}
	for _, s := range chosen {
		out.Section(s.title)
		s.write(&out)
	}
	return resp.Verbatim(out.String())
}

// reply writes the sections for one Request.
type reply struct {
	stats.InfoWriter
	*Reporter
	Request
}

// section is one section of INFO.
type section struct {
	title string
	// byDefault: shown by INFO without arguments.
	byDefault bool
	write     func(*reply)
}

// sections returns the sections of INFO in order. A section's name is its title in lower case.
func sections() []section {
	return []section{
		{"Server", true, (*reply).server},
		{"Clients", true, (*reply).clients},
		{"Memory", true, (*reply).memory},
		{"Persistence", true, (*reply).persistence},
		{"Stats", true, (*reply).stats},
		{"Replication", true, (*reply).replication},
		{"CPU", true, (*reply).cpu},
		{"Modules", true, (*reply).modules},
		{"Commandstats", false, (*reply).commandStats},
		{"Errorstats", true, (*reply).errorStats},
		{"Latencystats", false, (*reply).latencyStats},
		{"Cluster", true, (*reply).cluster},
		{"Keyspace", true, (*reply).keyspace},
		{"Rondo", true, (*reply).rondo},
		{"Ring", true, (*reply).ring},
		{"Consistency", true, (*reply).consistency},
	}
}

// chooseSections returns which sections the arguments of INFO select. Unknown names select none.
func chooseSections(names [][]byte) func(section) bool {
	all, byDefault := false, len(names) == 0
	var chosen []string
	for _, n := range names {
		switch name := resp.Lower(n); name {
		case "all", "everything":
			all = true
		case "default":
			byDefault = true
		default:
			chosen = append(chosen, name)
		}
	}
	return func(s section) bool {
		return all || byDefault && s.byDefault || slices.Contains(chosen, strings.ToLower(s.title))
	}
}
