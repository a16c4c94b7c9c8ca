package scancopy

import (
	"context"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

// CheckTypes returns an error if a Rondo has a selected key of a type that the target lacks. It reads no values, and writes nothing.
func CheckTypes(ctx context.Context, source, target *endpoint.Server, o Options) error {
	from, err := fetch.Open(ctx, source)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	route, err := fetch.RouteBetween(ctx, source, target)
	if err != nil {
		return err
	}
	c := copier{Options: o, from: from, route: route}
	return c.all(ctx, c.checkTypes)
}

func (c *copier) checkTypes(ctx context.Context, db int, keys []string) error {
	keys = c.selected(keys)
	kinds, err := c.from.Types(ctx, db, keys)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	i := slices.IndexFunc(kinds, func(kind string) bool { return !c.route.Supports(kind) })
	if i < 0 {
		return nil
	}
	why := rdb.ErrFilter.Error()
	if kinds[i] == rdb.JSONName {
		why = "the target lacks the JSON type, which its JSON module would add"
	}
	return fmt.Errorf("key %.200q in database %d: %s\n"+
		"the target is unchanged; add --skip-unsupported to leave such keys out, and to get a list of them", keys[i], db, why)
}
