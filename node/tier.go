package node

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/eraser"
	"github.com/rondokv/rondo/node/location"
	"github.com/rondokv/rondo/objectstore"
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

// TierOptions returns the options of the storage tier for cfg.Dir, or nil without a tier. env is as os.Environ gives it.
func TierOptions(ctx context.Context, cfg conf.Config, env []string, log *slog.Logger) (*tier.Options, error) {
	return tierOptions(ctx, cfg, sizesOf(cfg).Tier, env, log)
}

func tierOptions(ctx context.Context, cfg conf.Config, sizes sizing.Tier, env []string, log *slog.Logger) (*tier.Options, error) {
	if cfg.TierLocation == "" {
		return nil, nil
	}
	last, err := tier.LastLocation(cfg.Dir)
	if err != nil {
		return nil, err
	}
	o := location.Options{S3: objectstore.TierOptionsOf(cfg, env), OpenFiles: sizes.Files, Prepare: last != cfg.TierLocation || cfg.TierTakeOver}
	objects, err := stdx.DetachValue(ctx, nil, func() (*location.Location, error) { return location.Open(ctx, cfg.TierLocation, o) })
	if err != nil {
		return nil, fmt.Errorf("tier.location %s: %w", cfg.TierLocation, err)
	}
	return &tier.Options{
		Objects: objects, Location: cfg.TierLocation, LocalBytes: cfg.TierLocalBytes, Hedge: objects.IsBucket(), TakeOver: cfg.TierTakeOver, Log: log,
		Transfers: sizes.Transfers, Reads: sizes.Reads, ReadAheadBytes: sizes.ReadAheadBytes,
	}, nil
}

// tierFigures returns the figures of a store's tier, and nothing for a store without a tier.
func tierFigures(store *engine.Store) []figure {
	t := engine.TierOf(store)
	if t == nil {
		return nil
	}
	s := t.Status()
	return []figure{
		figureOf("local_limit_bytes", "The setting tier.local-bytes.", s.LocalLimit),
		figureOf("local_bytes", "Bytes of the tables, the stubs and the cache on the local disk.", s.LocalBytes),
		figureOf("remote_bytes", "Bytes of this node's tables in the tier.", s.RemoteBytes),
		figureOf("remote_tables", "Tables of this node in the tier.", s.RemoteTables),
		figureOf("cache_bytes", "Size of the cache of remote blocks on the local disk.", s.CacheBytes),
		figureOf("cache_hits_total", "Reads of remote tables that the cache on the local disk answered.", s.CacheHits),
		figureOf("cache_misses_total", "Reads of remote tables that the cache on the local disk could not answer.", s.CacheMisses),
		figureOf("gets_total", "Read requests to the tier.", s.Gets),
		figureOf("puts_total", "Uploads to the tier.", s.Puts),
		figureOf("lists_total", "Listings of the tier.", s.Lists),
		figureOf("deletes_total", "Delete requests to the tier.", s.Deletes),
		figureOf("failures_total", "Requests to the tier that failed.", s.Failures),
		figureOf("read_bytes_total", "Bytes read from the tier.", s.ReadBytes),
		figureOf("written_bytes_total", "Bytes written to the tier.", s.WrittenBytes),
		figureOf("unreachable", "1 during an outage of the tier.", b2i(s.Outage != nil)),
		figureOf("stuck", "1 while uploads, deletions or a recall fail.", b2i(s.Problem != nil)),
		figureOf("recalling", "1 from the start of a recall until tiering resumes.", b2i(s.Recalling)),
		figureOf("released", "1 when a recall is complete, and the node can start without a tier.", b2i(s.Released)),
	}
}
