package node

import (
	"context"
	"errors"
	"net"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// portsLine returns the node's answer to resp.PortsQuestion. REQUIRES: n.state no longer changes.
func (n *Node) portsLine(cfg conf.Config, ln listeners) string {
	id, _, _ := n.store.Identity()
	p := adminapi.Ports{ID: member.HexID(id), Admin: beside(n.clients, n.admin), Gossip: conf.Off, Peer: beside(n.clients, addr(ln.peer))}
	if n.state != nil {
		host, _, _ := net.SplitHostPort(cfg.Gossip)
		_, port, _ := net.SplitHostPort(n.state.Gossip().Address()) // the setting may have port 0
		p.Gossip = beside(n.clients, net.JoinHostPort(host, port))
	}
	return p.Line()
}

// beside returns a bound address for a client that has reached the address clients. It has no host where the client's own works, which
// also keeps the addresses of a private network from a client that has not logged in.
func beside(clients, bound string) string {
	at, err := net.ResolveTCPAddr("tcp", bound)
	if bound == "" || err != nil {
		return conf.Off
	}
	if host, _, _ := net.SplitHostPort(clients); at.IP.IsUnspecified() || at.IP.Equal(net.ParseIP(host)) {
		at.IP, at.Zone = nil, ""
	}
	return at.String()
}

// findGossip implements member.Finder.
func findGossip(ctx context.Context, addr string) (string, object.NodeID, error) {
	gossip, id, err := adminapi.FindGossip(ctx, addr)
	if errors.As(err, new(*adminapi.SetupError)) {
		err = &member.UnusableError{Reason: err}
	}
	return gossip, object.NodeID(id), err
}
