package node

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node/canary"
	"github.com/rondokv/rondo/node/reach"
	"github.com/rondokv/rondo/server"
)

var (
	errStarting  = errors.New("this node does not serve yet: /readyz says what it waits for")
	errDiskStuck = errors.New("the disk of this node hangs or has almost no free space")
	errStopping  = errors.New("shutting down")
)

// quorumProbe says whether clients should be sent to this node. It serves /quorumz. Its methods may be called concurrently, and never wait.
type quorumProbe struct {
	settings atomic.Pointer[settings]      // nil until the node serves
	layout   atomic.Pointer[member.Layout] // nil: no node can join this node
	stopping atomic.Bool
	disks    *disks         // set before settings
	canary   *canary.Canary // set before settings
}

func (p *quorumProbe) start(s *settings, d *disks, r canary.Reader) {
	p.disks, p.canary = d, canary.New(r.Read)
	p.settings.Store(s)
}

func (p *quorumProbe) stop() { p.stopping.Store(true) }

// close ends the test reads. REQUIRES: start was called, and the core is not closed yet.
func (p *quorumProbe) close() { p.canary.Close() }

// check returns why the node cannot serve reads at its default level, or nil.
func (p *quorumProbe) check() error {
	s := p.settings.Load()
	if s == nil {
		return errStarting
	}
	read, err := quorum.Parse(s.current().ReadLevel)
	return cmp.Or(err, p.checkAt(read.Level))
}

// checkAt is check for any level.
func (p *quorumProbe) checkAt(level quorum.Level) error {
	l := p.layout.Load()
	switch {
	case p.stopping.Load():
		return errStopping
	case p.settings.Load() == nil:
		return errStarting
	case l == nil:
		return p.canary.Check(level)
	case len(l.Places) > 1 && p.disks.stuck():
		return errDiskStuck
	}
	return cmp.Or(reach.Check(l.View.Ring, ring.NodeID(l.Self), downIn(l), level), p.canary.Check(level))
}

func canaryReader(cfg conf.Config, n *Node) canary.Reader {
	id, _, _ := n.store.Identity()
	return canary.Reader{
		Node: n.core, Self: ring.NodeID(id), Layout: server.LayoutOf(cfg.OneSlotDatabases()), Timeout: cfg.OperationTimeout,
		Down: func() func(ring.NodeID) bool { return downIn(n.probe.layout.Load()) },
	}
}

// downIn returns a test for the other members that have failed. l may be nil.
func downIn(l *member.Layout) func(ring.NodeID) bool {
	if l == nil {
		return func(ring.NodeID) bool { return false }
	}
	down := map[ring.NodeID]bool{}
	for _, place := range l.Places {
		if place.Failed && place.Node != l.Self {
			down[ring.NodeID(place.Node)] = true
		}
	}
	return func(id ring.NodeID) bool { return down[id] }
}

// ServeHTTP implements http.Handler.
func (p *quorumProbe) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	check := p.check
	if query := r.URL.Query(); query.Has("level") {
		chosen, err := quorum.Parse(query.Get("level"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		check = func() error { return p.checkAt(chosen.Level) }
	}
	if err := check(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok") // an error means that the client has gone
}

// needsLocalQuorum reports whether a default level or a prefix rule needs a majority within a datacenter.
func needsLocalQuorum(cfg *conf.Config) bool {
	levels := []string{cfg.ReadLevel, cfg.WriteLevel}
	for _, rule := range cfg.KeyspaceRules() {
		levels = append(levels, rule.Read, rule.Write)
	}
	return slices.ContainsFunc(levels, func(text string) bool {
		c, err := quorum.Parse(text)
		return err == nil && (c.Level == quorum.LocalQuorum || c.Level == quorum.EachQuorum)
	})
}
