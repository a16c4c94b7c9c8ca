package migrate

import (
	"context"
	"fmt"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/follow"
	"github.com/rondokv/rondo/migrate/replay"
)

// FileOptions are the choices of the user for an import from files.
type FileOptions struct {
	replay.Options // Note must be set

	Flush         bool // delete the target's keys first
	Merge         bool // keep the target's keys
	AllowEviction bool // the import succeeds although the target evicts keys
}

// Files imports the RDB files and AOFs that a path stands for. The error is nil only if the import is complete.
func Files(ctx context.Context, path string, target *endpoint.Server, o FileOptions) (done replay.Summary, err error) {
	shard := target.Shards()[0]
	keys, err := countKeys(ctx, target)
	if err != nil {
		return done, err
	}
	if keys > 0 && o.Flush && !o.Selection.All() {
		return done, errFlushesMore
	}
	o.KeepOthers = keys > 0 && !o.Flush
	if o.KeepOthers && !o.Merge {
		return done, notEmpty(keys, ", or --merge to keep the keys that the file does not name")
	}
	var eviction *evictionWatch
	o.BeforeWriting = func(ctx context.Context) (err error) {
		if o.Flush {
			err = follow.Clear(ctx, shard, nil, follow.AllDatabases)
		}
		if err == nil {
			eviction, err = newEvictionWatch(ctx, target, o.AllowEviction, o.Note)
		}
		return err
	}
	done, err = replay.Files(ctx, path, shard, o.Options)
	if err == nil {
		err = eviction.check(ctx)
	}
	if err != nil || o.AllowEviction {
		return done, err
	}
	// No server holds the source's data, so the target's own count takes the place of the comparison.
	keys, err = countKeys(ctx, target)
	if err == nil && keys < done.Lasting {
		err = fmt.Errorf("the import is incomplete: the file has %d keys without an expiry, but the target has only %d keys\n"+
			"stop the other clients of the target, check its maxmemory, and import again", done.Lasting, keys)
	}
	return done, err
}
