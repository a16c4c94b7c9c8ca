package sentinel

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/server/conn"
)

const (
	// moveNotice is the time for the other Sentinels to change their answers, before this node closes the connections of its clients.
	moveNotice = 500 * time.Millisecond
	// replyGrace is the further time for commands under way to get their replies.
	replyGrace = 2 * time.Second
)

// DataPort is the listener of a port that Sentinels name. It closes its connections while the node must have no clients, because
// many clients ask a Sentinel only when they connect.
type DataPort struct {
	net.Listener
	// The exported fields must be set before the port is served.
	Isolated  func() bool // reports whether the node lacks its quorums, and may wait for other nodes
	Directory *Directory
	Own       string // the address of the node's data port

	checks   singleflight.Group
	refusing atomic.Bool
	roles    shownRoles

	mu       sync.Mutex
	conns    []*conn.Conn
	unwanted time.Time // since when the node must have no clients; zero if it may have some
}

// Accept implements net.Listener. A refused client gets no error reply, since clients retry only after a lost connection.
func (p *DataPort) Accept() (net.Conn, error) {
	for {
		c, err := p.Listener.Accept()
		if err != nil || !p.refusing.Load() {
			return c, err
		}
		_ = c.Close() // nothing was sent
	}
}

// Admitted implements server.TrackedListener.
func (p *DataPort) Admitted(c *conn.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, c)
}

// CutOff implements server.TrackedListener. Some workers exit at an error reply, although another node could serve them.
func (p *DataPort) CutOff() bool {
	isolated, _, _ := p.checks.Do("", func() (any, error) { return p.Isolated(), nil })
	return isolated.(bool)
}

// update applies whether the node may have clients, and returns the clients that are connected.
func (p *DataPort) update(wanted bool) map[choice.Client]bool {
	conns, unwantedFor := p.advance(wanted)
	p.refusing.Store(unwantedFor >= moveNotice)
	clients := map[choice.Client]bool{}
	for _, c := range conns {
		clients[clientOf(c)] = true
		switch {
		case unwantedFor >= moveNotice+replyGrace:
			c.Shutdown()
		case unwantedFor >= moveNotice:
			c.StopReading()
		}
	}
	return clients
}

func (p *DataPort) advance(wanted bool) (open []*conn.Conn, unwantedFor time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case wanted:
		p.unwanted = time.Time{}
	case p.unwanted.IsZero():
		p.unwanted = time.Now()
	default:
		unwantedFor = time.Since(p.unwanted)
	}
	p.conns = slices.DeleteFunc(p.conns, (*conn.Conn).Ended)
	return slices.Clone(p.conns), unwantedFor
}

// ReplicaPort is the listener of the port that Sentinels list as a replica. It is a port of its own, because clients check the role of
// a master and of a replica with the same commands.
type ReplicaPort struct{ DataPort }

// Master implements server.ReplicaListener.
func (p *ReplicaPort) Master(client net.Conn) string {
	if a := p.Directory.assign(clientOf(client)); a != nil {
		return a.master.Data
	}
	return p.Own
}
