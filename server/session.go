package server

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/export"
	"github.com/rondokv/rondo/server/monitor"
	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/server/routing/oldmap"
	"github.com/rondokv/rondo/server/routing/redirect"
	"github.com/rondokv/rondo/server/tracking"
)

// mode is how a connection is served: like one to a node of a Redis Cluster, or like one to a single Redis. Each listener has a
// mode; a connection to the cluster port may be in plain mode all the same, see session.turn.
type mode uint8

const (
	clusterMode mode = iota
	plainMode
)

// name returns the mode as HELLO shows it.
func (f mode) name() string {
	if f == clusterMode {
		return "cluster"
	}
	return "standalone"
}

// replyMode is the state of CLIENT REPLY.
type replyMode uint8

const (
	replyOn replyMode = iota
	replyOff
	replySkip     // set by CLIENT REPLY SKIP: no reply to the next command
	replySkipping // no reply to this command
)

// session is one connection. Its methods are called on the connection's own goroutine, except kill and those that say otherwise.
//
// The fields that every command uses come first, in as few cache lines as possible: on a busy server each batch belongs to
// another connection, so they are usually not in the processor's near cache.
type session struct {
	srv  *Server
	conn *conn.Conn

	// The fields that commands change. Only the connection's goroutine uses them.
	feed          *monitor.Feed // of MONITOR
	mode          mode
	port          mode // of the listener, but see detectProbe
	role          role // of the listener
	db            uint8
	reply         replyMode
	readOnly      bool            // the client has sent READONLY
	plain         bool            // the client has selected another database than 0, which no cluster client does
	tracked       TrackedListener // Options.Tracked, Options.Replica or nil
	afterSentinel bool            // the last command was SENTINEL
	login         acl.Login

	batch   batch
	out     replyWriter
	pipe    pipeline
	buffers quota.Account
	lastCmd atomic.Pointer[resp.Command] // other goroutines read it
	exec    executor.Executor
	tx      transaction
	router  redirect.Router
	sync    export.Request // of REPLCONF

	listenBytes int64 // see countListening

	fetchedMap  uint64 // the version of the last slot map that this connection has asked for
	ledgerEntry oldmap.Connection
	visited     bool                            // the ledger has recorded the first command on keys
	routes      map[object.NodeID]time.Duration // see recordRoute

	id      int64
	addr    string // of the client's side
	laddr   string // of the server's side
	created int64  // srv.nanos

	shown  net.Listener // as in clientPort
	probes bool         // see detectProbe

	// The fields below are read by other goroutines, for CLIENT LIST.
	attrs         clientAttrs
	shownDB       atomic.Int32
	blocked       blockState
	awaitsRate    atomic.Bool
	writing       atomic.Bool // see setWriting
	shownTracking atomic.Pointer[tracking.Client]
	// changesUsers: the present command may remove the session's own user, and then closes the connection itself.
	changesUsers atomic.Bool
	hidden       bool // belongs to sessionSet, under its lock
}

// admit returns the session of a new connection to a port, or the reason why it is rejected.
func (s *Server) admit(p clientPort, c *conn.Conn) (conn.Handler, resp.Error) {
	if s.protects(c.RemoteAddr()) && !s.isOpenPort(p.ln) {
		return nil, resp.ErrProtected
	}
	client := newSession(s, p.mode, c)
	client.router.Open(s.history())
	client.role = p.role
	if p.shown != nil {
		client.shown = p.shown
	}
	client.tracked = p.tracked
	if !s.sessions.add(client, s.live.Load().MaxClients) {
		return nil, resp.ErrMaxClients
	}
	if p.mode == clusterMode {
		s.oldMaps.ledger.Track(&client.ledgerEntry, client.host(), s.history().Map.Version)
	}
	return client, ""
}

// protects reports whether protected mode refuses a client's address.
func (s *Server) protects(remote net.Addr) bool {
	return s.live.Load().ProtectedMode && s.users.Open() && !isLoopback(remote)
}

// isOpenPort reports whether a listener is exempt from protected mode: see Options.OpenPorts.
func (s *Server) isOpenPort(ln net.Listener) bool {
	at, isTCP := ln.Addr().(*net.TCPAddr)
	exempt := isTCP && slices.Contains(s.opt.OpenPorts, at.Port)
	return exempt && !s.protectionSet.Load() && s.topology().Standalone()
}

