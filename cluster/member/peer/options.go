package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// ClusterID names a cluster for its whole life.
type ClusterID [16]byte

// Peer is another node and the address of its links.
type Peer struct {
	ID   object.NodeID
	Addr string // host:port
	// Former marks a survivor of a recovery, which may not know the new cluster id yet. Hellos from and to it may use the
	// former id too.
	Former bool
	// Via is the address to dial; empty: Addr. Certificates are checked against Addr, which may be a name.
	Via string
	// Passive marks a peer that is not dialed.
	Passive bool
	// Waiting marks a node that asks for admission. It must meet Options.Demand.
	Waiting bool
}

// Demand is what a node asks of a peer that waits for admission.
type Demand struct {
	Unknown   bool     // the node cannot tell its passwords yet, so a peer for which they matter should try again
	Open      bool     // no proof is asked
	Passwords [][]byte // otherwise the peer must prove one of these
	// Protection is that of the cluster. The peer takes over the cluster's passwords, but keeps its own TLS settings. So it is refused
	// if it would lose its password, or if it lacks the demand for certificates.
	Protection Protection
}

// Protection is what a node demands of its clients.
type Protection struct {
	Password     bool // the default user needs a password, or is off
	Certificates bool
}

// route is how a peer is reached.
type route struct {
	addr string // Peer.Addr
	dial string // empty: it is not dialed
}

func (p Peer) route() route {
	if p.Passive {
		return route{addr: p.Addr}
	}
	return route{p.Addr, cmp.Or(p.Via, p.Addr)}
}

// Handler is the node that receives messages and changes of the links. Links hold no lock while they call it. Close waits for
// calls under way, so no method may call Close.
type Handler interface {
	// Receive takes all messages of one read from a peer, in the order in which they were sent. The slice is valid during the
	// call, the messages for ever; some tens of them share memory.
	//
	// It is called on the connection's goroutine, so nothing more is read from that peer meanwhile. If a call makes no progress for
	// Limits.DownAfter, the peer takes this node for dead. Messages above 256 KiB come one at a time on another goroutine,
	// concurrently with the others. While a peer replaces its connection, two calls of each kind may be under way.
	// With Options.Lanes, each lane makes its own calls, and the reading goes on meanwhile.
	//
	// A call that takes long may call detach once, from any goroutine, before it returns. The connection then continues on a new
	// goroutine, and the slice is no longer valid. The handler must limit the number and the bytes of detached calls.
	Receive(from object.NodeID, ms []wire.Message, detach func())
	// Up and Down report that the link to a peer began to work in both directions, or ceased to. A peer is down until its first
	// Up; then the two alternate. They are called one at a time for all peers. Messages may still come from a peer that is down,
	// and be sent to it: the reports are a little late, and one direction may work alone.
	Up(id object.NodeID)
	Down(id object.NodeID)
}

