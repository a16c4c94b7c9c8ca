package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
)

// joinRing makes the node a member of its ring, and starts its core.
func (n *Node) joinRing(ctx context.Context, cfg conf.Config, ln listeners) (listeners, error) {
	if d := n.state.Document(); d != nil {
		cfg.PartitionSlots = d.Slots
	}
	n.description = describe(cfg, ln, n)
	if err := n.open(ctx, cfg, &ln); err != nil {
		return ln, err
	}
	if err := n.loadPeerTLS(cfg); err != nil {
		return ln, err
	}
	n.openAdmin(cfg)
	ln.ports = n.portsLine(cfg, ln)
	switch {
	case n.state == nil:
		core, err := startCluster(cfg, n)
		n.core = core
		return ln, err
	case n.state.Gone():
		return ln, n.startRemoved(ctx, cfg, ln)
	case n.state.Joining():
		return ln, n.startJoining(ctx, cfg, ln)
	}
	return ln, n.startMember(ctx, cfg, ln)
}

// open binds the ports for other nodes and starts gossip. A node that needs no others continues without them if it must not talk
// to others, or if the ports are taken. Then no node can join it.
func (n *Node) open(ctx context.Context, cfg conf.Config, ln *listeners) error {
	err := cfg.CheckPeers()
	if err == nil {
		ln.peer, err = bind(ctx, n.host, cfg, "peer", cfg.Peer)
	}
	if err == nil {
		here := member.Here{Clients: n.advertise, Forward: forwardAdvertise(n.advertise, ln.forward), Peer: ln.peer.Addr(), Description: n.description}
		here.Replica, here.NoClusterCommands = replicaAdvertise(cfg, *ln, n), ln.noClusterCommands
		here.Bound = slices.DeleteFunc([]string{n.clients, n.forward}, func(addr string) bool { return addr == "" })
		if here.Local, err = conf.LocalAddrs(); err == nil {
			err = n.state.Begin(ctx, here)
		}
	}
	if err == nil || !n.state.Alone() {
		return err
	}
	n.log.Info("this node cannot be joined by others", "reason", err)
	n.state, err = nil, nil
	if ln.peer != nil {
		err = ln.peer.Close()
		ln.peer = nil
	}
	return err
}

// startMember finds the other nodes, forms the ring with them if there is none yet, and links to them.
func (n *Node) startMember(ctx context.Context, cfg conf.Config, ln listeners) (err error) {
	s := n.state
	if !s.Formed() {
		responder := openStartup(ln, "The cluster is forming", codeLoading, n.adminRoutes)
		err := s.Form(ctx, n.ended, n.progressReporter(cfg, responder))
		if err := errors.Join(err, responder.close()); err != nil {
			return err
		}
	}
	n.replicas, n.configured = s.Ring().Replicas(), s.Document().Replicas
	cfg.PartitionSlots = s.Document().Slots // as the founders have agreed
	if n.members, err = newMembership(cfg, n); err != nil {
		return err
	}
	if n.core, err = startCluster(cfg, n); err != nil {
		return err
	}
	settle, done := context.WithTimeout(ctx, member.SettleFor)
	defer done()
	if !s.Alone() {
		if err := s.Meet(ctx); err != nil {
			return err
		}
	}
	n.members.Use(n.core)
	if err := n.connect(ctx, cfg, ln); err != nil {
		return err
	}
	n.members.Settle(settle)
	return n.members.Verify(ctx)
}

// progressReporter reports what a node that does not serve yet is waiting for.
func (n *Node) progressReporter(cfg conf.Config, responder *startupResponder) member.Teller {
	return func(text string, news bool) {
		responder.tell(text)
		if !news {
			return
		}
		n.log.Info(strings.ToLower(responder.what), "state", text)
		if cfg.LogFormat == conf.LogText {
			_, _ = fmt.Fprintf(n.out, "%s: %s\n", responder.what, text) // a closed stdout is no reason to stop
		}
	}
}

// startJoining waits until the ring has admitted the node, and starts its core.
func (n *Node) startJoining(ctx context.Context, cfg conf.Config, ln listeners) (err error) {
	if err := n.saveNow(catalogMissingState, []byte(missingNew)); err != nil {
		return err
	}
	if n.members, err = newMembership(cfg, n); err != nil {
		return err
	}
	n.disks.start(n) // the cluster admits no full node
	responder := openStartup(ln, "This node is not admitted to the ring yet", codeLoading, n.adminRoutes)
	err = n.wait(ctx, cfg, ln, n.progressReporter(cfg, responder))
	if err := errors.Join(err, responder.close()); err != nil {
		return err
	}
	// The directory may have users from a start as a standalone node. They stay until the admission, because a join can fail.
	if err := n.catalog.Drop(catalog.Users); err != nil {
		return err
	}
	doc := n.state.Document()
	cfg.PartitionSlots = doc.Slots
	n.replicas, n.configured = n.state.Ring().Replicas(), doc.Replicas
	if n.core, err = startCluster(cfg, n); err != nil {
		return err
	}
	if err := n.members.Serve(n.core, doc.Epoch); err != nil {
		return err
	}
	settle, done := context.WithTimeout(ctx, member.SettleFor)
	defer done()
	n.members.Settle(settle)
	return nil
}

// wait links the node to members of the ring and waits for admission.
func (n *Node) wait(ctx context.Context, cfg conf.Config, ln listeners, tell member.Teller) error {
	if err := n.state.Meet(ctx); err != nil {
		return err
	}
	if err := n.connect(ctx, cfg, ln); err != nil {
		return err
	}
	return n.members.Await(ctx, n.state, n.ended, tell)
}

// connect makes the links, and lets the node take part in changes of the ring.
func (n *Node) connect(ctx context.Context, cfg conf.Config, ln listeners) error {
	o, err := n.peerOptions(cfg, ln.peer)
	if err != nil {
		return err
	}
	if err := n.members.Connect(o); err != nil {
		return err
	}
	n.connected.Store(n.members.Membership)
	watch, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n.unwatch = cancel
	n.watch.Go(func() {
		gossip := n.state.Gossip()
		select {
		case <-gossip.Failed():
			n.ended <- &member.Stop{Reason: gossip.Err()}
		case <-watch.Done():
		}
	})
	n.members.Keeper().Start()
	return nil
}

// startRemoved is the start of a node that is no member of the ring in its directory any more. It tells the others what it knows, and
// ends.
func (n *Node) startRemoved(ctx context.Context, cfg conf.Config, ln listeners) (err error) {
	if n.members, err = newMembership(cfg, n); err != nil {
		return err
	}
	responder := openStartup(ln, "This node is no member of the ring any more", codeDown, n.adminRoutes)
	n.progressReporter(cfg, responder)("it has left, or was removed: it sends its ring to the other nodes, and stops", true)
	if err = n.connect(ctx, cfg, ln); err == nil {
		err = n.members.TellOn(ctx, n.ended)
	}
	if err == nil {
		err = fmt.Errorf("data directory %s holds a ring that this node, %s, is no member of any more: it has left, or was removed. "+
			"Give --dir a new directory to join as a new node", cfg.Dir, member.HexID(n.members.Self()))
	}
	return errors.Join(err, responder.close())
}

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
	n.host.Links(&o)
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
	err := n.joinRules(cfg, &o)
	return o, err
}
