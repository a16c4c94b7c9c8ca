package replay

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/resp/rdb"
)

// mergeCheck is the visitor that finds what would stop a merge, so that the usual collision leaves the target untouched. It protects
// nothing: a pipe is not checked, and the target's clients go on writing.
type mergeCheck struct {
	merge *merge
	names map[int][]string // that the target was not asked for yet, by its databases
	count int              // of names
	bytes int64            // of names
}

func newMergeCheck(ctx context.Context, l *ledger.Ledger, p plan) *mergeCheck {
	p.places = maps.Clone(p.places) // each SWAPDB changes them
	return &mergeCheck{merge: newMerge(ctx, l, p), names: map[int][]string{}}
}

func (c *mergeCheck) record(file string, r rdb.Record) error {
	// Without commands, the loader skips a key that has expired.
	skipped := c.merge.shift == nil && r.ExpiresAt != 0 && r.ExpiresAt <= time.Now().UnixMilli()
	switch {
	case r.Kind == rdb.KindLibrary:
		return c.merge.addLibrary(file, r)
	case r.Kind == rdb.KindKey && r.First && !skipped:
		return c.add(targetKey{c.merge.places.of(r.DB), string(r.Key)})
	}
	return nil
}

func (c *mergeCheck) command(cmd command) error {
	if c.merge.places != nil && c.merge.places.swap(cmd.args) || deletes(cmd.args) {
		return nil
	}
	if absorbed, err := c.merge.absorb(cmd); absorbed {
		return err
	}
	return c.add(c.merge.keysOf(cmd)...)
}

func (c *mergeCheck) add(keys ...targetKey) error {
	for _, k := range keys {
		c.names[k.db] = append(c.names[k.db], k.name)
		c.count++
		c.bytes += int64(len(k.name))
	}
	if c.count >= batchCommands || c.bytes >= batchBytes {
		return c.ask()
	}
	return nil
}

func (c *mergeCheck) ask() error {
	for db, names := range c.names {
		taken, err := c.merge.ledger.Taken(c.merge.ctx, db, names)
		if err != nil {
			return err
		} else if len(taken) > 0 {
			return targetKey{db, taken[0]}.taken()
		}
	}
	clear(c.names)
	c.count, c.bytes = 0, 0
	return nil
}

// finish checks the last keys, and the libraries.
func (c *mergeCheck) finish(target endpoint.Shard) error {
	if err := c.ask(); err != nil {
		return err
	}
	// The user may lack the right to list them. Then loading a library will tell.
	present := target.Client(0).FunctionList(c.merge.ctx, redis.FunctionListQuery{WithCode: true}).Val()
	for _, own := range c.merge.libraries.All() {
		for _, other := range present {
			if other.Name == own.Name && other.Code != own.Source {
				return fmt.Errorf("function library %q: %w\ndelete the library on the target, or load the same code there", own.Name, bulkload.ErrTaken)
			}
		}
	}
	return nil
}
