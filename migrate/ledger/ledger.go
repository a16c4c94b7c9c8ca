package ledger

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
)

const (
	databaseLen = 4
	pageKeys    = 1000
)

// Ledger is the keys of one import. Its methods may be called concurrently for different keys.
type Ledger struct {
	store  *pebble.DB
	target endpoint.Shard
}

// quiet keeps Pebble's routine messages off the terminal.
type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

// Open opens or creates the ledger in a directory. The caller closes it.
func Open(dir string, target endpoint.Shard) (*Ledger, error) {
	o := &pebble.Options{Logger: quiet{pebble.DefaultLogger}, CacheSize: 128 << 20, MemTableSize: 16 << 20}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10) // the lower levels inherit it
	store, err := pebble.Open(dir, o)
	if err != nil {
		return nil, fmt.Errorf("open the list of imported keys in %s: %w", dir, err)
	}
	return &Ledger{store, target}, nil
}

// Close frees the ledger.
func (l *Ledger) Close() error { return l.store.Close() }

func entry(db int, key string) []byte {
	return append(binary.BigEndian.AppendUint32(make([]byte, 0, databaseLen+len(key)), uint32(db)), key...)
}

// Has reports whether a key is claimed.
func (l *Ledger) Has(db int, key string) (bool, error) {
	_, closer, err := l.store.Get(entry(db, key))
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("read the list of imported keys: %w", err)
	}
	return true, closer.Close()
}

// Databases returns the databases that have claimed keys.
func (l *Ledger) Databases() (numbers []int, err error) {
	entries, err := l.store.NewIter(nil)
	if err != nil {
		return nil, err
	}
	for db := 0; entries.SeekGE(entry(db, "")); db++ {
		db = int(binary.BigEndian.Uint32(entries.Key()))
		numbers = append(numbers, db)
	}
	return numbers, entries.Close()
}

// Claim claims the keys that the target lacks. It returns the keys that belong to somebody else.
func (l *Ledger) Claim(ctx context.Context, db int, keys []string) (taken []string, err error) {
	taken, free, err := l.divide(ctx, db, keys)
	if err != nil {
		return nil, err
	}
	return taken, l.record(db, free, true)
}

// Taken returns the keys that belong to somebody else, and claims nothing.
func (l *Ledger) Taken(ctx context.Context, db int, keys []string) ([]string, error) {
	taken, _, err := l.divide(ctx, db, keys)
	return taken, err
}

// divide divides the unclaimed keys by whether the target has them.
func (l *Ledger) divide(ctx context.Context, db int, keys []string) (taken, free []string, err error) {
	var unclaimed []string
	for _, key := range keys {
		has, err := l.Has(db, key)
		if err != nil {
			return nil, nil, err
		} else if !has {
			unclaimed = append(unclaimed, key)
		}
	}
	return l.ask(ctx, db, "EXISTS", unclaimed)
}

// Release gives up those of the keys that the target lacks.
//
// REQUIRES: no write of these keys is on its way.
func (l *Ledger) Release(ctx context.Context, db int, keys []string) error {
	_, gone, err := l.ask(ctx, db, "EXISTS", keys)
	if err != nil {
		return err
	}
	return l.record(db, gone, false)
}

// ClearAll is Clear for all databases.
func (l *Ledger) ClearAll(ctx context.Context, slots endpoint.SlotRanges) error {
	numbers, err := l.Databases()
	for _, db := range numbers {
		if err == nil {
			err = l.Clear(ctx, db, slots)
		}
	}
	return err
}

// Clear deletes the claimed keys in some slots of a database from the target, and releases them.
func (l *Ledger) Clear(ctx context.Context, db int, slots endpoint.SlotRanges) error {
	entries, err := l.store.NewIter(&pebble.IterOptions{LowerBound: entry(db, ""), UpperBound: entry(db+1, "")})
	if err != nil {
		return err
	}
	for more := entries.First(); more && err == nil; {
		var page []string
		for ; more && len(page) < pageKeys; more = entries.Next() {
			if key := entries.Key()[databaseLen:]; slots.Has(key) {
				page = append(page, string(key))
			}
		}
		_, _, err = l.ask(ctx, db, "UNLINK", page)
		if err == nil {
			err = l.record(db, page, false)
		}
	}
	return errors.Join(err, entries.Close())
}

// ask runs an idempotent command for each key, and divides the keys by whether the reply is 1 or 0.
func (l *Ledger) ask(ctx context.Context, db int, command string, keys []string) (yes, no []string, err error) {
	replies := make([]*redis.Cmd, len(keys))
	err = endpoint.Retry(ctx, func() error {
		pipeline := l.target.Client(db).Pipeline()
		for i, key := range keys {
			replies[i] = pipeline.Do(ctx, command, key)
		}
		_, err := pipeline.Exec(ctx)
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("%s in database %d of the target: %w", command, db, err)
	}
	for i, reply := range replies {
		if reply.Val() == int64(0) {
			no = append(no, keys[i])
		} else {
			yes = append(yes, keys[i])
		}
	}
	return yes, no, nil
}

func (l *Ledger) record(db int, keys []string, claimed bool) error {
	if len(keys) == 0 {
		return nil
	}
	b := l.store.NewBatch()
	for _, key := range keys { // only a batch with an index can fail here
		if claimed {
			_ = b.Set(entry(db, key), nil, nil)
		} else {
			_ = b.Delete(entry(db, key), nil)
		}
	}
	if err := errors.Join(b.Commit(pebble.Sync), b.Close()); err != nil {
		return fmt.Errorf("write the list of imported keys: %w", err)
	}
	return nil
}
