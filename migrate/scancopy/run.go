package scancopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
)

// ErrNoDump means that the source refuses DUMP.
var ErrNoDump = errors.New("the source refuses DUMP, so it cannot be copied key by key; allow DUMP for this user, or import an RDB file of the source")

// Options are those of a copy.
type Options struct {
	// Update says that the target holds an earlier copy. Only keys that differ are written. Keys and function libraries that the source
	// lacks are DELETED. Without Update, every key is written and nothing is deleted.
	Update bool
	// Progress, if set, is called on the caller's goroutine after every few hundred keys. total is an estimate. With Update, each key
	// counts twice.
	Progress func(done, total int64)
	// Load is passed to the loader. If its Notice is not set, the first notices go to Summary.Notes.
	// With its Ledger, only the keys of this import are deleted, and no libraries.
	Load bulkload.Options
	// Skip, if set, gets the keys of unsupported types, and may be called concurrently. Otherwise such a key is an error.
	Skip func(selection.Unsupported)
}

// Scope limits a comparison to the keys that a copy with these options is responsible for.
func (o Options) Scope(c compare.Options) compare.Options {
	c.Selection, c.Skip = o.Load.Selection, o.Skip
	if o.Load.Ledger != nil {
		c.Merged, c.Imported = true, o.Load.Ledger.Has
	}
	return c
}

// Summary says what a run has done.
type Summary struct {
	Scanned   int64    // keys of the source
	Copied    int64    // keys that were sent to the target
	Deleted   int64    // keys that only the target had
	Libraries int      // function libraries that were sent to the target
	Notes     []string // sentences for the user about what was not copied
}

// Run copies all databases and the function libraries. It returns when the target has acknowledged everything.
func Run(ctx context.Context, source, target *endpoint.Server, o Options) (Summary, error) {
	if target.Cluster {
		return Summary{}, errors.New("the target is a Redis Cluster, which cannot be written by this command")
	}
	from, err := fetch.Open(ctx, source)
	if err != nil {
		return Summary{}, fmt.Errorf("source: %w", err)
	}
	if from.NoDump != nil {
		return Summary{}, fmt.Errorf("%w (%w)", ErrNoDump, from.NoDump)
	}
	route, err := fetch.RouteBetween(ctx, source, target)
	if err != nil {
		return Summary{}, err
	}
	c := copier{Options: o, from: from, route: route}
	if o.Load.Notice == nil {
		o.Load.Notice = c.note
	}
	c.loader = bulkload.New(ctx, target.Shards()[0], o.Load)
	if err = c.libraries(ctx, target); err == nil && o.Update {
		err = c.update(ctx, source, target)
	} else if err == nil {
		err = c.all(ctx, c.copy)
	}
	if err == nil {
		err = c.loader.Flush()
	}
	if closing := c.loader.Close(); err == nil {
		err = closing
	}
	return c.summary, err
}

type copier struct {
	Options
	from  *fetch.Server
	route selection.Route

	mu      sync.Mutex // for the loader and the counts of keys, while there are workers
	loader  *bulkload.Loader
	summary Summary
}

// note is called by the loader's Add, so never concurrently.
func (c *copier) note(text string) {
	const limit = 20
	if n := len(c.summary.Notes); n < limit {
		c.summary.Notes = append(c.summary.Notes, text)
	} else if n == limit {
		c.summary.Notes = append(c.summary.Notes, "Further notes are not shown.")
	}
}

