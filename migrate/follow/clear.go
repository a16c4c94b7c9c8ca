package follow

import (
	"context"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/migrate/endpoint"
)

// AllDatabases is a database for Clear.
const AllDatabases = -1

// Clear deletes the target's keys in some slots of a database. Nil slots stand for all keys.
func Clear(ctx context.Context, target endpoint.Shard, slots endpoint.SlotRanges, db int) error {
	if target.IsFeed(db) { // no import has written to it
		return nil
	}
	if err := endpoint.Retry(ctx, func() error { return clearOnce(ctx, target, slots, db) }); err != nil {
		return fmt.Errorf("delete the target's keys: %w", err)
	}
	return nil
}

func clearOnce(ctx context.Context, target endpoint.Shard, slots endpoint.SlotRanges, db int) error {
	if slots == nil {
		// A hardened server denies the flush commands, so its keys are deleted one by one.
		if err := flushTarget(ctx, target, db); !endpoint.Refused(err) {
			return err
		}
	}
	if db != AllDatabases {
		return clearSlots(ctx, target.Client(db), slots)
	}
	databases, err := target.Databases(ctx)
	for db := range databases {
		if err == nil {
			err = clearSlots(ctx, target.Client(db), slots)
		}
	}
	return err
}

func flushTarget(ctx context.Context, target endpoint.Shard, db int) error {
	if db == AllDatabases {
		return target.Client(0).FlushAll(ctx).Err()
	}
	return target.Client(db).FlushDB(ctx).Err()
}

func clearSlots(ctx context.Context, client *endpoint.Client, slots endpoint.SlotRanges) error {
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
