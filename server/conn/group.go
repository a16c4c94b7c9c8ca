package conn

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/logging"
)

// Handler serves one connection. Its methods are called on the connection's goroutine.
type Handler interface {
	// Serve runs and answers the commands of one read, which happened at readAt (Group.Now). It may block. The list of commands is
	// valid until Serve returns. The arguments stay valid for ever, unless Serve returns Recycle.
	Serve(cmds [][][]byte, readAt int64) Outcome
	// Woken is called between batches, after Conn.Wake or a read deadline.
	Woken()
	// Passive reports whether the client only listens, so that the idle timeout does not apply.
	Passive() bool
	// Panicked reports a panic while the connection was read or served. The connection is closed afterwards.
	Panicked(cause any, stack []byte)
	// Closed is the last call. It runs under a lock that all connections of the listener share, so it must be quick.
	Closed(err error)
}

// Outcome is how a connection continues after a batch.
type Outcome uint8

// The outcomes of a batch.
const (
	Continue   Outcome = iota // something may still refer to the arguments
	Recycle                   // nothing refers to the arguments, so their memory may be reused
	Disconnect                // close the connection
)

// Limits are the settings of connections that can change at run time. A duration of 0 turns its check off.
type Limits struct {
	MaxBulk     int64 // the longest argument, in bytes
	QueryBuffer int64 // the longest unfinished command, in bytes
	// OutputBuffer limits the replies that are queued for a client that sends and does not read, in bytes; 0: like QueryBuffer.
	OutputBuffer int64

	IdleTimeout    time.Duration
	CommandTimeout time.Duration // how long a command may stay unfinished if it arrives at less than MinRate
	WriteTimeout   time.Duration // how long a slow client may delay a writer that holds a snapshot
	KeepAlive      time.Duration
}

// Cause is why the server closed a connection.
type Cause uint8

// The causes.
const (
	ProtocolError Cause = iota
	QueryLimit          // an unfinished command or a transaction was too long
	SlowCommand         // an unfinished command arrived too slowly
	OutputLimit         // a reply, or the messages that wait, were too long
	Unread              // the client went on sending to a connection that ends, and did not read its last replies
	Idle
	BrokenReply   // the rest of a reply could not be read from the store
	MissedMessage // a subscriber may have missed a message of another node
	causes
)

// Evicted says that all clients together held too much memory. It is no index of Counters.Closed.
const Evicted = causes

// Counters count connections since the start or the last Reset.
type Counters struct {
	Accepted, Rejected atomic.Int64
	TLS, TLSFailed     atomic.Int64 // handshakes
	Closed             [causes]atomic.Int64
	evicted            atomic.Int64
}

// ClosedBy returns the counter of any cause.
func (c *Counters) ClosedBy(cause Cause) *atomic.Int64 {
	if cause == Evicted {
		return &c.evicted
	}
	return &c.Closed[cause]
}

// Reset clears all counters.
func (c *Counters) Reset() {
	for _, n := range []*atomic.Int64{&c.Accepted, &c.Rejected, &c.TLS, &c.TLSFailed, &c.evicted} {
		n.Store(0)
	}
	for i := range c.Closed {
		c.Closed[i].Store(0)
	}
}

// Group is the connections of one server. Any goroutine may call its methods.
type Group struct {
	start    time.Time // the origin of Now, with its monotonic reading
	limits   atomic.Pointer[Limits]
	stopping atomic.Bool
	tls      *TLSOptions
	log      *slog.Logger

	handshakes logging.Handshakes

	readBuffers sync.Pool // of *[]byte with readRoom bytes
	inputs      sync.Pool // of *input

	Counters Counters
	// Ports is the answer to resp.PortsQuestion; empty: the question is an ordinary command. Set it before the group has connections.
	Ports string
}

// NewGroup returns a group without limits; call SetLimits before it has connections. If tls is nil, clients cannot use TLS.
func NewGroup(tls *TLSOptions, log *slog.Logger) *Group {
	return &Group{start: time.Now(), tls: tls, log: log}
}

// Started returns when the group was made.
func (g *Group) Started() time.Time { return g.start }

// Now returns the monotonic time since the group was made, in ns. It is cheaper than time.Now.
func (g *Group) Now() int64 { return int64(time.Since(g.start)) }

// SetLimits replaces the limits. A connection that waits for a read applies them after Conn.Wake.
func (g *Group) SetLimits(l Limits) { g.limits.Store(&l) }

// Stop makes each connection end after its current batch. A connection that waits for a read ends after Conn.Wake.
func (g *Group) Stop() { g.stopping.Store(true) }

// Stopping reports whether Stop was called.
func (g *Group) Stopping() bool { return g.stopping.Load() }

// Wrap returns the Conn of an accepted connection. Serve calls it for the connections of its listener.
func (g *Group) Wrap(nc net.Conn) *Conn {
	c := &Conn{Conn: nc, group: g, shut: shutdown{done: make(chan struct{})}}
	c.sender = sender{socket: nc, group: g, cut: c.cut, done: c.shut.done}
	c.sender.quick.open(nc)
	c.out = &c.sender
	if _, unix := nc.(*net.UnixConn); g.tls != nil && !unix { // as in Redis, a Unix socket has no TLS
		c.Conn = &sniffConn{Conn: nc, group: g, sender: &c.sender}
		c.out = c.Conn
	}
	c.readAt.Store(g.Now())
	return c
}
