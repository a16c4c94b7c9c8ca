package node

import (
	"log/slog"
	"net"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine/object"
)

// peerOptions returns the options for the links of this node.
func peerOptions(cfg conf.Config, d *founding.Document, id object.NodeID, inc object.Incarnation, ln net.Listener, log *slog.Logger) (peer.Options, error) {
	o := peer.Options{Self: id, Incarnation: inc, Listener: ln, Logger: log}
	var err error
	if d != nil {
		cluster, err := d.ClusterID()
		if err != nil {
			return peer.Options{}, err
		}
		o.Cluster = peer.ClusterID(cluster)
		o.Former = peer.ClusterID(d.Former)
	}
	if cfg.PeerTLS != "" {
		if o.TLS, err = peerTLS(cfg.PeerTLS, id, log); err != nil {
			return peer.Options{}, err
		}
	}
	return o, nil
}
