package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/reach"
	"github.com/rondokv/rondo/node/sentinel"
	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/server"
)

// defaultMaster is the name in the examples of Redis and of most client libraries.
const defaultMaster = "mymaster"

// sentinelRole is the node as a Sentinel. The zero value is a node that is no Sentinel.
type sentinelRole struct {
	directory *sentinel.Directory
	running   *sentinel.Sentinel
	self      choice.Node
	name      string // of the master
	address   string // of the Sentinel port, as it is announced
}

// prepare makes the directory, and returns the function that attaches it to the other nodes.
func (r *sentinelRole) prepare(cfg conf.Config, n *Node) func(*ask.Exchange) {
	if !cfg.IsSentinel() {
		return func(*ask.Exchange) {}
	}
	id, inc, _ := n.store.Identity()
	r.directory = sentinel.NewDirectory(id, inc)
	return r.directory.Attach
}

// connect chooses the announced addresses, and gives the server the data port and the replica port.
func (r *sentinelRole) connect(cfg conf.Config, ln listeners, n *Node, o *server.Options) {
	if !cfg.IsSentinel() {
		return
	}
	r.name = cmp.Or(cfg.SentinelName, defaultMaster)
	r.address = announced{bound: n.clients, as: n.advertise}.sibling(addr(ln.sentinel), cfg.SentinelAdvertise)
	data := announced{bound: addr(ln.sentinel), as: r.address}.sibling(addr(ln.sentinelData), cfg.SentinelDataAdvertise)
	id, _, _ := n.store.Identity()
	r.self = choice.Node{ID: id, Sentinel: r.address, Data: data}
	ln.sentinelData.Isolated, ln.sentinelData.Directory, ln.sentinelData.Own, o.Tracked = n.isolated, r.directory, data, ln.sentinelData
	if p := ln.sentinelReplica; p != nil {
		r.self.Replica = announced{bound: addr(ln.sentinelData), as: data}.sibling(addr(p), cfg.SentinelReplicaAdvertise)
		p.Isolated, p.Directory, p.Own, o.Replica = n.isolated, r.directory, data, p
	}
	if ln.noReplica != nil {
		n.log.Warn("Sentinels do not list this node as a replica", "reason", ln.noReplica)
	}
}

func (r *sentinelRole) start(cfg conf.Config, ln listeners, n *Node) {
	if !cfg.IsSentinel() {
		return
	}
	files := n.sizes.ConnectionFiles
	r.running = sentinel.Start(sentinel.Options{
		Name: r.name, Self: r.self, Anonymous: cfg.SentinelAnonymous,
		Listener: ln.sentinel, Data: ln.sentinelData, Replica: ln.sentinelReplica, TLS: ln.clientTLS,
		FileLimit: func(maxClients int) int { return files - maxClients },
		Server:    n.server, Directory: r.directory, Status: n.sentinelStatus, Log: n.log,
	})
}

func (r *sentinelRole) stop(ctx context.Context) {
	if r.running != nil {
		r.running.Stop(ctx)
	}
}

// sentinelStatus returns the node's condition, and the other members of its datacenter.
func (n *Node) sentinelStatus() (s sentinel.Status) {
	write, err := quorum.Parse(n.settings.current().WriteLevel)
	if cmp.Or(err, n.probe.check(), n.probe.checkAt(write.Level)) == nil {
		s.Condition = choice.Serving
	}
	l := n.probe.layout.Load()
	if l == nil {
		return s
	}
	self := l.View.Member(l.Self)
	if self == nil {
		return sentinel.Status{}
	}
	if l.View.Document.Departs(self) || n.members.Gossip().Sickness(l.Self).Sick() {
		s.Condition = min(s.Condition, choice.Avoided)
	}
	heard := n.members.Gossip().View()
	for i, p := range l.Places {
		if p.Node != l.Self && l.View.Document.Members[i].DC == self.DC {
			m, _ := heard.Get(p.Node)
			s.Members = append(s.Members, sentinel.Member{ID: p.Node, Incarnation: m.Incarnation, Reachable: !p.Failed})
		}
	}
	return s
}

// isolatedAfter is longer than a link needs to find a silent peer down.
const isolatedAfter = 1500 * time.Millisecond

// isolated reports whether the node lacks the quorums of its default levels. Unlike the probe, it is right even in the first moments of
// a cut: it waits until each member has answered or is down.
func (n *Node) isolated() bool {
	if n.members == nil {
		return false
	}
	self, cfg := ring.NodeID(n.members.Self()), n.settings.current()
	down := func(id ring.NodeID) bool { return id != self && !n.members.Alive(object.NodeID(id)) }
	lacks := func(text string) bool {
		level, err := quorum.Parse(text)
		return err == nil && reach.Check(n.members.View().Ring, self, down, level.Level) != nil
	}
	n.core.AskAllWithin(ask.Reachable, nil, isolatedAfter)
	return lacks(cfg.ReadLevel) || lacks(cfg.WriteLevel)
}

// announced is a bound address, and the address that clients get for it.
type announced struct{ bound, as string }

// sibling returns the address that clients get for another bound port. setting is empty, a host, or host:port.
func (a announced) sibling(bound, setting string) string {
	if _, _, err := splitHostPort(setting); err == nil {
		return setting
	}
	host, port, _ := splitHostPort(bound) // bound and announced addresses are valid
	known, _, _ := splitHostPort(a.bound)
	if host == known || net.ParseIP(host).IsUnspecified() {
		host, _, _ = splitHostPort(a.as)
	}
	return net.JoinHostPort(cmp.Or(strings.Trim(setting, "[]"), host), strconv.Itoa(port))
}

// bindSentinel binds the Sentinel port, its data port and its replica port, if the node has them. A starting node keeps them closed
// until it serves, so that clients try their next Sentinel at once.
func (l *listeners) bindSentinel(ctx context.Context, host Host, cfg conf.Config) (err error) {
	if !cfg.IsSentinel() {
		return nil
	}
	if l.sentinel, err = host.Listen(ctx, cfg.Sentinel); err != nil {
		return fmt.Errorf("setting sentinel: %w; choose another address with --sentinel host:port", err)
	}
	data, err := host.Listen(ctx, cfg.SentinelData)
	if err != nil {
		return fmt.Errorf("setting sentinel-data: %w; choose another address with --sentinel-data host:port", err)
	}
	l.sentinelData = &sentinel.DataPort{Listener: data}
	l.sentinelReplica, err = bindReplica(ctx, host, cfg)
	if err != nil && cfg.SentinelReplica != "" {
		return fmt.Errorf("setting sentinel-replica: %w", err)
	}
	l.noReplica = err // a configuration that does not name this port must work without it
	return nil
}

// bindReplica returns nil if the replica port is off.
func bindReplica(ctx context.Context, host Host, cfg conf.Config) (*sentinel.ReplicaPort, error) {
	at, err := cfg.SentinelReplicaAddress()
	if err != nil || at == conf.Off {
		return nil, err
	}
	ln, err := host.Listen(ctx, at)
	if err != nil {
		return nil, fmt.Errorf("%w; choose another address with --sentinel-replica host:port", err)
	}
	return &sentinel.ReplicaPort{DataPort: sentinel.DataPort{Listener: ln}}, nil
}
