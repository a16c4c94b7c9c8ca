package node

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/objectstore"
	"github.com/rondokv/rondo/internal/tier"
	"github.com/rondokv/rondo/internal/tier/location"
)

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
	objects, err := location.Open(ctx, cfg.TierLocation, location.Options{
		S3: objectstore.TierOptionsOf(cfg, env), OpenFiles: sizes.Files, Prepare: last != cfg.TierLocation || cfg.TierTakeOver,
	})
	if err != nil {
		return nil, fmt.Errorf("tier.location %s: %w", cfg.TierLocation, err)
	}
	return &tier.Options{
		Objects: objects, Location: cfg.TierLocation, LocalBytes: cfg.TierLocalBytes, Hedge: objects.IsBucket(), TakeOver: cfg.TierTakeOver, Log: log,
		Transfers: sizes.Transfers, Reads: sizes.Reads, ReadAheadBytes: sizes.ReadAheadBytes,
	}, nil
}
