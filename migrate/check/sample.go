package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
)

const (
	// DefaultSample is the usual number of keys that are looked at on each master.
	DefaultSample = 1000

	pageKeys = 100 // for one SCAN, and for one pipeline

	// largeBytes is the size from which a key's length is read. Unlike TYPE and MEMORY USAGE, that counts as a use of the key.
	largeBytes = 1 << 20

	// largeElements is the size from which a command on a whole collection holds up its partition for a noticeable time.
	largeElements = 100_000

	maxStringBytes = 512 << 20
)

// lengthCommands has the types that have a length, by the names that TYPE gives them.
var lengthCommands = map[string]string{"string": "STRLEN", "hash": "HLEN", "list": "LLEN", "set": "SCARD", "zset": "ZCARD", "stream": "XLEN"}

// key is one key of the sample.
type key struct {
	db         int
	name, kind string
	unsure     bool  // a set whose members may have TTLs
	length     int64 // bytes of a string, or elements; 0 for a small key
}

func (k key) String() string { return fmt.Sprintf("%.80q in database %d", k.name, k.db) }

// readSample divides size among the databases by their keys. SCAN returns keys in the order of their hashes, so its first pages
// are a fair sample. Unlike RANDOMKEY, it repeats no key of a small database.
func (m *master) readSample(ctx context.Context, shard endpoint.Shard, size int) error {
	var total int64
	for _, n := range m.keys {
		total += n
	}
	for _, db := range slices.Sorted(maps.Keys(m.keys)) {
		if size == 0 || db >= endpoint.MaxDatabases { // these are reported whole
			break
		}
		share := max(int(float64(size)*float64(m.keys[db])/float64(max(total, 1))), min(size, 10))
		if m.keys[db] == 0 { // not counted
			share = size
		}
		if err := m.sampleDatabase(ctx, shard.Client(db), db, share); err != nil {
			return err
		}
	}
	return nil
}

func (m *master) sampleDatabase(ctx context.Context, c *endpoint.Client, db, wanted int) error {
	var cursor uint64
	for pages := wanted/10 + 100; wanted > 0 && pages > 0; pages-- { // the pages of a sparse table can be empty
		names, next, err := c.Scan(ctx, cursor, "", pageKeys).Result()
		if err != nil {
			m.scan.denied = fmt.Sprintf("The source replied %q to SCAN.", reply(err))
			return err
		}
		names = names[:min(len(names), wanted)]
		if err := m.describe(ctx, c, db, names); err != nil || next == 0 {
			return err
		}
		cursor, wanted = next, wanted-len(names)
	}
	return nil
}

// describe adds keys to the sample. It leaves out a key that has gone, or that the user may not read.
func (m *master) describe(ctx context.Context, c *endpoint.Client, db int, names []string) error {
	pipe := c.Pipeline()
	kinds, sizes := make([]*redis.StatusCmd, len(names)), make([]*redis.IntCmd, len(names))
	for i, name := range names {
		kinds[i] = pipe.Type(ctx, name)
	}
	_, refusal := pipe.Exec(ctx)
	if refusal != nil && endpoint.Code(refusal) == "" {
		return refusal
	}
	for i, name := range names {
		if lengthCommands[kinds[i].Val()] != "" { // a module may walk its whole value for MEMORY USAGE
			sizes[i] = pipe.MemoryUsage(ctx, name)
		}
	}
	if _, err := pipe.Exec(ctx); err != nil && endpoint.Code(err) == "" && !errors.Is(err, redis.Nil) {
		return err
	}
	for i, name := range names {
		k := key{db: db, name: name, kind: kinds[i].Val()}
		if k.kind == "" || k.kind == "none" {
			continue
		}
		if size := sizes[i]; size != nil && (size.Val() >= largeBytes || endpoint.Code(size.Err()) != "") {
			var err error
			if k.length, err = c.Do(ctx, lengthCommands[k.kind], name).Int64(); err != nil && endpoint.Code(err) == "" {
				return err
			}
		}
		if k.kind == "set" && m.info.HasMemberTTLs() {
			if err := k.findMemberTTLs(ctx, c); err != nil {
				return err
			}
		}
		m.sample = append(m.sample, k)
	}
	if code := endpoint.Code(refusal); code == "ASK" || code == "MOVED" { // the slot is moving
		return nil
	}
	return refusal
}

// findMemberTTLs corrects the type of a set. Only DUMP shows it, which must not block the source for a large set.
func (k *key) findMemberTTLs(ctx context.Context, c *endpoint.Client) error {
	if k.length >= largeElements {
		k.unsure = true
		return nil
	}
	payload, err := c.Dump(ctx, k.name).Result()
	if err != nil && endpoint.Code(err) == "" && !errors.Is(err, redis.Nil) {
		return err
	}
	k.unsure = endpoint.Code(err) != ""
	k.kind = cmp.Or(rdb.ForeignType([]byte(payload)), k.kind)
	return nil
}

// judgeSample reports the types that Rondo lacks, and the largest keys.
func (r *Report) judgeSample(sample []key, route selection.Route) {
	r.Sampled = len(sample)
	foreign := map[string][]key{}
	var text, collection key
	for _, k := range sample {
		switch {
		case !route.Supports(k.kind):
			foreign[k.kind] = append(foreign[k.kind], k)
		case k.kind == "string" && k.length > text.length:
			text = k
		case k.kind != "string" && k.length > collection.length:
			collection = k
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(foreign)) {
		add(&r.WillNotWork, Finding{Subject: "Keys of the type " + kind, Page: "docs/commands.md#refused", Text: fmt.Sprintf(
			"Rondo cannot import this type, and --skip-unsupported leaves it out. It has %s of the sample's %s, such as %s.", humanize.Comma(int64(len(foreign[kind]))), count(int64(len(sample)), "key"), foreign[kind][0])})
	}
	if i := slices.IndexFunc(sample, func(k key) bool { return k.unsure }); i >= 0 {
		add(&r.NotChecked, Finding{Subject: "TTLs of set members", Text: fmt.Sprintf(
			"Rondo cannot import a set whose members have TTLs. Some sets, such as %s, are too large for this check, or the source refuses to dump them.", sample[i])})
	}
	long := Finding{Subject: "Long strings", Page: "docs/configuration.md#clients-and-limits", Text: fmt.Sprintf("%s has %s. ", text, count(text.length, "byte"))}
	if text.length > maxStringBytes {
		long.Text += "Rondo stores at most 512mb."
		add(&r.WillNotWork, long)
	} else if limit := conf.Default().MaxBulk; text.length > limit {
		long.Text += "Raise proto-max-bulk-len before the import. Its default is " + conf.FormatSize(limit) + "."
		add(&r.Settings, long)
	}
	if collection.length >= largeElements {
		add(&r.Differs, Finding{Subject: "Large collections", Page: "docs/commands.md#large-collections", Text: fmt.Sprintf(
			"%s has %s. Commands that load a whole collection, such as RENAME or SUNION, take about 2.6 s for a million elements.",
			collection, count(collection.length, "element"))})
	}
}
