package node

import (
	"context"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/tier"
	"github.com/rondokv/rondo/internal/tier/eraser"
)

// startTier makes the tier follow tier.local-bytes, and begins to delete the objects of former members.
func (n *Node) startTier(ctx context.Context, o *tier.Options) {
	if o == nil {
		return
	}
	if o.TakeOver {
		n.log.Warn("tier.take-over is set: remove it before the next start, since it turns off the checks for a copied directory and a missing mount")
	}
	t := engine.TierOf(n.store)
	n.settings.watch(func(cfg *conf.Config) { t.SetLocalBytes(cfg.TierLocalBytes) })
	id, _, _ := n.store.Identity()
	n.eraser = eraser.Start(ctx, eraser.Options{Objects: o.Objects, Self: ring.NodeID(id), Store: t.StoreID(), State: n.store, Log: n.log})
}

// closeEraser also passes on the last ring: a node stores the document that removes it, but does not adopt it.
func (n *Node) closeEraser() {
	if n.eraser == nil {
		return
	}
	d, err := member.RingOf(n.store)
	if err == nil && d != nil {
		n.eraser.Observe(d.Document)
	}
	n.eraser.Close()
}

// tierOutage returns cluster.Options.TierOutage.
func tierOutage(store *engine.Store) func() error {
	if t := engine.TierOf(store); t != nil {
		return t.Outage
	}
	return nil
}

// tierProbe returns cluster.Options.ProbeTier.
func tierProbe(store *engine.Store) func() {
	if t := engine.TierOf(store); t != nil {
		return t.Probe
	}
	return nil
}