// all calls visit with the keys of the selected databases, some at a time and concurrently.
func (c *copier) all(ctx context.Context, visit func(ctx context.Context, db int, keys []string) error) error {
	numbers, total, err := c.from.Databases(ctx)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	for _, db := range numbers {
		if _, selected := c.Load.Selection.Target(db); !selected {
			continue
		}
		scan := func(ctx context.Context, hand func([]string) error) error { return c.from.Scan(ctx, db, hand) }
		work := func(ctx context.Context, keys []string) (int, error) { return len(keys), visit(ctx, db, keys) }
		err := fetch.Spread(ctx, scan, work, func(keys int) error {
			if c.summary.Scanned += int64(keys); c.Progress != nil {
				c.Progress(c.summary.Scanned, max(c.summary.Scanned, total))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *copier) update(ctx context.Context, source, target *endpoint.Server) error {
	const batch = 500
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var keys []string // that differ, all of one database
	var keysDB int
	flush := func() {
		if err := c.copy(ctx, keysDB, keys); err != nil {
			cancel(err)
		}
		keys = nil
	}
	report, err := compare.Run(ctx, source, target, c.Scope(compare.Options{Strict: true, Progress: c.Progress, Differs: func(db int, key string) {
		if db != keysDB || len(keys) == batch {
			flush()
		}
		keys, keysDB = append(keys, key), db
	}}))
	if c.summary.Scanned = report.Keys; err != nil {
		return err
	}
	flush()
	return context.Cause(ctx)
}

func (c *copier) selected(keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return !c.Load.Selection.HasName(key) })
}

// copy sends the keys as they are now.
func (c *copier) copy(ctx context.Context, db int, keys []string) error {
	keys = c.selected(keys)
	if len(keys) == 0 {
		return nil
	}
	if c.Update {
		if has, err := c.from.HasDatabase(ctx, db); err != nil {
			return fmt.Errorf("source: %w", err)
		} else if !has {
			return c.send(db, keys, make([]fetch.Key, len(keys)))
		}
	}
	keys, err := c.skipUnsupported(ctx, db, keys)
	if err != nil {
		return err
	}
	sizes, err := c.from.Sizes(ctx, db, keys)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	for from, to := range fetch.Batches(sizes) {
		dumps, err := c.dump(ctx, db, keys[from:to])
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		if err := c.send(db, keys[from:to], dumps); err != nil {
			return err
		}
	}
	return nil
}

// skipUnsupported returns the other keys. A skipped key counts as absent, so an update deletes its earlier value.
func (c *copier) skipUnsupported(ctx context.Context, db int, keys []string) (rest []string, err error) {
	if c.Skip == nil {
		return keys, nil
	}
	kinds, err := c.from.Types(ctx, db, keys)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	var skipped []string
	for i, key := range keys {
		if c.route.Supports(kinds[i]) {
			rest = append(rest, key)
			continue
		}
		c.Skip(selection.Unsupported{DB: db, Key: key, Type: kinds[i]})
		skipped = append(skipped, key)
	}
	return rest, c.send(db, skipped, make([]fetch.Key, len(skipped)))
}

// dump returns the keys with their payloads, also the streams and JSON documents that the source cannot dump.
func (c *copier) dump(ctx context.Context, db int, keys []string) ([]fetch.Key, error) {
	dumps, err := c.from.Dump(ctx, db, keys)
	for i, k := range dumps {
		if module, known := rdb.PeekModule(k.Payload); module == rdb.JSONName && !known {
			k.NoDump = errors.New("its payload has an unknown encoding")
		}
		if k.NoDump == nil {
			continue
		}
		if endpoint.Code(k.NoDump) == endpoint.SiblingsCode {
			return nil, fmt.Errorf("key %.200q in database %d: %w\nthen import again, or leave the key out with --exclude-prefix", keys[i], db, k.NoDump)
		}
		kinds, err := c.from.Types(ctx, db, keys[i:i+1])
		switch {
		case err != nil:
		case kinds[0] == "none":
			dumps[i] = fetch.Key{}
		case kinds[0] == "stream":
			r := streamReader{from: c.from, db: db, key: keys[i]}
			dumps[i].Payload, err = r.payload(ctx)
		case kinds[0] == rdb.JSONName:
			dumps[i].Payload, err = c.document(ctx, db, keys[i])
		default:
			err = fmt.Errorf("key %.200q in database %d has the type %.40q, and the source cannot dump it: %w\n"+
				"leave it out with --exclude-prefix, or with --skip-unsupported if Rondo cannot import its type", keys[i], db, kinds[0], k.NoDump)
		}
		if err != nil {
			return nil, err
		}
	}
	return dumps, err
}

// document returns the payload of a JSON document without DUMP; nil if the key was deleted.
func (c *copier) document(ctx context.Context, db int, key string) ([]byte, error) {
	replies, err := c.from.Do(ctx, db, fetch.On("JSON.GET", key))
	if err != nil || replies[0] == nil {
		return nil, err
	}
	return (&rdb.Value{Type: rdb.TypeJSON, String: []byte(fetch.Text(replies[0]))}).AppendPayload(nil), nil
}

func (c *copier) send(db int, keys []string, dumps []fetch.Key) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, k := range dumps {
		switch {
		case k.Exists:
			c.summary.Copied++
		case c.Update:
			c.summary.Deleted++
		default:
			continue
		}
		if err := c.loader.AddPayload(db, []byte(keys[i]), k.Payload, k.Expiry.At); err != nil {
			return err
		}
	}
	return nil
}

func (c *copier) libraries(ctx context.Context, target *endpoint.Server) error {
	shards, err := c.from.Libraries(ctx)
	if errors.Is(err, fetch.ErrNoFunctions) {
		c.summary.Notes = append(c.summary.Notes,
			"Function libraries were not copied: the source refuses FUNCTION LIST. If it has any, load them at the target with FUNCTION LOAD.")
		return nil
	} else if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	wanted := map[string]string{}
	for _, shard := range shards {
		for name, code := range shard {
			if other, found := wanted[name]; found && other != code {
				return fmt.Errorf("the masters of the source have different code for the function library %q: load one version on all of them", name)
			}
			wanted[name] = code
		}
	}
	if c.Update && c.Load.Ledger == nil {
		if err := prune(ctx, target, wanted); err != nil {
			return fmt.Errorf("target: %w", err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if err := c.loader.Add(rdb.Record{Kind: rdb.KindLibrary, Source: []byte(wanted[name])}); err != nil {
			return err
		}
		c.summary.Libraries++
	}
	return c.loader.Flush()
}

// prune removes the libraries that the target already has from wanted, and deletes the target's other libraries. An outdated library is
// deleted too, since one of its functions may have moved to another library.
func prune(ctx context.Context, target *endpoint.Server, wanted map[string]string) error {
	to, err := fetch.Open(ctx, target)
	if err != nil {
		return err
	}
	present, err := to.Libraries(ctx)
	if err != nil {
		return err
	}
	for name, code := range present[0] {
		if wanted[name] == code {
			delete(wanted, name)
			continue
		}
		err := endpoint.Retry(ctx, func() error { return target.Shards()[0].Client(0).FunctionDelete(ctx, name).Err() })
		if err != nil && !redis.HasErrorPrefix(err, "Library not found") { // an earlier try has deleted it
			return fmt.Errorf("FUNCTION DELETE %q: %w", name, err)
		}
	}
	return nil
}
