package fetch

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/migrate/endpoint"
	"github.com/rondokv/rondo/internal/migrate/selection"
)

// RouteBetween finds out which types can go from the source to the target.
func RouteBetween(ctx context.Context, source, target *endpoint.Server) (selection.Route, error) {
	to := target.Shards()[0]
	if to.IsRondo() {
		return selection.Route{BothRondo: source.Shards()[0].IsRondo()}, nil
	}
	// Without arguments the command does nothing, and its refusal does not depend on the user's rights.
	err := endpoint.Retry(ctx, func() error { return to.Client(0).Do(ctx, "JSON.SET").Err() })
	if err != nil && endpoint.Code(err) == "" {
		return selection.Route{}, fmt.Errorf("target: %w", err)
	}
	return selection.Route{NoJSON: redis.HasErrorPrefix(err, "unknown command")}, nil
}
