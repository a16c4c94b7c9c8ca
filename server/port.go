package server

import (
	"net"
	"slices"
	"strconv"
)

// clientPort is a listener, and how its clients are served.
type clientPort struct {
	ln    net.Listener
	mode  mode
	role  role
	shown net.Listener // whose address INFO and CONFIG GET show; nil: see Options.mainListener
}

// clientPorts returns the ports that are open.
func (o *Options) clientPorts() []clientPort {
	return slices.DeleteFunc([]clientPort{
		{ln: o.Cluster, mode: modeOf(!o.NoClusterCommands)},
		{ln: o.ClusterReplica, mode: clusterMode, role: clusterReplicaRole, shown: o.ClusterReplica},
		{ln: o.Forward, mode: plainMode, shown: o.Forward},
		{ln: o.Socket, mode: plainMode},
		{ln: o.Tracked, mode: plainMode},
		{ln: o.Replica, mode: plainMode, role: sentinelReplicaRole},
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
