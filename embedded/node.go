package embedded

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/rondokv/rondo/node/inprocess"
)

// Config describes a node.
type Config struct {
	// Dir is the data directory. It is required, and is created if it does not exist.
	Dir string

	// Settings has the names and values of the flags of rondo server, such as "durability": "always". See docs/configuration.md.
	//
	// By default, the node listens on free ports of 127.0.0.1, and has small caches. The settings dir, log.file, log.format and
	// memory.limit are refused.
	Settings map[string]string

	// Logger receives the node's log. If it is nil, nothing is logged.
	Logger *slog.Logger
}

// Node is a node that [Start] has started. Its methods may be called concurrently.
type Node struct{ node *inprocess.Node }

// Start starts a node, and returns when the node serves clients. A new node with the setting founders or join waits for its cluster,
// so start founders concurrently.
//
// ctx limits only the start. Call [Node.Close] to stop the node.
func Start(ctx context.Context, c Config) (*Node, error) {
	n, err := inprocess.Start(ctx, inprocess.Options{Dir: c.Dir, Settings: c.Settings, Logger: c.Logger})
	if err != nil {
		return nil, fmt.Errorf("start rondo: %w", err)
	}
	return &Node{n}, nil
}

// Addr returns the host:port for plain Redis clients. That is the forwarding port, or the cluster port if the setting forward is off.
func (n *Node) Addr() string { return n.node.Addr }

// ClusterAddr returns the host:port for Redis Cluster clients, and for the setting join of other nodes.
func (n *Node) ClusterAddr() string { return n.node.ClusterAddr }

// AdminAddr returns the host:port of the console, the metrics and rondo admin. It is empty if the setting admin is off.
func (n *Node) AdminAddr() string { return n.node.AdminAddr }

// Done returns a channel that is closed when the node has stopped. A node also stops by itself: after SHUTDOWN, after it has left its
// cluster, and after a failure, which [Node.Close] then returns.
func (n *Node) Done() <-chan struct{} { return n.node.Done() }

// Close lets running commands finish, makes all data durable, and frees the node's ports, files and memory. Later calls return the
// same result.
//
// After a failed write to the disk, the data directory stays locked and the store keeps its memory until the process ends.
func (n *Node) Close() error { return n.node.Close() }
