package repository

import (
	"context"

	"github.com/rondokv/rondo/engine/object"
)

// Coverage describes the newest range of a cluster.
type Coverage struct {
	Until   object.HLC // its end; 0 if there is no range
	Growing bool       // see Archive
}

// Coverage reads records and reports. It lists no segments, so it does not notice a missing segment.
func (r *Repository) Coverage(ctx context.Context, ring string) (c Coverage, _ error) {
	backups, err := r.List(ctx)
	if err != nil {
		return c, err
	}
	all, _, err := r.archives(ctx, backups)
	for _, a := range all {
		if a.Ring != ring {
			continue
		}
		c.Growing = a.Growing
		for _, taken := range a.growing { // its range may not be reported yet
			c.Until = max(c.Until, taken.From)
		}
		for _, p := range a.ends() {
			c.Until = max(c.Until, p.Replayed.To)
		}
	}
	return c, err
}
