package node

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/routing/topology"
)

// membership is the node's part in its ring, together with the topology for clients.
type membership struct {
	*member.Membership
	clients atomic.Pointer[topology.Topology]
	growth  growth
}

var _ topology.Source = (*membership)(nil)

// newCharter returns the charter in the settings, for founding a ring.
func newCharter(cfg conf.Config) founding.Charter {
	c := founding.Charter{
		Name: cfg.ClusterName, Founders: cfg.FounderList(), Replicas: cfg.Replicas, ByDC: cfg.CopiesByDC(),
		Slots: cfg.PartitionSlots, Peers: cfg.PlacementPeers,
	}
	slices.Sort(c.Founders)
	if c.ByDC != nil {
		c.Replicas = 0
		for _, n := range c.ByDC {
			c.Replicas += n
		}
	}
	if keys := cfg.GossipKeys(); len(keys) > 0 {
		c.Key = keys[0]
	}
	return c
}

// openState determines the state of the node among others, from its settings and data directory.
func openState(cfg conf.Config, n *Node) (*member.State, error) {
	s := memberSettings(cfg, n)
	n.host.Gossip(&s)
	return member.Open(s, n.store)
}

func memberSettings(cfg conf.Config, n *Node) member.Settings {
	served, _ := n.store.LoadState(servedState) // a damaged state counts as absent
	return member.Settings{
		Replace: cfg.Replace, Served: served != nil,
		Charter: newCharter(cfg), AnyName: cfg.ClusterName == conf.Default().ClusterName, Joins: cfg.JoinList(), Find: findGossip, Dir: cfg.Dir,
		Rack: cfg.Rack, DC: cfg.DC, Weight: uint32(cfg.Weight), OneSlot: object.OneSlotDBsOf(cfg.OneSlotDatabases()...),
		Gossip: cfg.Gossip, Advertise: cfg.PeerAdvertise, Keys: cfg.GossipKeys(), Logger: n.log,
	}
}

// describe returns what people see of the node.
func describe(cfg conf.Config, ln listeners, n *Node) gossip.Description {
	bound, _ := netip.ParseAddrPort(n.clients) // advertise has parsed it before
	return gossip.Description{Name: cfg.NodeName(bound), Version: n.version, Admin: forwardAdvertise(n.advertise, ln.admin)}
}

func holdsUpgrade(cfg conf.Config) bool { return cfg.UpgradeFinish == conf.UpgradeFinishManual }

// upgradeOf returns the upgrade of a node that is about to get its core.
func upgradeOf(cfg conf.Config, n *Node) (*member.Upgrade, error) {
	if n.members != nil {
		return n.members.Upgrade, nil
	}
	return member.StandaloneUpgrade(n.store, n.log, holdsUpgrade(cfg))
}

// newMembership makes the node's part in its ring. It sends nothing to other nodes before it is connected.
func newMembership(cfg conf.Config, n *Node) (m *membership, err error) {
	m = new(membership)
	m.Membership, err = member.New(n.state, member.Options{
		End: func(err error) {
			select {
			case n.ended <- err:
			default: // the node is stopping already
			}
		},
		HoldUpgrade: holdsUpgrade(cfg),
		Tell: func(l member.Layout) error {
			n.probe.layout.Store(&l)
			n.eraser.Observe(l.View.Document)
			if m.growth.observe(l.View.Document, l.View.Lists, time.Now()) && cfg.ClusterCommands {
				n.log.Warn("a standalone node becomes a cluster, so its cluster port now works like Redis Cluster", "advice", adminapi.PortAdvice)
			}
			return m.tell(l)
		},
		ClientID: topology.ClientNodeID, Load: n.host.NewLoad(), Auto: cfg.Rebalance == conf.RebalanceAuto, AcceptDataLoss: cfg.AcceptDataLoss,
	})
	return m, err
}

// Topology implements topology.Source.
func (m *membership) Topology() *topology.Topology { return m.clients.Load() }

// tell converts a layout into the topology for clients.
func (m *membership) tell(l member.Layout) error {
	version := uint64(1)
	if old := m.clients.Load(); old != nil {
		version = old.Version + 1
	}
	members := make([]topology.Member, 0, len(l.Places))
	for _, p := range l.Places {
		host, port, err := splitHostPort(p.Client)
		if err != nil {
			return fmt.Errorf("client address of node %s: %w", member.HexID(p.Node), err)
		}
		_, peerPort, _ := splitHostPort(p.Peer) // 0 stands for an unknown port
		members = append(members, topology.Member{
			Node: p.Node, DC: l.View.Ring.DC(ring.NodeID(p.Node)), Host: host, Port: port, PeerPort: peerPort,
			Replica: replicaAt(p.Replica), Failed: p.Failed, Sickness: p.Sickness, CutOff: p.CutOff,
		})
	}
	t, err := topology.New(topology.View{
		Version: version, Epoch: uint64(l.View.Document.Epoch), Self: l.Self, Members: members, Lists: l.View.Lists, Disputed: l.Disputed,
		Owns: func(p int) bool { return l.View.Ring.Owns(ring.Partition(p), ring.NodeID(l.Self)) },
	})
	if err != nil {
		return err
	}
	m.clients.Store(t)
	return nil
}

func splitHostPort(addr string) (string, int, error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, err
	}
	port, err := strconv.Atoi(text)
	return host, port, err
}

// InitialSecret returns the secret for a new directory: the cluster's, or zero for a random one.
func InitialSecret(cfg conf.Config) object.Secret {
	if cfg.Founders == "" { // a joining node gets the secret later
		return object.Secret{}
	}
	return newCharter(cfg).Secret()
}

// clientLinks is CLUSTER LINKS: a link is a connection in either direction.
func (m *membership) clientLinks() []server.Link {
	var all []server.Link
	for _, s := range m.Links().Stats() {
		if s.Out {
			all = append(all, server.Link{Node: s.ID, Writable: true, Allocated: int64(s.Queued), Queued: int64(s.Queued)})
		}
		if s.In {
			all = append(all, server.Link{Node: s.ID, Inbound: true, Readable: true})
		}
	}
	return all
}

// roundTrip is server.Options.RoundTrip.
func (m *membership) roundTrip() (longest time.Duration) {
	for _, s := range m.Links().Stats() {
		if s.Up {
			longest = max(longest, s.LeastLatency)
		}
	}
	return longest
}

// noteDeparture leaves a file in the directory of a node that is no longer a member. A script can then reuse the disk without asking the
// cluster, whose answer could be stale. The Helm chart's start script does that.
// REQUIRES: the store is open, and nothing writes to it.
func (n *Node) noteDeparture() {
	if n.members == nil || n.members.Membership == nil || !n.members.Gone() {
		return
	}
	name, text := "LEFT", "This node has left its cluster, and has no data. You can delete this directory.\n"
	hasRows, err := n.store.HasRows()
	if hasRows || err != nil {
		name, text = "REMOVED", "This node was removed from its cluster before it had handed over its data. It cannot return.\n"
	}
	err = errors.Join(err, engine.WriteNote(n.store, name, text))
	if err != nil {
		n.log.Warn("cannot note in the data directory that the node is no longer a member", "reason", err)
	}
}
