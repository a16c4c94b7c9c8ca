package node

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/member"
)

// ErrKilled makes an embedded node stop without notice to its clients and peers. Cancel Run's context with it as the cause.
var ErrKilled = errors.New("killed")

// stopEmbedded stops a node whose process goes on. Calls into a failed store may never return, so after a failure it waits only
// until ctx ends.
func (n *Node) stopEmbedded(ctx context.Context, failed, killed bool) (err error) {
	stop := n.Stop
	if failed || killed {
		stop = n.kill
	}
	done := make(chan error, 1)
	go func() { done <- stop(ctx) }()
	for !failed {
		select {
		case err := <-done:
			return err
		case err = <-n.ended:
			failed = storeFailed(err)
		}
	}
	select {
	case <-done: // its errors follow from the failure
	case <-ctx.Done():
	}
	return err
}

// kill closes all ports and connections at once, as the death of a process does, and then releases the node.
func (n *Node) kill(ctx context.Context) error {
	now, cancel := context.WithCancel(ctx)
	cancel()
	n.probe.stop()
	// Each part closes by itself, since any of them may wait for a failed store. Their errors are about the cut connections.
	var parts sync.WaitGroup
	parts.Go(func() { _ = n.server.Shutdown(now) })
	parts.Go(func() { n.sentinel.stop(now) })
	if n.members != nil {
		n.unwatch()
		parts.Go(func() { _ = n.state.Gossip().Close() })
		parts.Go(func() { _ = n.members.Links().Close() })
		parts.Go(func() { _ = n.members.Close() })
	}
	parts.Wait()
	return n.release(ctx)
}

// Reaches reports whether the node sends requests to the member that advertises a client address.
func (n *Node) Reaches(client string) bool {
	l := n.probe.layout.Load()
	return l != nil && slices.ContainsFunc(l.Places, func(p member.Place) bool {
		return p.Client == client && !p.Failed && n.members.Linked(p.Node)
	})
}

// requestGroup counts the running requests of the admin port. A closed http.Server does not wait for them.
type requestGroup struct {
	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
}

// guard counts the requests to pages.
func (g *requestGroup) guard(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.mu.Lock()
		if g.closed {
			g.mu.Unlock()
			http.Error(w, errStopping.Error(), http.StatusServiceUnavailable)
			return
		}
		g.running.Add(1)
		g.mu.Unlock()
		defer g.running.Done()
		pages.ServeHTTP(w, r)
	})
}

// close refuses new requests, and waits for the running requests.
func (g *requestGroup) close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.running.Wait()
}
