package adminapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/rondokv/rondo/conf"
)

// Remembering returns a client that looks for the admin port only once, and again after a request has failed.
func (c Client) Remembering() Client {
	c.found = new(atomic.Pointer[url.URL])
	return c
}

// Locate returns the scheme and the host:port of the node's admin port. It sends no password.
func (c Client) Locate(ctx context.Context) (url.URL, error) {
	if c.found != nil {
		if u := c.found.Load(); u != nil {
			return *u, nil
		}
	}
	u, err := c.URL()
	if err != nil || strings.HasPrefix(c.Addr, u.Scheme+"://") || c.Addr == DefaultAddr {
		return u, err
	}
	if u.Host, err = c.prepared(ctx).findAdmin(ctx, u); err != nil {
		return url.URL{}, err
	}
	if c.found != nil {
		c.found.Store(&u)
	}
	return u, nil
}

// findAdmin returns the admin address of the node that has a port at u.
func (c Client) findAdmin(ctx context.Context, u url.URL) (string, error) {
	p, err := c.probe(ctx, u.Host)
	if err != nil {
		if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: &u}); proxy != nil {
			return u.Host, nil // only the proxy reaches the node
		}
		if !strings.Contains(c.Addr, u.Host) { // the user has named no port, and the client port may be closed to this machine
			if admin, _, _ := c.guessAdmin(ctx, u.Scheme, u.Host); admin != "" {
				return admin, nil
			}
		}
		return "", c.unreachable(err)
	}
	switch p.kind {
	case httpPort:
		return u.Host, nil
	case rondoPort:
		return c.namedAdmin(ctx, u.Scheme, p)
	case redisPort:
		admin, _, err := c.guessAdmin(ctx, u.Scheme, u.Host)
		if admin == "" && err == nil {
			err = wrongAddress("--addr %s does not name its admin port, and that port is not the default, %s. If this is a Rondo node, give the address in its setting admin. "+
				"It answers: %.80q", c.Addr, shift(u.Host, conf.AdminOffset), p.refusal)
		}
		return admin, err
	case gossipPort:
		return "", wrongAddress("--addr %s is a gossip port. Give the node's client address, which by default is %s", c.Addr, shift(u.Host, -conf.GossipOffset))
	}
	if u.Scheme == "https" { // a proxy that takes only TLS
		return u.Host, nil
	}
	if client, ok := c.clientPortOfPeer(ctx, u.Host); ok {
		return "", wrongAddress("--addr %s is a peer port. Give the node's client address, %s", c.Addr, client.addr)
	}
	return "", c.unreachable(errors.New("it does not answer as a client port or an admin port does"))
}

// namedAdmin returns the admin address that a client port has named, once the same node has answered there.
func (c Client) namedAdmin(ctx context.Context, scheme string, p probed) (string, error) {
	admin, err := p.named(p.ports.Admin, "admin")
	if err != nil {
		return "", fmt.Errorf("%w. Give --addr the address of another member, or change the setting admin", err)
	}
	// The answer came without TLS, so it must not choose the host whose certificate is trusted.
	if host, _, _ := net.SplitHostPort(p.ports.Admin); host != "" && !net.ParseIP(host).IsLoopback() && !strings.HasPrefix(p.addr, host+":") {
		return "", wrongAddress("the node at %s has its admin port on another host: give --addr %s", p.addr, admin)
	}
	self, err := c.selfAt(ctx, scheme, admin)
	if self.ID == p.ports.ID {
		return admin, nil
	}
	// A container may publish all its ports under other numbers.
	if guess := shift(p.addr, conf.AdminOffset); guess != admin {
		if self, _ := c.selfAt(ctx, scheme, guess); self.ID == p.ports.ID {
			return guess, nil
		}
	}
	if err == nil {
		err = wrongAddress("the node at %s names %s as its admin port, but another server answers there. Give --addr the address at which this machine reaches that port", p.addr, admin)
	} else if failed := (*net.OpError)(nil); errors.As(err, &failed) {
		err = fmt.Errorf("the node at %s has its admin port at %s, which does not answer: %w", p.addr, admin, failed)
	}
	return "", err
}