// newSession makes the session of an accepted connection.
func newSession(srv *Server, f mode, c *conn.Conn) *session {
	s := &session{srv: srv, conn: c, mode: f, port: f, shown: srv.opt.mainListener(f), created: c.LastRead()}
	s.id = leastClientID(time.Now(), srv.topology())
	s.addr, s.laddr = c.Addresses()
	s.out.conn, s.out.pool, s.out.settings = c, &srv.replyBuffers, &srv.live
	s.out.box.Init(srv.pushes, c, s.kill)
	s.buffers.Open(srv.clientMemory, s, c.Done())
	s.out.memory = &s.buffers
	s.out.box.SetAccount(&s.buffers)
	c.SetAccount(&s.buffers)
	s.setProto(2)
	s.tx.publish()
	s.exec = executor.New(srv.executors, c)
	s.out.published = &s.exec.Published
	s.exec.Levels.SetPolicy(srv.policy.Load())
	s.logOut()
	return s
}

// Woken implements conn.Handler.
func (s *session) Woken() { s.out.box.OpenIfRequested() }

// Passive implements conn.Handler. A client that has sent MONITOR or subscribed to something only listens.
func (s *session) Passive() bool { return s.feed != nil || s.out.box.Subscribed() }

// Panicked implements conn.Handler.
func (s *session) Panicked(cause any, stack []byte) { s.srv.executors.ReportPanic(cause, stack) }

// Closed implements conn.Handler.
func (s *session) Closed(err error) {
	s.out.box.Release()
	s.stopMonitor()
	s.stopTracking()
	s.tx.close()
	s.out.box.Close()
	s.srv.hub.UnsubscribeAll(&s.out.box)
	s.buffers.Close()
	s.srv.oldMaps.ledger.Release(&s.ledgerEntry)
	s.srv.sessions.remove(s)
	if why := s.conn.CloseReason(); why != "" {
		s.srv.log.Warn("connection cut", "client", s.addr, "id", s.id, "user", s.login.Name(), "reason", why)
	} else if err != nil {
		s.srv.log.Debug("connection closed", "client", s.addr, "id", s.id, "err", err)
	}
}

// closeAfterReply closes the connection after the reply to the present command. Later commands of the batch do not run.
func (s *session) closeAfterReply() { s.out.closing = true }

// disconnect ends a connection that a command of this client has selected. The client's own connection gets the reply first.
func (s *session) disconnect(o *session) {
	if o == s {
		s.closeAfterReply()
	} else {
		o.kill()
	}
}

// kill ends the connection at once. Any goroutine may call it, and it never waits. The present command finishes as far as it
// must; later ones do not run.
func (s *session) kill() {
	s.srv.sessions.hide(s)
	s.srv.monitors.Unsubscribe(s.id)
	s.out.box.Close()
	s.conn.Shutdown()
}

// setDB selects a database.
func (s *session) setDB(db uint8) {
	s.db = db
	s.shownDB.Store(int32(db))
}

// setProto sets the protocol version for replies, from that of the present command on.
func (s *session) setProto(proto int) {
	s.out.proto = proto
	s.out.box.SetProtocol(proto)
}

// clientAttrs is what a client has set with CLIENT SETNAME, SETINFO and NO-TOUCH. Any goroutine may use it.
type clientAttrs struct {
	mu      sync.Mutex
	name    string
	libName string
	libVer  string
	noTouch bool
	// redirects is the capability redirect of CLIENT CAPA.
	redirects bool
}

// setName sets the name that CLIENT LIST shows. REQUIRES: checkClientName accepts it.
func (a *clientAttrs) setName(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.name = name
}

// clientName returns the name set by CLIENT SETNAME; empty: none.
func (a *clientAttrs) clientName() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.name
}

// library returns the name set by CLIENT SETINFO; empty: none.
func (a *clientAttrs) library() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.libName
}

// reset clears what RESET clears. The library stays.
func (a *clientAttrs) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.name, a.noTouch = "", false
}

// maxClientName limits the name of a client, of its library and of that version. The slow log and ACL LOG keep them too.
const maxClientName = 4 << 10

const errLongClientName resp.Error = "ERR the name of a client or its library may have 4096 bytes at most"

// checkClientName returns why a name is refused; empty: it is valid. unprintable is the error for anything but printable ASCII without spaces.
func checkClientName(name []byte, unprintable resp.Error) resp.Error {
	switch {
	case len(name) > maxClientName:
		return errLongClientName
	case slices.ContainsFunc(name, func(c byte) bool { return c < '!' || c > '~' }):
		return unprintable
	}
	return ""
}

// isLoopback reports whether only this machine can reach the address.
func isLoopback(a net.Addr) bool {
	if a == nil || a.Network() == "unix" {
		return true
	}
	ap, err := netip.ParseAddrPort(a.String())
	return err == nil && ap.Addr().Unmap().IsLoopback()
}
