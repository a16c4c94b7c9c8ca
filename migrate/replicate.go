package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/follow"
	"github.com/rondokv/rondo/migrate/replica"
)

const (
	watchEvery    = 100 * time.Millisecond
	topologyEvery = 2 * time.Second
	// maxCopiedAgain limits the differing keys that are saved for the next run.
	maxCopiedAgain = 1 << 20
)

var (
	errFinished   = errors.New("the import is finished")
	errFailedOver = errors.New("a master of the source has changed")
)

// replication is an import from one set of masters.
type replication struct {
	*importer
	source *endpoint.Server
	shards []*shardImport
	meters []lagMeter
	cutOff atomic.Bool // the source is a replica that has lost its master

	report    *compare.Report
	differing map[endpoint.Shard][]follow.SavedKey
}

// replicate imports the source as its replica. After a failover in a Redis Cluster it resumes with the new masters.
// With Overwrite, the comparison finds the keys that the target's clients have changed, and a second pass copies them.
func (im *importer) replicate(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	im.warnOfBacklog(source)
	mayRepair := im.Overwrite
	for {
		r := newReplication(im, source)
		err := r.run(ctx)
		if errors.Is(err, errFinished) {
			err = r.saveDiffering()
			if err != nil || !mayRepair || len(r.differing) == 0 {
				return r.report, err
			}
			im.Notice("Some keys differ. Overwriting them with the source's data, and comparing again.")
			mayRepair, im.Flush = false, false
			im.Once, im.Finish = true, nil // the import was already asked to end
			continue
		}
		if !errors.Is(err, errFailedOver) {
			return nil, err
		}
		if source, err = reopen(ctx, source); err != nil {
			return nil, err
		}
		defer source.Close()
		im.Flush = false // it counts only at the start
		im.Notice("A master of the source has failed over. Going on with the new master.")
	}
}

// warnOfBacklog says how to make resuming likely, if the source has Redis's small default backlog.
func (im *importer) warnOfBacklog(source *endpoint.Server) {
	if size := source.Info.Int("repl_backlog_size"); size > 0 && size < 16<<20 && !im.Once {
		im.Notice(fmt.Sprintf("The source's repl-backlog-size is only %d KiB. If more is written while the import is stopped, it has to start over.\n"+
			"CONFIG SET repl-backlog-size 256mb on the source makes that less likely.", size>>10))
	}
}

// hasReplica reports whether the source has let this import replicate before.
func (im *importer) hasReplica() bool {
	_, err := os.Stat(replica.HistoryPath(im.state.shardDir(0)))
	return err == nil
}

func newReplication(im *importer, source *endpoint.Server) *replication {
	r := &replication{importer: im, source: source, meters: make([]lagMeter, len(source.Shards()))}
	major, _, _ := strings.Cut(source.Version, ".")
	version, _ := strconv.Atoi(major)
	for i, shard := range source.Shards() {
		s := &shardImport{importer: im, source: shard, beforeRedis7: version < 7, dir: im.state.shardDir(i)}
		s.current.Store(&snapshotImport{replica: replica.New(s.dir, shard.Endpoint)})
		r.shards = append(r.shards, s)
	}
	return r
}

// run returns errFinished after the comparison.
func (r *replication) run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range r.shards {
		group.Go(func() error {
			err := s.run(ctx)
			if err != nil && r.source.Cluster {
				return fmt.Errorf("master %s: %w", s.source.Endpoint.Addr, err)
			}
			return err
		})
	}
	if r.source.Cluster {
		group.Go(func() error {
			return every(ctx, topologyEvery, func() (bool, error) { return false, r.checkTopology(ctx) })
		})
	}
	group.Go(func() error {
		return every(ctx, time.Second, func() (bool, error) {
			r.cutOff.Store(errors.Is(r.source.CheckMaster(ctx), endpoint.ErrCutOff))
			return false, r.mode.check(ctx)
		})
	})
	group.Go(func() error {
		if err := r.awaitEnd(ctx); err != nil {
			return err
		}
		return r.finish(ctx)
	})
	return group.Wait()
}

