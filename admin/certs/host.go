package certs

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/conf"
)

const defaultPort = 6379

// Node is the place of a node.
type Node struct {
	Host string // an IP address without brackets, or a DNS name in lower case
	Port int    // of its cluster port
	Rack string // may be empty

	dir      string // its data directory; empty: the usual one
	own      string // further lines of its settings
	gossip   string
	sentinel bool // its default Sentinel ports are usable

	bind, advertise, peerAdvertise string // its settings listen, advertise and peer-advertise; empty: the usual values
}

var dnsName = regexp.MustCompile(`^[a-z0-9_]([a-z0-9_-]{0,62})(\.[a-z0-9_][a-z0-9_-]{0,62})*$`)

// ParseNodes reads arguments of the form HOST or HOST:PORT. It refuses nodes that would need the same port on one host.
func ParseNodes(args []string) ([]Node, error) {
	var nodes []Node
	owners := map[string]string{} // of addresses
	for _, arg := range args {
		n, err := parseNode(arg)
		if err != nil {
			return nil, err
		}
		c := conf.Default()
		c.Listen = n.Addr()
		if c, err = c.Resolve(conf.Machine{}); err != nil {
			return nil, fmt.Errorf("%s: the port is too high, since a node also needs its port + 12000", arg)
		}
		for _, addr := range []string{c.Listen, c.Forward, c.Peer, c.Gossip, c.Admin} {
			if other, taken := owners[addr]; taken {
				return nil, fmt.Errorf("%s and %s both need the address %s. Give nodes on one host ports such as 7001, 7002 and 7003", other, arg, addr)
			}
			owners[addr] = arg
		}
		n.gossip = c.Gossip
		nodes = append(nodes, n)
		if n.isLoopback() != nodes[0].isLoopback() {
			return nil, fmt.Errorf("%s and %s cannot reach each other: only one of them is a loopback address", args[0], arg)
		}
	}
	for i := range nodes {
		nodes[i].sentinel = nodes[i].fitsSentinel(owners)
	}
	return nodes, nil
}

// SetRacks gives each node the rack at its index. Without racks, it does nothing.
func SetRacks(nodes []Node, racks []string) error {
	if len(racks) > 0 && len(racks) != len(nodes) {
		return fmt.Errorf("--rack: expected one rack for each of the %d hosts, separated by commas", len(nodes))
	}
	setting, _ := conf.Lookup("rack")
	for i, rack := range racks {
		if err := setting.Set(new(conf.Default()), rack); err != nil {
			return fmt.Errorf("--rack: %w", err)
		}
		nodes[i].Rack = rack
	}
	return nil
}

// fitsSentinel reports whether the node's default Sentinel ports are needed neither by a node nor for outgoing connections.
func (n Node) fitsSentinel(owners map[string]string) bool {
	const firstOutgoingPort = 32768
	sentinel := Node{Host: n.Host, Port: n.Port + conf.SentinelOffset}
	data := Node{Host: n.Host, Port: sentinel.Port + conf.ForwardOffset}
	replica := Node{Host: n.Host, Port: data.Port + conf.ForwardOffset} // a node starts without it, but must not take another node's port
	return data.Port < firstOutgoingPort && owners[sentinel.Addr()] == "" && owners[data.Addr()] == "" && owners[replica.Addr()] == ""
}

func parseNode(arg string) (Node, error) {
	n := Node{Host: strings.TrimSuffix(strings.TrimPrefix(arg, "["), "]"), Port: defaultPort}
	if host, port, err := net.SplitHostPort(arg); err == nil {
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 {
			return Node{}, fmt.Errorf("%q: expected a port number after the colon", arg)
		}
		n = Node{Host: host, Port: int(number)}
	}
	n.Host = strings.ToLower(n.Host)
	ip, err := netip.ParseAddr(n.Host)
	switch {
	case err == nil && !ip.IsUnspecified() && ip.Zone() == "":
		n.Host = ip.Unmap().String()
	case err == nil || !dnsName.MatchString(n.Host) || strings.Trim(n.Host, "0123456789.") == "":
		return Node{}, fmt.Errorf("%q: expected HOST or HOST:PORT, with the IP address or DNS name at which clients and other nodes reach the node", arg)
	}
	return n, nil
}

// Addr returns the host:port of the node's cluster port.
func (n Node) Addr() string { return net.JoinHostPort(n.Host, strconv.Itoa(n.Port)) }

// name returns the name of the node's directory. It has no colon, which scp would take for the end of a host.
func (n Node) name() string {
	name := strings.ReplaceAll(n.Host, ":", "_")
	if n.Port != defaultPort {
		name += "-" + strconv.Itoa(n.Port)
	}
	return name
}

func (n Node) isLoopback() bool { return n.Host == "localhost" || net.ParseIP(n.Host).IsLoopback() }

// listen returns the address to bind. A machine's own name often resolves to loopback there, so a node with a DNS name binds all
// addresses.
func (n Node) listen() string {
	if n.isLoopback() || net.ParseIP(n.Host) != nil {
		return n.Addr()
	}
	return "0.0.0.0:" + strconv.Itoa(n.Port)
}

// OnOneMachine reports whether nodes are meant to run where their directories are.
func OnOneMachine(nodes []Node) bool {
	for _, n := range nodes {
		if !n.isLoopback() && (n.Host != nodes[0].Host || len(nodes) == 1) {
			return false
		}
	}
	return true
}
