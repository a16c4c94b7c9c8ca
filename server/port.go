package server

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/conn"
)

// clientPort is a listener, and how its clients are served.
type clientPort struct {
	ln      net.Listener
	tracked TrackedListener // ln, or nil
	mode    mode
	role    role
	shown   net.Listener // whose address INFO and CONFIG GET show; nil: see Options.mainListener
}

// clientPorts returns the ports that are open.
func (o *Options) clientPorts() []clientPort {
	return slices.DeleteFunc([]clientPort{
		{ln: o.Cluster, mode: modeOf(!o.NoClusterCommands)},
		{ln: o.ClusterReplica, mode: clusterMode, role: clusterReplicaRole, shown: o.ClusterReplica},
		{ln: o.Forward, mode: plainMode, shown: o.Forward},
		{ln: o.Socket, mode: plainMode},
		{ln: o.Tracked, tracked: o.Tracked, mode: plainMode},
		{ln: o.Replica, tracked: o.Replica, mode: plainMode, role: sentinelReplicaRole},
	}, func(p clientPort) bool { return p.ln == nil })
}

// mainListener returns the first TCP port with a mode; nil if it is off.
func (o *Options) mainListener(m mode) net.Listener {
	if m == clusterMode || o.NoClusterCommands {
		return o.Cluster
	}
	return o.Forward
}

// listenAddr returns the address of a listener, which may be nil.
func listenAddr(ln net.Listener) (host string, port int) {
	if ln == nil {
		return "", 0
	}
	host, text, err := net.SplitHostPort(ln.Addr().String())
	if err != nil {
		return ln.Addr().String(), 0
	}
	port, _ = strconv.Atoi(text) // a bound port is always a number
	return host, port
}

// TrackedListener is a listener whose clients turn to another node when their connections end.
type TrackedListener interface {
	net.Listener
	// Admitted is called by the accept loop for each connection that the server will serve. It must not block.
	Admitted(*conn.Conn)
	// CutOff is called when a command has failed for lack of replicas. If it returns true, the connection is closed in place of
	// the reply. It may block for a few seconds.
	CutOff() bool
	// MasterOf returns the host:port that a client knows as the master; empty if that is this port. It is called whenever the client is
	// shown the role, with the name of its library, and with whether it tries out what kind of server it has. Any goroutine may call it.
	MasterOf(client *conn.Conn, library string, probes bool) string
}

// ReplicaListener is a listener whose clients are told that the node is a replica. They are served like all other clients.
type ReplicaListener interface {
	TrackedListener
	// Master returns the host:port that a client knows as the master. Any goroutine may call it.
	Master(client net.Conn) string
}

// splitMaster splits the address of a master, which is valid or empty.
func splitMaster(addr string) (host string, port int) {
	host, text, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(text)
	return host, port
}

// admitAt returns the admission of a listener's connections.
func (s *Server) admitAt(p clientPort) conn.Admit {
	return func(c *conn.Conn) (conn.Handler, resp.Error) {
		handler, refusal := s.admit(p, c)
		if refusal == "" && p.tracked != nil {
			p.tracked.Admitted(c)
		}
		return handler, refusal
	}
}

// lacksReplicas reports whether a step has failed because replicas did not answer.
func (t *step) lacksReplicas() bool {
	if !t.Reply.IsError() {
		return false
	}
	code, _, _ := strings.Cut(t.Reply.Str, " ")
	return code == "UNAVAILABLE" || code == "TIMEOUT" || code == "PARTIAL"
}
