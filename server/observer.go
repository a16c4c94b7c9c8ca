package server

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondokv/rondo/server/stats"
)

// Observer shows what a server is doing, for the admin API. Any goroutine may use it.
type Observer struct{ srv *Server }

// ObserverOf returns the observer of a server.
func ObserverOf(s *Server) Observer { return Observer{s} }

// Load is the figures of a server at one moment. Counts are totals since the start, or since CONFIG RESETSTAT.
type Load struct {
	Commands, Errors int64
	Latency          stats.Snapshot // of all commands, except those whose purpose is to wait
	MemoryBytes      int64          // resident
	CPUSeconds       float64
	Keys             int64 // stored on this node, in all databases
	Clients          int
}

// Load returns the figures. Its cost does not depend on the number of clients or keys.
func (o Observer) Load() Load {
	s := o.srv
	l := Load{Commands: s.totals.Commands.Load(), Errors: s.totals.Errors.Load(), Clients: s.sessions.Count()}
	l.MemoryBytes, l.CPUSeconds = s.info.Process()
	for _, e := range s.table.all {
		if e.stats.Calls.Load() > 0 && !e.onlyWaits() {
			l.Latency.Merge(&e.stats.Latency)
		}
	}
	for _, db := range s.keys.Databases() {
		l.Keys += max(db.Keys, 0)
	}
	return l
}

// Users returns the counts of each user, sorted by name.
func (o Observer) Users() []stats.UserCount { return o.srv.totals.Users.All() }

// Backlog returns how many connections wait for admission, and how long the oldest waiting command has waited.
func (o Observer) Backlog() (clients int, wait time.Duration) {
	s := o.srv.gateStats()
	return s.Waiting, s.Wait
}

// Slow returns the newest n entries of SLOWLOG, newest first.
func (o Observer) Slow(n int) []stats.SlowEntry { return o.srv.slowlog.Newest(n) }

// HotKeys returns the n keys for which this node's clients send the most commands. The first call starts the sampling, and returns none.
func (o Observer) HotKeys(n int) []stats.HotKey { return o.srv.hotKeys.Top(o.srv.nanos(), n) }

// Client is a part of a client's line in CLIENT LIST.
type Client struct {
	ID                      int64
	Addr, Name, User        string
	Library, LibraryVersion string
	DB                      int
	Command, Flags          string
	AgeSeconds, IdleSeconds int64
	BytesIn, BytesOut       int64
	BufferedBytes           int64 // unfinished commands, queued commands and unread replies
}

// backlogUnit is the step in which the buffered bytes of clients are compared. Smaller differences mean nothing.
const backlogUnit = 64 << 10

// Clients returns the number of clients, and the n clients that matter most: first those with a backlog, then the least idle, and among these
// the clients with the most traffic.
func (o Observer) Clients(n int) (top []Client, total int) {
	type ranked struct {
		s                      *session
		buffered, idle, volume int64
	}
	now, sessions := o.srv.nanos(), o.srv.sessions.shown()
	all := make([]ranked, len(sessions))
	for i, s := range sessions {
		idle := max(now-s.conn.LastRead(), 0) / int64(time.Second)
		all[i] = ranked{s, s.bufferedBytes(), idle, s.conn.BytesIn() + s.conn.BytesOut()}
	}
	slices.SortFunc(all, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(b.buffered/backlogUnit, a.buffered/backlogUnit), cmp.Compare(a.idle, b.idle),
			cmp.Compare(b.volume, a.volume), cmp.Compare(a.s.id, b.s.id))
	})
	for _, r := range all[:min(n, len(all))] {
		c := r.s.describe()
		top = append(top, Client{
			ID: c.id, Addr: c.addr, Name: c.name, User: c.user, Library: c.libName, LibraryVersion: c.libVer, DB: c.db, Command: c.cmd, Flags: c.flags,
			AgeSeconds: c.age, IdleSeconds: c.idle, BytesIn: r.s.conn.BytesIn(), BytesOut: r.s.conn.BytesOut(), BufferedBytes: r.buffered,
		})
	}
	return top, len(all)
}

func (s *session) bufferedBytes() int64 {
	query, _ := s.conn.QueryBuffer()
	return query + s.tx.shownBytes.Load() + s.conn.Unsent() + s.out.box.QueuedBytes()
}
