package server

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/server/stats"
)

// Observer shows what a server is doing, for the admin API. Any goroutine may use it.
type Observer struct{ srv *Server }

// ObserverOf returns the observer of a server.
func ObserverOf(s *Server) Observer { return Observer{s} }

// Load is the figures of a server at one moment.
type Load struct {
	Since       time.Time // when the counts and CPUSeconds were zero: at the start, or at the last CONFIG RESETSTAT
	Commands    int64     // the sum over all users. Unlike total_commands_processed in INFO, it includes refused commands
	Errors      int64
	Latency     stats.Snapshot // of all commands, except those whose purpose is to wait
	MemoryBytes int64          // resident
	CPUSeconds  float64
	Keys        int64 // stored on this node, in all databases
	Clients     int
}

// Load returns the figures. Its cost does not depend on the number of clients or keys.
func (o Observer) Load() Load {
	s := o.srv
	l := Load{Commands: s.totals.Users.Commands(), Errors: s.totals.Errors.Load(), Clients: s.sessions.Count(), MemoryBytes: s.info.ResidentBytes()}
	l.Since, l.CPUSeconds = s.info.Counting()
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

// Prefixes returns the prefixes of the keyspace rules.
func (o Observer) Prefixes() (all [][]byte) {
	for _, rule := range o.srv.policy.Load().Rules {
		all = append(all, []byte(rule.Prefix))
	}
	return all
}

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

// Clients returns the number of clients that match a filter, and the n of them that matter most: first those with a backlog, then the least
// idle, and among these the clients with the most traffic. The empty filter matches all clients.
func (o Observer) Clients(n int, filter string) (top []Client, total int) {
	type ranked struct {
		s                      *session
		buffered, idle, volume int64
	}
	now, sessions := o.srv.nanos(), o.srv.sessions.shown()
	if filter != "" {
		filter = strings.ToLower(filter)
		sessions = slices.DeleteFunc(sessions, func(s *session) bool { return !s.matches(filter) })
	}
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

// matches reports whether the client's address, name, user or library contains a text, in any case. REQUIRES: text is in lower case.
func (s *session) matches(text string) bool {
	c := s.describe()
	fields := []string{c.addr, c.name, c.user, c.libName + " " + c.libVer}
	return slices.ContainsFunc(fields, func(field string) bool { return strings.Contains(strings.ToLower(field), text) })
}

func (s *session) bufferedBytes() int64 {
	query, _ := s.conn.QueryBuffer()
	return query + s.tx.shownBytes.Load() + s.conn.Unsent() + s.out.box.QueuedBytes()
}
