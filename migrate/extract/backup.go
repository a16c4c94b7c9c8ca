package extract

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/merge"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/export"
	"github.com/rondokv/rondo/server/script"
)

// Options say which keys to read from which backup.
type Options struct {
	Members []merge.Member
	Replay  merge.Replay
	Keys    selection.Selection
	TempDir string // empty: the system's directory
	Version string // of Rondo

	Warn     func(text string)
	Progress func(done, all int64) // of the merge
}

// Backup is a temporary store with the merged rows of all members.
type Backup struct {
	options Options
	scratch scratch
	store   *engine.Store
	core    *cluster.Node
	layout  command.Layout
	failure atomic.Pointer[error] // of the store, which then cannot be closed
}

// Open merges the members, and verifies their checksums. The caller closes the Backup.
func Open(ctx context.Context, o Options) (*Backup, error) {
	for from, to := range o.Keys.Databases {
		if max(from, to) >= object.DBCount {
			return nil, fmt.Errorf("--db: Rondo has at most the databases 0 to %d", object.DBCount-1)
		}
	}
	coverage, err := merge.Survey(o.Members)
	if err != nil {
		return nil, err
	}
	for _, text := range coverage.Warnings {
		o.Warn(text)
	}
	b := &Backup{options: o}
	if b.scratch, err = newScratch(o.TempDir); err != nil {
		return nil, err
	}
	job := merge.Job{Dir: b.scratch.data(), Members: o.Members, Replay: o.Replay, Progress: o.Progress}
	if err = job.Run(ctx); err == nil {
		err = b.start(cmp.Or(coverage.PartitionSlots, o.Replay.PartitionSlots))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("unpack the backup in %s (see --temp-dir): %w", b.scratch.dir, err), b.Close())
	}
	return b, nil
}

func (b *Backup) start(partitionSlots int) (err error) {
	b.store, err = engine.Open(b.scratch.data(), engine.Options{
		Durability: engine.No, RowCacheBytes: -1, BlockCacheBytes: 32 << 20, DiskReserve: -1,
		OnFatal: func(err error) { b.failure.Store(&err) },
	})
	if err != nil {
		return err
	}
	layout, err := b.store.LoadState(backup.LayoutState)
	if err != nil {
		return err
	}
	if len(layout) == 2 {
		b.layout = command.Layout(binary.BigEndian.Uint16(layout))
	}
	id, inc, secret := b.store.Identity()
	log := slog.New(slog.DiscardHandler)
	b.core, err = cluster.NewNode(cluster.Options{
		Store: b.store, Engine: engine.NewAdapter(b.store), Deferrer: engine.Deferrer{Store: b.store}, CacheSpace: engine.NewCacheSpace(b.store),
		ID: id, Inc: inc, Secret: secret, Ceiling: b.store.Ceiling(), RaiseCeiling: b.store.RaiseCeiling,
		KeepClock: func([]byte) error { return nil }, // the store is never opened again
		Logger:    log, Conflicts: conflict.NewMonitor(nil, log), Outbox: outbox.New(id, b.store.Ceiling()), Questions: func(*ask.Exchange) {},
		Rules: local.DefaultKeyRules(), Disks: local.NoReserve{}, HasRoom: func(int) bool { return true },
		SlotsPerPartition: partitionSlots, Timeout: 10 * time.Minute,
	})
	return err
}

// WriteRDB writes the selected keys that have not expired, and all function libraries. After an error the file has no checksum.
func (b *Backup) WriteRDB(ctx context.Context, out io.Writer, format rdb.Format) (rdb.Written, error) {
	from := &source{ctx: ctx, backup: b, keys: b.options.Keys}
	return export.WriteFile(format, export.Options{Source: from, Client: out, SpoolDir: b.scratch.dir, Version: b.options.Version})
}

// Siblings returns the values of a string of WriteRDB, newest first, or nil if the key has only one value. It may run beside WriteRDB.
func (b *Backup) Siblings(db int, key []byte) ([][]byte, error) {
	from := &source{backup: b, keys: b.options.Keys}
	r := &read{op: command.NewExport(object.KeyRef{DB: uint8(db), Name: key}, nil)}
	err := from.run(r)
	return r.siblings, err
}

// Close deletes the temporary files.
func (b *Backup) Close() error {
	if b.core != nil && b.failure.Load() == nil {
		b.core.Close()
	}
	if b.store != nil && b.failure.Load() == nil {
		_ = b.store.Close() // its files are deleted next
	}
	return b.scratch.remove()
}

// libraries returns the sources of a store's function libraries.
func libraries(store *engine.Store) (sources []string, err error) {
	stored, err := store.LoadState(backup.CatalogState)
	if err != nil {
		return nil, err
	}
	records := catalog.New(catalog.Options{})
	if err := records.Load(stored); err != nil {
		return nil, err
	}
	scripts := script.NewEngine(script.Options{Catalog: records})
	err = upgrade.Catalog{LoadState: store.LoadState, ImportLibraries: scripts.Libraries().ImportSet}.Upgrade()
	for _, source := range records.Snapshot().All(catalog.Libraries) {
		sources = append(sources, source)
	}
	return sources, err
}
