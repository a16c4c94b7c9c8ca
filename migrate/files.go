package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/follow"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/replay"
)

// FileOptions are the choices of the user for an import from files.
type FileOptions struct {
	replay.Options // Note must be set

	Flush         bool   // delete the target's keys first; with Merge, only the keys of an incomplete run
	Merge         bool   // the import changes only the keys that it has written
	StateDir      string // has the ledger of a merge until the merge is complete
	AllowEviction bool   // the import succeeds although the target evicts keys
}

// Files imports the RDB files and AOFs that a path stands for. The error is nil only if the import is complete.
func Files(ctx context.Context, path string, target *endpoint.Server, o FileOptions) (done replay.Summary, err error) {
	keys, err := countKeys(ctx, target)
	switch {
	case err != nil:
		return done, err
	case o.Merge:
		return mergeFiles(ctx, path, target, keys, o)
	case keys > 0 && !o.Flush:
		return done, notEmpty(keys, ", or --merge to keep them")
	case keys > 0 && !o.Selection.All():
		return done, errFlushesMore
	}
	return replayFiles(ctx, path, target, o)
}

// mergeFiles is Files with Merge, for a target with so many keys. Files cannot resume, so the ledger outlives only a run that has failed
// after it wrote keys. The next run needs it to delete these keys.
func mergeFiles(ctx context.Context, path string, target *endpoint.Server, keys int64, o FileOptions) (done replay.Summary, err error) {
	if target, err = openForMerge(ctx, target); err != nil {
		return done, err
	}
	defer target.Close()
	st, earlier, err := openState(o.StateDir)
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, st.close()) }()
	switch {
	case len(st.Slots) > 0:
		err = fmt.Errorf("%s holds the import of a server: use another directory with --state", o.StateDir)
	case !earlier || keys == 0: // none of the target's keys is from this import
		st.plan = plan{Target: target.Identity, choices: choices{Merge: true}}
		err = errors.Join(os.RemoveAll(st.ledgerDir()), st.save())
	case !target.Matches(st.Target):
		err = fmt.Errorf("%s holds a merge into another target: use another directory with --state", o.StateDir)
	case !o.Flush:
		err = fmt.Errorf("%s holds an incomplete merge: add --flush to delete the keys that it has written, and to start again; "+
			"to keep these keys instead, delete the directory", o.StateDir)
	}
	if err != nil {
		return done, err
	}
	o.Ledger, err = ledger.Open(st.ledgerDir(), target.Shards()[0])
	if err != nil {
		return done, err
	}
	done, err = replayFiles(ctx, path, target, o)
	claimed, unreadable := o.Ledger.Databases()
	closing := errors.Join(unreadable, o.Ledger.Close())
	if closing != nil || err != nil && len(claimed) > 0 {
		return done, errors.Join(err, closing)
	}
	return done, errors.Join(err, st.remove())
}

func replayFiles(ctx context.Context, path string, target *endpoint.Server, o FileOptions) (replay.Summary, error) {
	shard := target.Shards()[0]
	var eviction *evictionWatch
	o.BeforeWriting = func(ctx context.Context) (err error) {
		if o.Ledger != nil { // it is empty without Flush
			err = o.Ledger.ClearAll(ctx, nil)
		} else if o.Flush {
			err = follow.Clear(ctx, shard, nil, follow.AllDatabases)
		}
		if err == nil {
			eviction, err = newEvictionWatch(ctx, target, o.AllowEviction, o.Note)
		}
		return err
	}
	done, err := replay.Files(ctx, path, shard, o.Options)
	if err == nil {
		err = eviction.check(ctx)
	}
	if err != nil || o.AllowEviction {
		return done, err
	}
	// No server holds the source's data, so the target's own count takes the place of the comparison.
	keys, err := countKeys(ctx, target)
	if err == nil && keys < done.Lasting {
		err = fmt.Errorf("the import is incomplete: the file has %d keys without an expiry, but the target has only %d keys\n"+
			"stop the other clients of the target, check its maxmemory, and import again", done.Lasting, keys)
	}
	return done, err
}
