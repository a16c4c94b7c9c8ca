package follow

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// narrow limits a keyed change to the selected keys, and renumbers the database that it names.
func (c *change) narrow(s selection.Selection) {
	outside := func(k Key) bool { return !s.Has(k.DB, k.Name) }
	c.withheld = slices.ContainsFunc(c.keys, outside)
	c.written = slices.DeleteFunc(c.written, outside)
	if len(c.written) == 0 {
		c.kind = skipped
	}
	if db, at := c.otherDatabase(); at > 0 {
		to, _ := s.Target(db)
		c.send = slices.Clone(c.send)
		c.send[at] = []byte(strconv.Itoa(to))
	}
}

// withholdSkipped withholds each change that names a skipped key. Some unsupported types share their commands with types of Rondo, where
// a SETBIT or an SADD would create a key with only a part of the value.
func (f *Follower) withholdSkipped(run []change) {
	if f.Skip == nil {
		return
	}
	skipped := func(k Key) bool { return f.Skipped(k.DB, k.Name) }
	for i := range run {
		run[i].withheld = run[i].withheld || slices.ContainsFunc(run[i].keys, skipped)
	}
}

// swapsSelected reports whether a SWAPDB changes a selected database.
func swapsSelected(args [][]byte, s selection.Selection) bool {
	return slices.ContainsFunc(args[1:], func(arg []byte) bool {
		db, valid := resp.ParseInt(arg)
		_, selected := s.Target(int(db))
		return selected || !valid
	})
}

// targetOf returns the target's number for a selected database.
func (f *Follower) targetOf(db int) int {
	to, _ := f.Load.Selection.Target(db)
	return to
}

// claim claims the keys of a merge's run, and returns them by their databases on the source. It withholds each change that names a key of
// another source. That need not be a conflict: DEL and SUNIONSTORE, for example, can name keys that the source lacks.
func (f *Follower) claim(ctx context.Context, run []change) (map[int][]string, error) {
	if f.Load.Ledger == nil {
		return nil, nil
	}
	names, taken := map[int][]string{}, map[Key]bool{}
	for i := range run {
		for _, k := range run[i].keys {
			if _, seen := taken[k]; !seen && f.sends(&run[i]) {
				names[k.DB], taken[k] = append(names[k.DB], k.Name), false
			}
		}
	}
	for db, keys := range names {
		others, err := f.Load.Ledger.Claim(ctx, f.targetOf(db), keys)
		if err != nil {
			return nil, err
		}
		for _, name := range others {
			taken[Key{db, name}] = true
		}
	}
	for i := range run {
		run[i].withheld = run[i].withheld || slices.ContainsFunc(run[i].keys, func(k Key) bool { return taken[k] })
	}
	return names, nil
}

// release gives up the claimed keys that do not exist after the run. A stale key is left to its copy.
func (f *Follower) release(ctx context.Context, claimed map[int][]string) error {
	for db, keys := range claimed {
		keys = slices.DeleteFunc(keys, func(name string) bool { return f.stale.has(Key{db, name}) })
		if err := f.Load.Ledger.Release(ctx, f.targetOf(db), keys); err != nil {
			return err
		}
	}
	return nil
}

// mergeFunctions stands in for a FUNCTION command of a merged source. It adds the source's present libraries, and deletes none.
func (f *Follower) mergeFunctions(ctx context.Context) error {
	var libraries []redis.Library
	err := endpoint.Retry(ctx, func() (err error) {
		libraries, err = f.Source.Client(0).FunctionList(ctx, redis.FunctionListQuery{WithCode: true}).Result()
		return err
	})
	if err != nil {
		return fmt.Errorf("FUNCTION LIST on the source: %w", err)
	}
	loader := bulkload.New(ctx, f.Target, f.Load)
	for _, library := range libraries {
		_ = loader.Add(rdb.Record{Kind: rdb.KindLibrary, Source: []byte(library.Code)}) // Close returns the error
	}
	return loader.Close()
}
