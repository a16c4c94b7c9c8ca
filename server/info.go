package server

import (
	"runtime/debug"
	"slices"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/info"
)

// infoCommand is INFO [section ...].
func infoCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	req := s.srv.infoRequest(args, s.mode, s.port)
	_, req.TCPPort = listenAddr(s.shown)
	req.ClusterPort, req.Replication = !s.seesWhole(), s.replication()
	req.ClusterPort = req.ClusterPort && !s.hidesCluster(req.Sections)
	if s.mode == plainMode {
		req.Databases = s.srv.keys.DatabasesAnywhere
	}
	return s.srv.info.Info(req)
}

// hidesCluster reports whether a standalone node must deny being a cluster, because a copy tool would take only database 0.
// INFO without sections never does: old cluster clients of redis-py begin with it.
func (s *session) hidesCluster(sections [][]byte) bool {
	if len(sections) == 0 || s.fetchedMap != 0 || !s.exec.Topology.Standalone() {
		return false
	}
	all := s.srv.keys.Databases()
	return slices.ContainsFunc(all[1:], func(db keyspace.Database) bool { return db.Keys > 0 })
}

// infoRequest returns the request for an INFO of a connection to port that is in mode m.
func (s *Server) infoRequest(args [][]byte, m, port mode) info.Request {
	settings := s.live.Load()
	_, tcpPort := listenAddr(s.opt.mainListener(port))
	return info.Request{
		Sections: args[1:], ClusterMode: m == clusterMode, TCPPort: tcpPort,
		MaxClients: settings.MaxClients, Memory: settings.Memory, Levels: s.policy.Load().Defaults,
		DatabaseCount: s.node.Databases(),
		Percentiles:   settings.LatencyTracking.shown(),
	}
}

// infoSources returns the parts of the server that have figures.
func (s *Server) infoSources() info.Sources {
	o, built := &s.opt, BuiltFrom()
	src := info.Sources{
		Program: info.Program{
			Version: o.Version, RedisVersion: ReportedVersion(), Commit: built.Commit, Modified: built.Modified,
			ConfigFile: o.ConfigFile,
		},
		Node: o.Node, Keys: o.Keys, Topology: o.Topology, Replication: asFields(o.ReplicationInfo),
		Store: info.Store{Figures: asFields(o.EngineInfo), OffHeapBytes: o.OutsideMemory, Writable: o.Writable},
		Conns: s.conns, Clients: &s.sessions, Hub: s.hub, Tracker: s.tracker, Scripts: o.Scripts,
		Totals: &s.totals, Levels: &s.levels, Admission: s.gateStats, ClientMemory: s.clientMemory.Usage,
	}
	if o.Config != nil {
		src.Config = asFields(o.Config.Items)
	}
	for _, e := range s.table.all {
		src.Commands = append(src.Commands, info.Command{Command: e.cmd, Stats: &e.stats})
	}
	return src
}

// asFields converts a function of Options, which may be nil.
func asFields[T Figure | ConfigItem](list func() []T) info.Fields {
	if list == nil {
		return nil
	}
	return func() (fields []info.Field) {
		for _, item := range list() {
			fields = append(fields, info.Field(item))
		}
		return fields
	}
}

// sample updates the figures that need a history, until the server closes.
func (s *Server) sample() {
	s.info.RecordStartup()
	s.every(info.SampleInterval, func() {
		s.hotKeys.Tick(s.nanos())
		s.totals.Users.Prune(func(name string) bool { return s.users.Get(name) != nil })
		s.info.Sample()
	})
}

// Source names the source of this program, as the Go tool records it when it builds in a git checkout.
type Source struct {
	Commit   string // in hex; empty: not recorded
	Modified bool   // there were uncommitted changes
}

// BuiltFrom returns the source of this program.
func BuiltFrom() (s Source) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return s
	}
	for _, set := range info.Settings {
		switch set.Key {
		case "vcs.revision":
			s.Commit = set.Value
		case "vcs.modified":
			s.Modified = set.Value == "true"
		}
	}
	return s
}

func memoryDoctor(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(s.srv.info.MemoryDoctor())
}

func memoryMallocStats(*session, *resp.Command, [][]byte) resp.Value {
	return resp.BulkString("Stats not supported for the current allocator")
}

func memoryPurge(*session, *resp.Command, [][]byte) resp.Value {
	debug.FreeOSMemory()
	return resp.OK()
}

func memoryStats(s *session, _ *resp.Command, _ [][]byte) resp.Value { return s.srv.info.MemoryStats() }

// lastsaveCommand returns the time of the start, like a Redis that has never taken a snapshot. Rondo takes none.
func lastsaveCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(s.srv.conns.Started().Unix())
}
