package node

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/internal/reach"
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
	disks    *disks // set before settings
}

func (p *quorumProbe) start(s *settings, d *disks) {
	p.disks = d
	p.settings.Store(s)
}

func (p *quorumProbe) stop() { p.stopping.Store(true) }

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
		return nil
	case len(l.Places) > 1 && p.disks.stuck():
		return errDiskStuck
	}
	down := map[ring.NodeID]bool{}
	for _, place := range l.Places {
		if place.Failed && place.Node != l.Self {
			down[ring.NodeID(place.Node)] = true
		}
	}
	return reach.Check(l.View.Ring, ring.NodeID(l.Self), func(id ring.NodeID) bool { return down[id] }, level)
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
