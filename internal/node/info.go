package node

import (
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
)

// Info describes a running node.
type Info struct {
	Clients, Forward, Admin string         // bound addresses; empty if the port is off
	Sentinel, Master        string         // the announced Sentinel port and the master's name; empty if the port is off
	AdminTLS                bool           // the admin port speaks TLS, and so do the client ports
	Advertise               string         // the address that cluster clients get
	Replicas, Configured    int            // the effective and the configured number of replicas
	Ring                    *ring.Document // nil if the node cannot be joined
	Settings                conf.Config    // the values in force
}

// Info returns the addresses and the ring of the node.
func (n *Node) Info() Info {
	i := Info{Clients: n.clients, Forward: n.forward, Admin: n.admin, Advertise: n.advertise, Replicas: n.replicas, Configured: n.configured}
	i.Sentinel, i.Master = n.sentinel.address, n.sentinel.name
	i.Settings = *n.settings.current()
	i.AdminTLS = n.settings.clientCerts != nil
	if n.members != nil {
		i.Ring = n.members.View().Document
	}
	return i
}
