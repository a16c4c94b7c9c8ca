package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/follow"
	"github.com/rondokv/rondo/migrate/replica"
	"github.com/rondokv/rondo/resp/rdb"
)

// checkpoint is how far the import of one shard has come.
type checkpoint struct {
	Records int64 `json:"records"` // of the snapshot that the target has
	Loaded  bool  `json:"loaded"`  // the target has the whole snapshot, and Position counts
	follow.Position
}

// shardImport is the import of one master of the source.
type shardImport struct {
	*importer
	source       endpoint.Shard
	beforeRedis7 bool
	dir          string
	current      atomic.Pointer[snapshotImport]
}

// snapshotImport is the import of one snapshot, and of the stream that follows it.
type snapshotImport struct {
	*shardImport
	replica *replica.Replica

	phase             atomic.Uint32
	done, total, keys atomic.Int64 // of the snapshot
	status            follow.Status
}

func (s *shardImport) checkpointPath() string { return filepath.Join(s.dir, "checkpoint.json") }

// run imports the shard until the context ends. It starts over with a new snapshot where the stream has a gap.
func (s *shardImport) run(ctx context.Context) error {
	for resume := true; ; resume = false {
		snap := &snapshotImport{shardImport: s, replica: replica.New(s.dir, s.source.Endpoint)}
		s.current.Store(snap)
		at, err := snap.connect(ctx, resume)
		// The flag counts only at the start. Later, a source that restarts without its data must not empty the target.
		allowed := err != nil && s.Flush
		if err == nil {
			err = snap.run(ctx, at)
		}
		snap.replica.Close()
		if errors.Is(err, bulkload.ErrTaken) && Phase(snap.phase.Load()) == Loading { // the user may rename the key on the source
			return errors.Join(err, os.RemoveAll(replica.HistoryPath(s.dir)), os.RemoveAll(s.dir))
		}
		gap := errors.Is(err, replica.ErrBehind) || errors.Is(err, follow.ErrNeedsSnapshot)
		if !gap && !errors.Is(err, replica.ErrOtherHistory) {
			return err
		}
		if !allowed && (!gap || s.state.Finished) {
			return fmt.Errorf("%w\nthe target keeps its keys; to replace %s with a new copy, add --flush", err, s.ownKeys())
		}
		s.Notice(fmt.Sprintf("Starting again with a new snapshot of %s, because %v.", s.source.Endpoint.Addr, err))
	}
}

// connect goes on with the stream of an earlier run, or else downloads a snapshot.
func (s *snapshotImport) connect(ctx context.Context, resume bool) (at checkpoint, err error) {
	if resume {
		if _, err = disk.ReadJSON(s.checkpointPath(), &at); err != nil {
			return at, err
		}
		if resume, err = s.replica.Resume(at.Offset); err != nil {
			return at, err
		}
	}
	if resume {
		return at, endpoint.Retry(ctx, func() error { return s.replica.Reconnect(ctx) })
	}
	s.phase.Store(uint32(Receiving))
	return checkpoint{}, s.replica.Download(ctx)
}

func (s *snapshotImport) run(ctx context.Context, at checkpoint) error {
	group, ctx := errgroup.WithContext(ctx)
	s.phase.Store(uint32(Loading))
	group.Go(func() error { return s.replica.Receive(ctx, s.status.Settled.Load) })
	group.Go(func() (err error) {
		if !at.Loaded {
			if at, err = s.load(ctx, at.Records); err != nil {
				return err
			}
		}
		if err := os.RemoveAll(s.replica.SnapshotPath()); err != nil {
			return err
		}
		return s.follow(ctx, at.Position)
	})
	return group.Wait()
}

// load replaces the shard's keys on the target by those of the snapshot, of which so many records are there already.
func (s *snapshotImport) load(ctx context.Context, skip int64) (checkpoint, error) {
	target := s.target.Shards()[0]
	if skip == 0 {
		if err := s.clear(ctx, s.source.Slots, follow.AllDatabases); err != nil {
			return checkpoint{}, err
		}
	}
	f, err := os.Open(s.replica.SnapshotPath())
	if err != nil {
		return checkpoint{}, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil {
		s.total.Store(info.Size())
	}
	file := rdb.NewFile(bufio.NewReaderSize(f, 256<<10))
	defer file.Close()
	file.SkipUnsupported(s.Selection.Skipper(s.skip))
	loader := bulkload.New(ctx, target, s.loadOptions())
	if err := cmp.Or(s.feed(file, loader, skip), loader.Close()); err != nil {
		return checkpoint{}, fmt.Errorf("load the snapshot: %w", err)
	}
	db, _ := strconv.Atoi(file.Aux("repl-stream-db")) // missing if the stream begins with SELECT
	at := checkpoint{Loaded: true, Position: follow.Position{Offset: s.replica.SnapshotOffset(), DB: db}}
	return at, disk.WriteJSON(s.checkpointPath(), at)
}

// feed hands the records to the loader. Every few seconds it saves how many the target has, between two keys.
func (s *snapshotImport) feed(file *rdb.File, loader *bulkload.Loader, skip int64) error {
	const saveEvery = 3 * time.Second
	saved := time.Now()
	for records := int64(1); ; records++ {
		record, err := file.Next()
		if errors.Is(err, io.EOF) {
			return loader.Flush()
		} else if err != nil {
			return bulkload.AdviseSkipping(err)
		}
		s.done.Store(file.Offset())
		if record.Kind == rdb.KindKey && record.Last && s.Selection.Has(record.DB, string(record.Key)) {
			s.keys.Add(1)
		}
		if records <= skip {
			continue
		}
		if err := loader.Add(record); err != nil {
			return err
		}
		if record.Last && time.Since(saved) > saveEvery {
			if err := loader.Flush(); err != nil {
				return err
			}
			if err := disk.WriteJSON(s.checkpointPath(), checkpoint{Records: records}); err != nil {
				return err
			}
			saved = time.Now()
		}
	}
}

func (s *snapshotImport) follow(ctx context.Context, from follow.Position) error {
	var offset int64
	err := endpoint.Retry(ctx, func() (err error) {
		offset, err = sourceOffset(ctx, s.source)
		return err
	})
	if err != nil {
		return err
	}
	spool := s.replica.Spool()
	follower := follow.New(follow.Options{
		Source: s.source, Target: s.target.Shards()[0], BeforeRedis7: s.beforeRedis7,
		Stream: spool, HistoryID: s.replica.ID, Status: &s.status, Load: s.loadOptions(), Skip: s.skip, Skipped: s.skipped,
		Clear: func(ctx context.Context, db int) error { return s.clear(ctx, s.source.Slots, db) },
		Save: func(at follow.Position) error {
			if err := disk.WriteJSON(s.checkpointPath(), checkpoint{Loaded: true, Position: at}); err != nil {
				return err
			}
			return spool.Release(at.Offset)
		},
	}, from, offset)
	s.phase.Store(uint32(Following))
	return follower.Run(ctx)
}

func sourceOffset(ctx context.Context, source endpoint.Shard) (int64, error) {
	info, err := endpoint.ReadInfo(ctx, source.Client(0), "replication")
	return info.Int("master_repl_offset"), err
}

// copyAgain makes the next run copy some keys.
//
// REQUIRES: run has returned.
func (s *shardImport) copyAgain(keys []follow.SavedKey) error {
	var at checkpoint
	if _, err := disk.ReadJSON(s.checkpointPath(), &at); err != nil || len(keys) == 0 {
		return err
	}
	at.Stale = append(at.Stale, keys...)
	return disk.WriteJSON(s.checkpointPath(), at)
}
