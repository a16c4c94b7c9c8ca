package dev

import (
	"context"
	"slices"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node"
)

// addSentinels gives each node its default Sentinel ports, or any free ports if those are taken or too high.
func (c *Cluster) addSentinels(ctx context.Context) error {
	taken := map[string]bool{}
	for _, n := range c.Nodes {
		for _, addr := range n.addresses() {
			taken[addr] = true
		}
	}
	for i := range c.Nodes {
		n := &c.Nodes[i]
		cfg := conf.Default()
		cfg.Listen, cfg.Sentinel = n.Clients, "on"
		cfg, err := cfg.Resolve(conf.Machine{})
		var replica string
		if err == nil {
			replica, err = cfg.SentinelReplicaAddress()
		}
		usual := []string{cfg.Sentinel, cfg.SentinelData, replica}
		if err == nil && !slices.ContainsFunc(usual, func(addr string) bool { return taken[addr] }) && node.PortsFree(ctx, usual...) {
			n.Sentinel, n.SentinelData, n.SentinelReplica = cfg.Sentinel, cfg.SentinelData, replica
			taken[n.Sentinel], taken[n.SentinelData], taken[replica] = true, true, true
			continue
		}
		if err := c.anyPorts(taken, &n.Sentinel, &n.SentinelData, &n.SentinelReplica); err != nil {
			return err
		}
	}
	return nil
}