// every calls a function until it is done or fails.
func every(ctx context.Context, pause time.Duration, step func() (done bool, err error)) error {
	for {
		if done, err := step(); done || err != nil {
			return err
		}
		if err := stdx.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// checkTopology notices a failover or a resharding of a Redis Cluster.
func (r *replication) checkTopology(ctx context.Context) error {
	now, err := reopen(ctx, r.source)
	if err != nil {
		return nil //nolint:nilerr // a cluster that is down shows as trouble of its links
	}
	defer now.Close()
	if !r.state.fits(now) {
		return errResharded
	}
	for i, shard := range now.Shards() {
		if shard.Endpoint.Addr != r.shards[i].source.Endpoint.Addr {
			return errFailedOver
		}
	}
	return nil
}

// reopen asks the first master that answers for the present masters.
func reopen(ctx context.Context, cluster *endpoint.Server) (now *endpoint.Server, err error) {
	for _, shard := range cluster.Shards() {
		if now, err = endpoint.Open(ctx, shard.Endpoint); err == nil {
			break
		}
	}
	return now, err
}

// awaitEnd shows the progress until the import is to end.
func (r *replication) awaitEnd(ctx context.Context) error {
	var updates int64
	active := time.Now()
	advise := sync.OnceFunc(func() {
		r.Notice("The snapshot is loaded. To switch: stop the applications' writes, press Ctrl-C here, and wait for the comparison.")
	})
	return every(ctx, watchEvery, func() (bool, error) {
		p, count := r.progress()
		if p.Phase == Following && !r.Once && r.UntilIdle == 0 {
			advise()
		}
		r.Progress(p)
		if p.Phase != Following || p.Trouble != nil || count != updates {
			updates, active = count, time.Now()
		}
		select {
		case <-r.Finish:
			if p.Phase != Following {
				return false, ErrInterrupted
			}
			return true, nil
		default:
			return p.Phase == Following && (r.Once || r.UntilIdle > 0 && time.Since(active) >= r.UntilIdle), nil
		}
	})
}

// progress sums up the shards. It also returns how many writes other than deletions they have applied.
func (r *replication) progress() (p Progress, updates int64) {
	p.Phase = Following
	if r.cutOff.Load() {
		p.Trouble = endpoint.ErrCutOff
	}
	var downloaded int64
	for i, shard := range r.shards {
		s := shard.current.Load()
		phase := Phase(s.phase.Load())
		p.Phase = min(p.Phase, phase)
		downloaded += s.replica.Downloaded.Load()
		p.Done, p.Total, p.Keys = p.Done+s.done.Load(), p.Total+s.total.Load(), p.Keys+s.keys.Load()
		if trouble := s.replica.Trouble.Load(); trouble != nil {
			p.Trouble = *trouble
		}
		if phase <= Receiving {
			continue
		}
		received, _ := s.replica.Spool().End()
		p.Behind += received - max(s.status.Applied.Load(), s.replica.SnapshotOffset())
		p.Lag = max(p.Lag, r.meters[i].lag(received, s.status.Settled.Load(), time.Now()))
		p.Changes, p.Stale = p.Changes+s.status.Commands.Load(), p.Stale+s.status.Stale.Load()
		updates += s.status.Updates.Load()
	}
	if p.Phase == Receiving {
		p.Done, p.Total = downloaded, 0
	}
	return p, updates
}

// finish catches up and compares, while the shards go on following.
func (r *replication) finish(ctx context.Context) (err error) {
	err = r.awaitMaster(ctx, r.source)
	if err != nil {
		return r.endWithoutSource(ctx, err)
	}
	if err := r.catchUp(ctx, true); err != nil {
		return err
	}
	_, updates := r.progress()
	r.differing = map[endpoint.Shard][]follow.SavedKey{}
	r.report, err = r.compare(ctx, r.source, compare.Options{
		CatchUp: func(ctx context.Context) error { return r.catchUp(ctx, false) },
		Differs: func(db int, key string) {
			if shard := r.source.ShardOf([]byte(key)); len(r.differing[shard]) < maxCopiedAgain {
				r.differing[shard] = append(r.differing[shard], follow.SavedKey{DB: db, Name: []byte(key)})
			}
		},
	})
	if err == nil {
		err = r.catchUp(ctx, false)
	}
	if err == nil && r.source.Cluster {
		err = r.checkTopology(ctx)
	}
	if err != nil {
		return err
	}
	_, now := r.progress()
	if now > updates {
		r.Notice("The source still gets writes, and Rondo misses them from now on. Before you switch, stop the writes and " + r.rerun + ".")
	}
	return errFinished
}

// catchUp returns when the target has everything that the source had at the call.
func (r *replication) catchUp(ctx context.Context, show bool) error {
	for _, shard := range r.shards {
		offset, err := sourceOffset(ctx, shard.source)
		if err != nil {
			return r.endWithoutSource(ctx, err)
		}
		err = every(ctx, watchEvery/10, func() (bool, error) {
			p, _ := r.progress()
			if show {
				r.Progress(p)
			}
			s := shard.current.Load()
			return Phase(s.phase.Load()) == Following && s.status.Settled.Load() >= offset, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// endWithoutSource applies what was received of a source that is gone or cut off, and returns an error that says how far the target has come.
func (r *replication) endWithoutSource(ctx context.Context, cause error) error {
	last := Progress{Behind: -1}
	err := every(ctx, 3*time.Second, func() (bool, error) {
		p, _ := r.progress()
		r.Progress(p)
		stuck := p.Behind == last.Behind // in the middle of a command
		last = p
		return p.Behind == 0 || stuck, nil
	})
	if err != nil {
		return err
	}
	return fmt.Errorf("the source's latest changes cannot be read, so nothing was compared: %w\n"+
		"of the changes that were received, %d bytes are not applied, and %d keys may be wrong", cause, last.Behind, last.Stale)
}

// saveDiffering makes the next run copy the keys that differ.
func (r *replication) saveDiffering() error {
	for _, s := range r.shards {
		if err := s.copyAgain(r.differing[s.source]); err != nil {
			return err
		}
	}
	return nil
}