// guessAdmin looks at the default offsets for the admin port of the node with this client address. It returns no address if no node there
// has that client address. An error says why a server that may be the node refuses to answer.
func (c Client) guessAdmin(ctx context.Context, scheme, client string) (admin string, self Node, refusal error) {
	for _, cluster := range []string{client, shift(client, -conf.ForwardOffset)} {
		if cluster != client {
			// Unless client is a forwarding port, the second guess would be the node's gossip port.
			if p, err := c.probe(ctx, cluster); err != nil || p.kind != redisPort && p.kind != rondoPort {
				break
			}
		}
		admin = shift(cluster, conf.AdminOffset)
		self, err := c.selfAt(ctx, scheme, admin)
		if sameNode(client, self.Client) || sameNode(client, self.Forward) {
			return admin, self, nil
		}
		if failed := (*net.OpError)(nil); refusal == nil && !errors.As(err, &failed) {
			refusal = err
		}
	}
	return "", Node{}, refusal
}

// sameNode reports whether a node that announces an address can be the node that was dialed. Names and loopback say nothing about the host.
func sameNode(dialed, announced string) bool {
	host, port, _ := net.SplitHostPort(dialed)
	otherHost, otherPort, _ := net.SplitHostPort(announced)
	a, b := net.ParseIP(host), net.ParseIP(otherHost)
	return port == otherPort && (a == nil || b == nil || a.Equal(b) || a.IsLoopback() && !b.IsLoopback())
}

// selfAt returns what the node with this admin address says of itself; the zero Node if another kind of server is there.
func (c Client) selfAt(ctx context.Context, scheme, admin string) (Node, error) {
	if p, err := c.probe(ctx, admin); err != nil || p.kind != httpPort {
		return Node{}, err
	}
	r, err := c.sendTo(ctx, url.URL{Scheme: scheme, Host: admin}, http.MethodGet, "/admin/nodes", nil)
	var list NodeList
	if err == nil && json.Unmarshal(r.body, &list) == nil {
		if i := slices.IndexFunc(list.Nodes, func(n Node) bool { return n.Self }); i >= 0 {
			return list.Nodes[i], nil
		}
	}
	return Node{}, err
}

// FindGossip returns the gossip address of the node that has a port at addr, and the node's id if addr is not that gossip address.
// A *SetupError says that the node cannot be joined through addr.
func FindGossip(ctx context.Context, addr string) (gossip string, id uint64, err error) {
	c := Client{Addr: addr}.prepared(ctx)
	p, err := c.probe(ctx, addr)
	if err != nil {
		return "", 0, err
	}
	if p.kind == otherPort {
		if client, ok := c.clientPortOfPeer(ctx, addr); ok {
			p = client
		}
	}
	ctx, cancel := context.WithTimeout(ctx, getTimeout)
	defer cancel()
	var self Node
	switch p.kind {
	case gossipPort, otherPort:
		return addr, 0, nil
	case rondoPort:
		self = Node{ID: p.ports.ID, Gossip: p.ports.Gossip}
	case httpPort:
		if self, _ = c.selfAt(ctx, "http", addr); self.ID == "" {
			return "", 0, wrongAddress("%s is an HTTP port. Give the node's client address, which by default is %s", addr, shift(addr, -conf.AdminOffset))
		}
	case redisPort:
		if _, self, _ = c.guessAdmin(ctx, "http", addr); self.ID == "" {
			return "", 0, wrongAddress("%s does not name its gossip port. If this is a Rondo node, give its gossip address, which by default is %s. It answers: %.80q",
				addr, shift(addr, conf.GossipOffset), p.refusal)
		}
	}
	if self.Gossip == "" || self.Gossip == conf.Off {
		return "", 0, wrongAddress("the node at %s is standalone and cannot be joined. Its log says why: off loopback it needs gossip-key and peer-tls, or insecure", addr)
	}
	if id, err = strconv.ParseUint(self.ID, 16, 64); err != nil {
		return "", 0, wrongAddress("%s names no valid node id", addr)
	}
	gossip, err = p.named(self.Gossip, "gossip")
	return gossip, id, err
}