// Options are the parameters of New.
type Options struct {
	Self        object.NodeID
	Incarnation object.Incarnation
	// Cluster is zero for a node that waits for admission: it then accepts every peer that SetPeers names. Former is the cluster
	// id before a recovery; zero: none.
	Cluster, Former ClusterID
	// Listener accepts connections of peers. Links own it and close it.
	Listener net.Listener
	// Dial connects to a peer; nil is TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// TLS holds this node's certificate, which must pass CheckName, and in RootCAs (and ClientCAs, if that is another
	// pool) the authorities that sign nodes' certificates; nil: no TLS. If GetConfigForClient is set, it is called with nil
	// before each handshake of either side, and returns renewed certificates.
	TLS *tls.Config
	// SharedName is the DNS name that all certificates without a node id must have; empty: each must be valid for its node's host.
	SharedName string
	// AddrOf returns the peer address of a node that SetPeers does not name, this node included; empty if it is unknown. It is
	// called concurrently, to check certificates without a node id. nil knows no address.
	AddrOf func(object.NodeID) string

	// Keys are the cluster's secrets. The handshake proves the first, and refuses a peer that proves none of them.
	Keys [][]byte
	// Passwords are what this node proves to the members while it waits for admission. Only the first 16 count.
	Passwords [][]byte
	// Protection is what this node shows to the members while it waits for admission.
	Protection Protection
	// Demand is called in each handshake of a waiting peer. It must not block. nil: nothing is asked.
	Demand func() Demand
	// Generation returns a durable number that grows with the age of the data directory. Peers refuse a new life with a lower number than
	// they have heard, and OnStale is then called. Neither may block or call Links. nil or 0: peers accept any age.
	Generation func() uint64
	OnStale    func()
	// HoldsUpgrade is called in each handshake, and must not block. See Links.Release. nil: false.
	HoldsUpgrade func() bool

	// Progress returns a number that changes while the calls of Handler.Receive for a peer advance. It must not block. nil: only the
	// end of a call is progress.
	Progress func(from object.NodeID) uint64

	// Lanes is how many goroutines hand the messages of one peer to the Handler. With two or more, LaneOf must return a key that is not
	// negative, such as the message's partition. Two short messages can change their order only if both have keys, and those differ.
	Lanes  int
	LaneOf func(wire.Message) (key int, ok bool)

	Handler Handler
	Guard   Guard
	Limits  Limits
	Logger  *slog.Logger // nil: nothing is logged
}

// Limits bound memory and time. Zero fields take the defaults.
type Limits struct {
	// QueueBytes bounds the messages queued for one peer (default 64 MiB). A single longer message is accepted when nothing else
	// is queued.
	QueueBytes int
	// LongBytes bounds the messages above 256 KiB, which travel in pieces: those queued for one peer, and those that came from
	// one and wait for the handler (default 128 MiB each). A single longer one is accepted when there is no other.
	LongBytes int
	// DownAfter is how long a ping may stay unanswered until the peer is down (default 700 ms, a little less than an operation
	// may take, so that the next operations go to other nodes). A link with traffic is pinged every quarter of it. A broken
	// connection may take as long to be replaced before the peer is down. Both times grow with the distance, and under load: see
	// the package comment.
	DownAfter time.Duration
	// IdlePing is how often a link without traffic is pinged (default 2 s). A connection that receives nothing for five times as
	// long is closed.
	IdlePing time.Duration
	// Handshake is how long each step of connecting may take: TCP, the handshake on both sides, and the first ping (default 2 s).
	Handshake time.Duration
	// BackoffMin and BackoffMax bound the pause between two attempts to connect (default 20 ms and 1 s), which doubles.
	BackoffMin, BackoffMax time.Duration
	// Handshakes is how many accepted connections may be in their handshake at once (default 256); more are closed.
	Handshakes int
}

func (l Limits) withDefaults() Limits {
	l.QueueBytes = cmp.Or(l.QueueBytes, 64<<20)
	l.LongBytes = cmp.Or(l.LongBytes, 128<<20)
	l.DownAfter = cmp.Or(l.DownAfter, 700*time.Millisecond)
	l.IdlePing = cmp.Or(l.IdlePing, 2*time.Second)
	l.Handshake = cmp.Or(l.Handshake, 2*time.Second)
	l.BackoffMin = cmp.Or(l.BackoffMin, 20*time.Millisecond)
	l.BackoffMax = cmp.Or(l.BackoffMax, time.Second)
	l.Handshakes = cmp.Or(l.Handshakes, 256)
	return l
}

// tick is how often health is checked.
func (l *Limits) tick() time.Duration { return max(l.DownAfter/8, time.Millisecond) }

// busyPing is how often a link with traffic is pinged.
func (l *Limits) busyPing() time.Duration { return l.DownAfter / 4 }

// remake is how long a broken connection may take to be replaced.
func (l *Limits) remake() time.Duration { return l.DownAfter / 4 }

// silence is how long a connection may receive nothing.
func (l *Limits) silence() time.Duration { return 5 * l.IdlePing }

// most is how long a ping may stay unanswered even if a backlog or a long frame is moving in front of it.
func (l *Limits) most() time.Duration { return 10 * l.DownAfter }
