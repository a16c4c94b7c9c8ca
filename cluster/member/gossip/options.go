package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/datatype/object"
)

// Options of a node's gossip. ID, Incarnation, ClusterID, Bind and Logger are required.
type Options struct {
	ID          object.NodeID
	Incarnation object.Incarnation
	// ClusterID keeps clusters apart: packets and streams of other clusters are dropped unread. 1..255 bytes.
	ClusterID string

	// Bind is host:port for both UDP and TCP; port 0 takes a free one, the same for both. The host is an IP address or a name
	// that has one.
	Bind string
	// Advertise is host:port at which the others reach this node, resolved once; port 0 is the bound one. Empty: the bound
	// address, which then must not be a wildcard.
	Advertise string

	// Keys are AES-256 keys of 32 bytes: the first encrypts, all decrypt. At most 2. None: plain text.
	Keys [][]byte

	// Seeds are host:port of nodes that may be members; this node may be among them. Names are looked up at every try.
	Seeds []string

	// Locate returns the gossip address of the node that has a port at one address of a seed. v is the current view. It is called before each
	// try, concurrently, and may block until ctx ends. nil: all seeds are gossip addresses.
	Locate func(ctx context.Context, seed string, at netip.AddrPort, v View) (string, error)

	Meta Meta

	// OnChange is called with the first view and after every change but of load and times; from one goroutine, so never
	// twice at once, with no lock held. Views may be skipped while it runs: see View.Since. It must not call Close.
	OnChange func(View)

	Logger *slog.Logger

	// Network replaces the machine's sockets. It may be nil.
	Network Network
}

func (o *Options) network() Network { return cmp.Or(o.Network, Network(Sockets{})) }

const (
	maxSeeds   = 64
	maxLabel   = 255
	keyBytes   = 32
	maxSeedLen = maxHost + len(":65535")
)

func (o *Options) check() error {
	switch {
	case o.ID == 0:
		return errors.New("gossip: no node id")
	case o.Incarnation == 0:
		return errors.New("gossip: no incarnation")
	case o.ClusterID == "" || len(o.ClusterID) > maxLabel:
		return fmt.Errorf("gossip: cluster id of %d bytes, want 1..%d", len(o.ClusterID), maxLabel)
	case o.Logger == nil:
		return errors.New("gossip: no logger")
	case len(o.Seeds) > maxSeeds:
		return fmt.Errorf("gossip: %d seeds, want at most %d", len(o.Seeds), maxSeeds)
	case len(o.Keys) > maxKeys:
		return fmt.Errorf("gossip: %d keys, want at most %d", len(o.Keys), maxKeys)
	}
	for i, k := range o.Keys {
		if len(k) != keyBytes {
			return fmt.Errorf("gossip: key %d has %d bytes, want %d", i+1, len(k), keyBytes)
		}
	}
	for _, s := range o.Seeds {
		if _, _, err := splitAddress(s); err != nil || len(s) > maxSeedLen {
			return fmt.Errorf("gossip: seed %q: want host:port", s)
		}
	}
	return o.Meta.Check()
}

// nodeName is the name of a node in memberlist: its id as 16 hex digits.
func nodeName(id object.NodeID) string { return fmt.Sprintf("%016x", uint64(id)) }

// parseName reads such a name, and nothing else.
func parseName(s string) (object.NodeID, bool) {
	if len(s) != 16 {
		return 0, false
	}
	n, err := strconv.ParseUint(s, 16, 64)
	return object.NodeID(n), err == nil && n != 0 && !strings.ContainsAny(s, "ABCDEF")
}

// resolve turns host:port into an address with a number. Port 0 is allowed.
func resolve(what, addr string) (netip.AddrPort, error) {
	a, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("gossip: %s address %q: %w", what, addr, err)
	}
	ap := a.AddrPort()
	if !ap.Addr().IsValid() { // ":17379"
		ap = netip.AddrPortFrom(netip.IPv4Unspecified(), ap.Port())
	}
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()), nil
}

// advertised returns the address that the others are told; its port may still be 0.
func (o *Options) advertised(bind netip.AddrPort) (netip.AddrPort, error) {
	if o.Advertise == "" {
		if bind.Addr().IsUnspecified() {
			return bind, fmt.Errorf("gossip: bound to every address (%s): say with which one the others reach this node (advertise)", o.Bind)
		}
		return bind, nil
	}
	a, err := resolve("advertise", o.Advertise)
	if err == nil && a.Addr().IsUnspecified() {
		err = fmt.Errorf("gossip: advertise address %q is no address to dial", o.Advertise)
	}
	return a, err
}

// The settings, argued in docs/design/network.md#gossip. They begin with memberlist's LAN profile.
const (
	probeInterval    = 500 * time.Millisecond
	probeTimeout     = 250 * time.Millisecond
	indirectChecks   = 3
	suspicionMult    = 4
	suspicionMaxMult = 4
	awarenessMax     = 8
	retransmitMult   = 6
	gossipInterval   = 100 * time.Millisecond
	gossipNodes      = 3
	gossipToTheDead  = 30 * time.Second
	pushPullInterval = 15 * time.Second
	streamTimeout    = 3 * time.Second

	// reclaimAfter lets a node that is dead come back under another address as soon as it is known to be dead. Zero would
	// forbid it for ever.
	reclaimAfter = time.Millisecond

	// delegateVersion is that of the meta bytes' meaning as memberlist negotiates it.
	delegateVersion = 1
)

// settings is memberlist's configuration for this node.
func settings(o *Options, advertise netip.AddrPort, t memberlist.Transport, keys *memberlist.Keyring, d *delegate, logs *logBridge) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = nodeName(o.ID)
	c.Label = o.ClusterID
	c.Transport = t
	c.BindAddr, c.BindPort = advertise.Addr().String(), int(advertise.Port())
	c.AdvertiseAddr, c.AdvertisePort = advertise.Addr().String(), int(advertise.Port())
	c.ProtocolVersion = memberlist.ProtocolVersionMax
	c.DelegateProtocolVersion, c.DelegateProtocolMin, c.DelegateProtocolMax = delegateVersion, delegateVersion, delegateVersion

	c.ProbeInterval, c.ProbeTimeout = probeInterval, probeTimeout
	c.IndirectChecks = indirectChecks
	c.DisableTcpPings = false
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = suspicionMult, suspicionMaxMult
	c.AwarenessMaxMultiplier = awarenessMax
	c.RetransmitMult = retransmitMult
	c.GossipInterval, c.GossipNodes, c.GossipToTheDeadTime = gossipInterval, gossipNodes, gossipToTheDead
	c.PushPullInterval = pushPullInterval
	c.TCPTimeout = streamTimeout
	c.DeadNodeReclaimTime = reclaimAfter
	c.EnableCompression = false // messages are small. memberlist still decompresses what others send, up to 40 MB a message

	c.Keyring = keys
	c.GossipVerifyIncoming, c.GossipVerifyOutgoing = true, true

	c.Delegate, c.Events, c.Alive, c.Conflict, c.Merge, c.Ping = d, d, d, d, d, d
	c.Logger = log.New(logs, "", 0)
	return c
}
