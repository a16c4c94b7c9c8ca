package inprocess

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync/atomic"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/logging"
	"github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/node"
)

// Options describe a node. See embedded.Config.
type Options struct {
	Dir      string
	Defaults map[string]string // Settings override these values
	Settings map[string]string
	Logger   *slog.Logger // may be nil
}

// Node is a node that has started. Its methods may be called concurrently.
type Node struct {
	Addr, ClusterAddr, AdminAddr string // see embedded.Node

	current atomic.Pointer[node.Node] // a restore replaces it; nil after the stop
	stop    context.CancelCauseFunc
	done    chan struct{}
	err     error // valid when done is closed
}

// Start returns when the node serves clients. ctx limits only the start.
func Start(ctx context.Context, o Options) (*Node, error) {
	cfg, named, err := o.resolve()
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	life, stop := context.WithCancelCause(context.Background())
	n := &Node{stop: stop, done: make(chan struct{})}
	ready := make(chan node.Info, 1)
	go func() {
		defer close(n.done)
		n.err = run(life, cfg, named, o.Logger, func(started *node.Node) {
			previous := n.current.Swap(started)
			if previous == nil {
				ready <- started.Info()
			}
		})
		n.current.Store(nil)
	}()
	select {
	case info := <-ready:
		n.Addr, n.ClusterAddr, n.AdminAddr = cmp.Or(info.Forward, info.Clients), info.Clients, info.Admin
		return n, nil
	case <-n.done:
		return nil, cmp.Or(n.Close(), errors.New("the node was shut down during its start"))
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), n.Close())
	}
}

func run(ctx context.Context, cfg conf.Config, named sources, logger *slog.Logger, ready func(*node.Node)) error {
	level := new(slog.LevelVar)
	level.Set(cfg.LogLevel)
	defer level.Set(silent) // a failed store leaves goroutines behind
	handler := logging.NewLimiter(levelFilter{cmp.Or(logger, slog.New(slog.DiscardHandler)).Handler(), level})
	defer handler.Close()
	o := node.Options{Log: slog.New(handler), LogLevel: level, Out: io.Discard, Version: version.Number, Source: named.source, Embedded: true}
	return node.Run(ctx, node.LimitClients(cfg, o.Log), o, ready)
}

// Done is closed when the node has stopped.
func (n *Node) Done() <-chan struct{} { return n.done }

// Close stops the node in order, and returns its failure, if any.
func (n *Node) Close() error { return n.end(nil) }

// Kill is Close without notice to clients and other nodes.
func (n *Node) Kill() error { return n.end(node.ErrKilled) }

func (n *Node) end(cause error) error {
	n.stop(cause)
	<-n.done
	return n.err
}

// Misses reports whether both nodes run, but n does not send requests to other.
func (n *Node) Misses(other *Node) bool {
	from, to := n.current.Load(), other.current.Load()
	return n != other && from != nil && to != nil && !from.Reaches(to.Info().Advertise)
}
