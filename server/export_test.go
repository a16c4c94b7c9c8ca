package server

import (
	"net"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/info"
	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/server/stats"
)

// This file exports private names to package server_test. Package servertest imports this package, so only those tests can start a server.

const (
	BacklogUnit      = backlogUnit
	ClientPageBytes  = clientPageBytes
	DirectBulk       = directBulk
	LocalReplyBytes  = localReplyBytes
	ManyKeys         = manyKeys
	MaxExports       = maxExports
	MigrateBatchKeys = migrateBatchKeys
	RefreshEvery     = refreshEvery
	UnknownValue     = unknownValue
	ErrNotAnswered   = errNotAnswered

	ClusterMode, PlainMode = clusterMode, plainMode
)

type (
	Mode    = mode
	Session = session
)

var (
	ArgsOf      = argsOf
	OwnersSince = ownersSince
	ReadClock   = readClock
)

func (s *Server) Settings() Settings               { return *s.live.Load() }
func (s *Server) Nanos() int64                     { return s.nanos() }
func (s *Server) Conns() *conn.Group               { return s.conns }
func (s *Server) ClientMemory() *quota.Pool        { return s.clientMemory }
func (s *Server) Gate() *admission.Gate            { return s.gate }
func (s *Server) HotKeys() *stats.HotKeys          { return &s.hotKeys }
func (s *Server) InfoSources() info.Sources        { return s.infoSources() }
func (s *Server) ScriptServices() command.Services { return s.scriptServices() }
func (s *Server) Sessions() *sessionSet            { return &s.sessions }
func (s *Server) HasEvents() bool                  { return s.events.Classes() != 0 }
func (s *Server) SetExports(n int32)               { s.exports.Store(n) }
func (s *Server) ObserveTopology()                 { s.history() }

// AgePromotions makes every promotion in the slot map seem an hour older.
func (s *Server) AgePromotions() {
	s.oldMaps.nanos = func() int64 { return s.nanos() + int64(time.Hour) }
}

// SampleKeys returns a function that samples the keys of one command.
func (s *Server) SampleKeys(args [][]byte) func() {
	sampler, e := keySampler{&s.hotKeys, 1}, s.table.find(args[0])
	return func() { sampler.command(e, 0, args) }
}

// CountUses returns a function that counts the uses of the keys of one command.
func (s *Server) CountUses(args [][]byte) func() {
	counter, steps := useCounter{evictor: s.node.Evictor()}, []*step{{e: s.table.find(args[0])}}
	steps[0].Args = args
	return func() { counter.chunk(steps) }
}

// ExpectedReply returns the bytes that a new client reserves for the reply to a command.
func (s *Server) ExpectedReply(clientID int64, words ...string) int64 {
	c, args := s.NewSession(plainMode), argsOf(words)
	c.id = clientID
	return c.expectedReply(s.table.find(args[0]), args)
}

// NewSession returns a session without a socket, for tests that hand it their batches themselves.
func (s *Server) NewSession(m mode) *session { return newSession(s, m, s.conns.Wrap(sink{})) }

// sink is a connection that discards what is written to it.
type sink struct{ net.Conn }

func (sink) Write(p []byte) (int, error)      { return len(p), nil }
func (sink) SetWriteDeadline(time.Time) error { return nil }
func (sink) RemoteAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (sink) LocalAddr() net.Addr              { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

func (t *sessionSet) All() []*session        { return t.all() }
func (t *sessionSet) Find(id int64) *session { return t.find(id) }

func (s *session) ID() int64                  { return s.id }
func (s *session) Addr() string               { return s.addr }
func (s *session) Conn() *conn.Conn           { return s.conn }
func (s *session) Blocked() bool              { return s.blocked.active.Load() }
func (s *session) WaitsForKey() bool          { return s.blocked.waitsForKey() }
func (s *session) Monitors() bool             { return s.srv.monitors.Has(s.id) }
func (s *session) ExemptFromMemoryLimits()    { s.buffers.SetExempt(true) }
func (s *session) LastCommand() *resp.Command { return s.lastCmd.Load() }

// ServeNow serves a batch.
func (s *session) ServeNow(batch [][][]byte) conn.Outcome { return s.Serve(batch, s.srv.nanos()) }

// SessionMemory is clientMemory with exported fields.
type SessionMemory struct {
	Query, Room, Multi, Output, Total, FD int64
	Writing                               bool
}

func (s *session) Memory() SessionMemory {
	m := s.memory()
	return SessionMemory{Query: m.query, Room: m.room, Multi: m.multi, Output: m.output, Total: m.total, FD: m.fd, Writing: m.writing}
}

// StartedAt changes when the node of a log has started.
func (l *LogSyncer) StartedAt(t time.Time) *LogSyncer {
	l.started = t
	return l
}
