package follow

import (
	"context"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cmd/internal/migrate/endpoint"
)

// Clear deletes the target's keys in some slots of the chosen databases. Nil slots stand for all keys.
func Clear(ctx context.Context, target endpoint.Shard, slots endpoint.SlotRanges, chosen func(db int) bool) error {
	err := endpoint.Retry(ctx, func() error {
		databases, err := target.Databases(ctx)
		for db := range databases {
			if err == nil && chosen(db) {
				err = clearDatabase(ctx, target, db, slots)
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("delete the target's keys: %w", err)
	}
	return nil
}

func clearDatabase(ctx context.Context, target endpoint.Shard, db int, slots endpoint.SlotRanges) error {
	client := target.Client(db)
	if slots == nil {
		return client.FlushDB(ctx).Err()
	}
	for cursor := uint64(0); ; {
		keys, next, err := client.Scan(ctx, cursor, "", 1000).Result()
		if err != nil {
			return err
		}
		pipeline := client.Pipeline()
		for _, key := range slices.DeleteFunc(keys, func(key string) bool { return !slots.Has([]byte(key)) }) {
			pipeline.Unlink(ctx, key)
		}
		if _, err := pipeline.Exec(ctx); err != nil || next == 0 {
			return err
		}
		cursor = next
	}
}
