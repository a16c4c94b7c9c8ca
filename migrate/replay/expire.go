package replay

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/translate"
)

// The COUNT of a SCAN, and of an HSCAN. A page of each hash of a page of keys is in memory at once.
const (
	keysPerPage   = 500
	fieldsPerPage = 200
)

// expirer moves the shifted expiries of the target back. It scans all keys, because RENAME, COPY and MOVE carry an expiry to other names.
// A time that was moved back is not in the far range, so every step can be repeated.
type expirer struct {
	target  endpoint.Shard
	ledger  *ledger.Ledger // of a merge, whose other keys keep their expiries; otherwise nil
	shift   translate.Shift
	fields  bool // hash fields have shifted expiries too
	summary *Summary
	report  func()
}

func (e *expirer) all(ctx context.Context) error {
	var databases map[int]int64
	err := endpoint.Retry(ctx, func() (err error) {
		databases, err = e.target.Databases(ctx)
		return err
	})
	for _, db := range slices.Sorted(maps.Keys(databases)) {
		if err == nil {
			err = e.database(ctx, db)
		}
	}
	return err
}

func (e *expirer) database(ctx context.Context, db int) error {
	c := e.target.Client(db)
	for cursor := uint64(0); ; {
		e.report()
		err := endpoint.Retry(ctx, func() error {
			keys, next, err := c.Scan(ctx, cursor, "", keysPerPage).Result()
			if err == nil {
				keys, err = e.imported(db, keys)
			}
			if err == nil {
				err = e.keys(ctx, c, keys)
			}
			if err == nil {
				cursor = next
			}
			return err
		})
		if err != nil || cursor == 0 {
			return err
		}
	}
}

// imported returns the keys that this import has written.
func (e *expirer) imported(db int, keys []string) (own []string, err error) {
	if e.ledger == nil {
		return keys, nil
	}
	for _, key := range keys {
		has, err := e.ledger.Has(db, key)
		if err != nil {
			return nil, err
		} else if has {
			own = append(own, key)
		}
	}
	return own, nil
}

func (e *expirer) keys(ctx context.Context, c *endpoint.Client, keys []string) error {
	pipe := c.Pipeline()
	times, types := make([]*redis.Cmd, len(keys)), make([]*redis.StatusCmd, len(keys))
	for i, key := range keys {
		if times[i] = pipe.Do(ctx, "PEXPIRETIME", key); e.fields {
			types[i] = pipe.Type(ctx, key)
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return err
	}
	var hashes []hashScan
	var expired int64
	now := time.Now().UnixMilli()
	for i, key := range keys {
		stored, err := times[i].Int64()
		if err != nil {
			return err
		}
		ms, shifted := e.shift.Back(stored)
		if shifted {
			pipe.Do(ctx, "PEXPIREAT", key, ms)
		}
		switch {
		case shifted && ms <= now:
			expired++
		case e.fields && types[i].Val() == "hash":
			hashes = append(hashes, hashScan{key: key})
		}
	}
	_, err := pipe.Exec(ctx)
	if err == nil {
		e.summary.ExpiredKeys += expired
	}
	for len(hashes) > 0 && err == nil {
		hashes, err = e.hashes(ctx, pipe, hashes)
	}
	return err
}

// hashScan is a hash whose fields are being scanned.
type hashScan struct {
	key    string
	cursor uint64
	page   *redis.ScanCmd
	fields []string
	times  *redis.IntSliceCmd
}

// hashes handles the next page of each hash, and returns the hashes that have more.
func (e *expirer) hashes(ctx context.Context, pipe redis.Pipeliner, hashes []hashScan) ([]hashScan, error) {
	for i, h := range hashes {
		hashes[i].page = pipe.HScanNoValues(ctx, h.key, h.cursor, "", fieldsPerPage)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	for i := range hashes {
		h := &hashes[i]
		if h.fields, h.cursor = h.page.Val(); len(h.fields) > 0 {
			h.times = pipe.HPExpireTime(ctx, h.key, h.fields...)
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	var expired int64
	now := time.Now().UnixMilli()
	for _, h := range hashes {
		for i := 0; i < len(h.fields) && i < len(h.times.Val()); i++ {
			if ms, shifted := e.shift.Back(h.times.Val()[i]); shifted {
				if pipe.Do(ctx, "HPEXPIREAT", h.key, ms, "FIELDS", 1, h.fields[i]); ms <= now {
					expired++
				}
			}
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	e.summary.ExpiredFields += expired
	return slices.DeleteFunc(hashes, func(h hashScan) bool { return h.cursor == 0 }), nil
}
