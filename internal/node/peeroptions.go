package node

import (
	"net"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine/object"
)

// peerAddr returns the peer address that gossip has for a node, which may be this node; empty if there is none.
func (n *Node) peerAddr(id object.NodeID) string {
	m, _ := n.state.Gossip().View().Get(id)
	return m.Peer
}

// loadPeerTLS reads and checks the certificates for links. REQUIRES: gossip has begun, or the node cannot be joined.
func (n *Node) loadPeerTLS(cfg conf.Config) error {
	if n.state == nil {
		return nil
	}
	id, _, _ := n.store.Identity()
	c, err := peerTLS(cfg, peer.Peer{ID: id, Addr: n.peerAddr(id)}, n.log)
	n.peerCerts = c
	n.expiry.add("peer", c)
	return err
}

// peerOptions returns the options for the links of this node.
func (n *Node) peerOptions(cfg conf.Config, ln net.Listener) (peer.Options, error) {
	id, inc, _ := n.store.Identity()
	o := peer.Options{Self: id, Incarnation: inc, Listener: ln, Logger: n.log, AddrOf: n.peerAddr, SharedName: cfg.PeerTLSName, Lanes: n.sizes.LinkLanes}
	if d := n.state.Document(); d != nil {
		cluster, err := d.ClusterID()
		if err != nil {
			return peer.Options{}, err
		}
		o.Cluster = peer.ClusterID(cluster)
		o.Former = peer.ClusterID(d.Former)
	}
	if n.peerCerts != nil {
		o.TLS = n.peerCerts.current.Load()
	}
	return o, nil
}
