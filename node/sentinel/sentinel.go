package sentinel

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
)

const (
	// updateEvery is how often a Sentinel reads the status of its node.
	updateEvery = 100 * time.Millisecond
	// warnEvery is how often a full Sentinel port is logged.
	warnEvery = time.Minute
)

// Options are the parameters of Start.
type Options struct {
	Name      string      // of the master
	Self      choice.Node // this node as it is announced
	Anonymous bool        // clients need not log in

	Listener net.Listener     // the Sentinel port; Stop closes it
	Data     *DataPort        // Server serves and closes it
	Replica  *ReplicaPort     // the same; nil: none
	TLS      *conn.TLSOptions // nil: TLS is off

	Server    *server.Server // has the users, protected mode and maxclients
	Directory *Directory
	// FileLimit returns how many connections the limit of open files leaves for the Sentinel port, beside maxclients other connections.
	FileLimit func(maxClients int) int
	// Status is called by one goroutine at a time, and must not block.
	Status func() Status
	Log    *slog.Logger
}

// Sentinel serves the Sentinel port of a node.
type Sentinel struct {
	o        Options
	logins   server.Logins
	clients  server.Clients
	commands map[string]command
	conns    *conn.Group

	stopping atomic.Bool
	closed   chan struct{}
	loops    sync.WaitGroup
	warned   time.Time // when the accept loop last logged a full port

	mu       sync.Mutex
	sessions map[int64]*session
	lastID   int64
}

// Start serves the Sentinel port until Stop.
func Start(o Options) *Sentinel {
	s := &Sentinel{
		o: o, logins: server.LoginsOf(o.Server), clients: server.ClientsOf(o.Server), commands: commands(),
		conns: conn.NewGroup(o.TLS, o.Log), closed: make(chan struct{}), sessions: map[int64]*session{},
	}
	s.conns.SetLimits(conn.Limits{MaxBulk: 16 << 10, QueryBuffer: 64 << 10, CommandTimeout: time.Minute, KeepAlive: time.Minute})
	s.update()
	s.loops.Go(s.run)
	return s
}

func (s *Sentinel) run() {
	tick := time.NewTicker(updateEvery)
	defer tick.Stop()
	s.o.Directory.sending.Wait() // so the first clients get an answer
	s.update()
	s.loops.Go(s.accept)
	for {
		select {
		case <-s.closed:
			return
		case <-tick.C:
			s.update()
		}
	}
}

func (s *Sentinel) update() {
	status := s.o.Status()
	if s.stopping.Load() {
		status.Condition = min(status.Condition, choice.Stopping)
	}
	status.connections = s.o.Data.updateRoles()
	refused := s.o.Data.refusing.Load()
	wanted := s.o.Directory.update(s.o.Self, status)
	assignments := map[choice.Client]*assignment{}
	connected := s.o.Data.update(wanted)
	if s.o.Replica != nil {
		maps.Copy(connected, s.o.Replica.update(wanted))
	}
	for c := range connected {
		assignments[c] = s.o.Directory.assign(c)
	}
	for _, c := range s.openSessions() {
		notified := c.notified.Load()
		if notified == nil {
			continue
		}
		client := c.client()
		if assignments[client] == nil {
			assignments[client] = s.o.Directory.assign(client)
		}
		if now := assignments[client]; now == nil || now.differs(notified) {
			c.conn.Wake() // a busy connection can miss this, and is then woken by the next update
		}
	}
	switch refuses := s.o.Data.refusing.Load(); {
	case refuses == refused || s.stopping.Load():
	case !refuses:
		s.o.Log.Info("this node accepts Sentinel clients again")
	case status.Condition == choice.Avoided:
		s.o.Log.Warn("Sentinel clients are sent to other nodes", "reason", "this node is sick or leaves the cluster")
	default:
		s.o.Log.Warn("Sentinel clients are sent to other nodes", "reason", "this node does not reach its quorums")
	}
}

// Stop moves the clients to other nodes, unless ctx ends first, and closes the Sentinel port. Call it while the node still serves.
func (s *Sentinel) Stop(ctx context.Context) {
	s.stopping.Store(true)
	if s.o.Directory.hasClientsToMove() {
		_ = stdx.Sleep(ctx, moveNotice+3*updateEvery)
	}
	s.conns.Stop()
	_ = s.o.Listener.Close() // the accept loop reports errors that matter
	close(s.closed)
	s.loops.Wait()
	s.o.Directory.sending.Wait()
}

func (s *Sentinel) accept() {
	if err := s.conns.Serve(s.o.Listener, s.admit, s.closed); err != nil {
		s.o.Log.Error("stopped accepting", "address", s.o.Listener.Addr().String(), "err", err)
	}
}

func (s *Sentinel) admit(c *conn.Conn) (conn.Handler, resp.Error) {
	remote := c.RemoteAddr().String()
	if !s.logins.Admits(remote) {
		return nil, resp.ErrProtected
	}
	client := &session{sentinel: s, conn: c, address: clientOf(c), proto: 2, created: c.LastRead()}
	client.login, _ = s.logins.Default(remote) // nil if the client must log in
	c.SetAuthenticated(client.allowed())
	added := s.add(client)
	if !added {
		s.warnFull()
		return nil, resp.ErrMaxClients
	}
	return client, ""
}

// limit returns how many connections the port accepts. They do not count towards the maxclients of the other ports, so a program that
// leaks connections to Sentinel locks out no other client.
func (s *Sentinel) limit() int {
	most := s.clients.Limit()
	return min(most, s.o.FileLimit(most))
}

// add gives a session its id and adds it, unless the port is full.
func (s *Sentinel) add(c *session) bool {
	limit := s.limit()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions) >= limit {
		return false
	}
	s.loops.Add(1)
	s.lastID++
	c.id = s.lastID
	c.show()
	s.sessions[c.id] = c
	return true
}

// warnFull logs the host with the most connections, since an operator cannot connect to a full port for CLIENT LIST. Only the accept
// loop calls it.
func (s *Sentinel) warnFull() {
	if time.Since(s.warned) < warnEvery {
		return
	}
	s.warned = time.Now()
	counts, busiest := map[string]int{}, ""
	for _, c := range s.openSessions() {
		host := hostAndPort(c.conn.RemoteAddr().String())[0]
		counts[host]++
		if counts[host] > counts[busiest] {
			busiest = host
		}
	}
	s.o.Log.Warn("the Sentinel port refuses connections, because it is full", "limit", s.limit(), "busiest", busiest, "connections", counts[busiest])
}

func (s *Sentinel) remove(c *session) {
	defer s.loops.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, c.id)
}

func (s *Sentinel) openSessions() []*session {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.sessions))
}
