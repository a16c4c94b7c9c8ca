package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/internal/migrate/compare"
	"github.com/rondokv/rondo/internal/migrate/endpoint"
	"github.com/rondokv/rondo/internal/migrate/load"
	"github.com/rondokv/rondo/internal/migrate/replica"
	"github.com/rondokv/rondo/internal/migrate/scancopy"
)

// Options are the choices of the user. The functions may be called from any goroutine.
type Options struct {
	StateDir  string
	Flush     bool // the target's keys may be deleted, unless an incomplete import can resume
	Scan      bool // do not try to replicate
	NoCompare bool
	Overwrite bool // an import that was complete may go on, and undo the writes of the target's clients

	AllowEviction bool // the import succeeds although the target evicts keys

	// The import ends when Finish is closed; with Once when it has first caught up; with UntilIdle when the source has had no writes
	// for so long.
	Finish    <-chan struct{}
	Once      bool
	UntilIdle time.Duration

	Progress func(Progress)
	Notice   func(text string)
}

// ErrInterrupted means that Finish was closed before the first copy was complete.
var ErrInterrupted = errors.New("stopped before the copy was complete; run the same command again to go on")

var errResharded = errors.New("slots have moved between the masters of the source, and the import cannot order their changes: " +
	"run it again with --flush when the resharding is over")

var errCompleted = errors.New("this import has finished, and running it again would undo what applications have written to the target since\n" +
	"if no application writes to Rondo yet, add --overwrite to go on; to delete all keys of the target and copy again, add --flush")

var errUnequal = errors.New("the two sides are not equal; stop the writes and run the same command again, which copies the differing keys\n" +
	"do not run it again if applications already write to Rondo, because it would undo their writes")

// importer is one run of an import.
type importer struct {
	Options
	target *endpoint.Server
	state  *state
	rerun  string // the rerunAdvice of the options as the user gave them

	mu     sync.Mutex
	losses []string // that were shown
}

// Run imports the source into the target. The error is nil only if the import is complete. The report is the final comparison, if there was one.
func Run(ctx context.Context, source, target *endpoint.Server, o Options) (report *compare.Report, err error) {
	if err := checkSides(ctx, source, target); err != nil {
		return nil, err
	}
	st, resumed, err := openState(o.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, st.close()) }()
	im := &importer{Options: o, target: target, state: st, rerun: o.rerunAdvice()}
	if err := im.prepare(ctx, source, resumed); err != nil {
		return nil, err
	}
	eviction, err := im.watchEviction(ctx)
	if err != nil {
		return nil, err
	}
	report, err = im.copy(ctx, source)
	if err != nil {
		return nil, err
	}
	return report, im.conclude(ctx, report, eviction)
}

// copy replicates the source if it can, and scans it otherwise.
func (im *importer) copy(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	if source.Product == "Kvrocks" {
		im.Notice("Kvrocks shows only the namespace of the given password. The keys of other namespaces are not copied.")
		im.Notice("Copying with SCAN, because Kvrocks has its own replication protocol.")
		return im.scan(ctx, source)
	}
	if !im.Scan {
		report, err := im.replicate(ctx, source)
		if !errors.Is(err, replica.ErrForbidden) || im.hasReplica() {
			return report, err
		}
		im.Notice(fmt.Sprintf("Copying with SCAN and DUMP, because %v.", err))
	}
	return im.scan(ctx, source)
}

// watchEviction counts from now if a comparison will find the keys that were evicted earlier, and otherwise from an earlier run.
func (im *importer) watchEviction(ctx context.Context) (*evictionWatch, error) {
	w, err := newEvictionWatch(ctx, im.target, im.AllowEviction, im.Notice)
	switch {
	case err != nil:
		return nil, err
	case im.state.Evicted == nil:
		im.state.Evicted = w.before
		return w, im.state.save()
	case im.NoCompare:
		w.before = im.state.Evicted
	}
	return w, nil
}

// conclude decides whether the import is complete, and records that.
func (im *importer) conclude(ctx context.Context, report *compare.Report, eviction *evictionWatch) error {
	verdict := eviction.check(ctx)
	im.state.LostKeys = errors.Is(verdict, errEvicted)
	switch {
	case im.state.LostKeys:
		verdict = fmt.Errorf("%w\nwithout that flag, the next run replaces all keys of the target with a new copy", verdict)
	case verdict != nil || report == nil:
	case !report.Equal():
		verdict = errUnequal
	default:
		im.state.Evicted = eviction.before
	}
	return errors.Join(verdict, im.state.finish(verdict == nil))
}

// awaitMaster makes sure that a source that is a replica still gets its master's writes.
func (im *importer) awaitMaster(ctx context.Context, source *endpoint.Server) error {
	return source.AwaitMaster(ctx, sync.OnceFunc(func() {
		im.Notice("The source is a replica. Waiting until it hears from its master, which usually takes up to 10 seconds.")
	}))
}

// noticeLoss tells the user about data that is left out. Every key can have such a text, so it shows only the first few, each once.
func (im *importer) noticeLoss(text string) {
	const most = 20
	im.mu.Lock()
	defer im.mu.Unlock()
	if len(im.losses) == most {
		text = "More data was left out. Only the first cases are shown."
	}
	if len(im.losses) <= most && !slices.Contains(im.losses, text) {
		im.losses = append(im.losses, text)
		im.Notice(text)
	}
}

// RequireRondo returns an error if the target of an import is another server. Swapped arguments would otherwise empty the source.
func RequireRondo(target *endpoint.Server) error {
	if target.Product != "Rondo" {
		return fmt.Errorf("the target is %s, but --to must name a Rondo node; rondo export is the way back to Redis", target)
	}
	return nil
}

func checkSides(ctx context.Context, source, target *endpoint.Server) error {
	if err := RequireRondo(target); err != nil {
		return err
	}
	if source.Identity.Same(target.Identity) {
		return errors.New("the source and the target are the same Rondo")
	}
	for _, shard := range source.Shards() {
		databases, err := shard.Databases(ctx)
		if err != nil {
			return fmt.Errorf("count the source's keys: %w", err)
		}
		for db, keys := range databases {
			if db >= endpoint.RondoDatabases {
				return fmt.Errorf("the source has %d keys in database %d, and Rondo has only the databases 0 to %d: MOVE or delete these keys",
					max(keys, 1), db, endpoint.RondoDatabases-1)
			}
		}
	}
	return nil
}

// prepare decides between resuming and beginning.
func (im *importer) prepare(ctx context.Context, source *endpoint.Server, resumed bool) error {
	keys, err := countKeys(ctx, im.target)
	if err != nil {
		return err
	}
	switch {
	case im.state.completed() && im.state.Target.Same(im.target.Identity) && !im.Flush && !im.Overwrite:
		return errCompleted
	case !resumed || keys == 0: // nothing to resume, or nothing to lose
	case !im.state.Target.Same(im.target.Identity):
		if !im.Flush {
			return fmt.Errorf("%s holds an import into another Rondo: give that target, or another directory with --state", im.StateDir)
		}
	case !im.state.fits(source):
		if !im.Flush {
			return errResharded
		}
	case im.state.completed() && im.Flush:
		im.Notice("The earlier import was complete. Replacing all keys of the target with a new copy, because of --flush.")
	case im.state.LostKeys && !im.AllowEviction:
		im.Notice("The target evicted keys of the earlier import. Replacing all keys of the target with a new copy.")
		return im.state.begin(source, im.target)
	default:
		im.Notice("Resuming the import in " + im.StateDir + ".")
		return nil
	}
	if keys > 0 && !im.Flush {
		return notEmpty(keys, "; to resume an import, give its directory with --state")
	}
	return im.state.begin(source, im.target)
}

func countKeys(ctx context.Context, s *endpoint.Server) (keys int64, err error) {
	for _, shard := range s.Shards() {
		var databases map[int]int64
		err := endpoint.Retry(ctx, func() (err error) {
			databases, err = shard.Databases(ctx)
			return err
		})
		if err != nil {
			return 0, fmt.Errorf("count the keys of %s: %w", s, err)
		}
		for _, n := range databases {
			keys += max(n, 1)
		}
	}
	return keys, nil
}

func notEmpty(keys int64, alternative string) error {
	return fmt.Errorf("the target is not empty (keys: %d): add --flush to delete all its keys first%s", keys, alternative)
}

const scanLimits = `A copy by SCAN is not a snapshot, and does not follow the source. It misses what is written to a key after that key was read.
If the source still gets writes, stop them before you switch, and %s. That run writes only the keys that differ.`

// rerunAdvice says how to go on with this import after it is complete.
func (o Options) rerunAdvice() string {
	switch {
	case o.Flush:
		return "run the command again with --overwrite and without --flush"
	case o.Overwrite:
		return "run the same command again"
	}
	return "run the same command again with --overwrite"
}

// scan copies the keys with ordinary commands. It leaves the target equal to the source, whatever the target held.
func (im *importer) scan(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	if im.state.Finished && im.hasReplica() && !im.Flush && !im.Overwrite {
		return nil, errCompleted
	}
	im.Notice(fmt.Sprintf(scanLimits, im.rerun))
	err := im.state.forgetPositions() // they are void after this copy
	if err != nil {
		return nil, err
	}
	keys, err := countKeys(ctx, im.target)
	if err != nil {
		return nil, err
	}
	ctx, stop := im.untilFinish(ctx)
	defer stop()
	err = im.awaitMaster(ctx, source)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	summary, err := scancopy.Run(ctx, source, im.target, scancopy.Options{
		Update:   keys > 0,
		Load:     load.Options{Notice: im.noticeLoss, TempDir: im.StateDir},
		Progress: func(done, total int64) { im.Progress(Progress{Phase: Scanning, Done: done, Total: total}) },
	})
	if errors.Is(context.Cause(ctx), ErrInterrupted) {
		return nil, ErrInterrupted
	} else if err != nil {
		return nil, err
	}
	for _, note := range summary.Notes {
		im.Notice(note)
	}
	return im.compare(ctx, source, compare.Options{})
}

// untilFinish returns a context that ends with ErrInterrupted when Finish is closed.
func (im *importer) untilFinish(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case <-im.Finish:
			cancel(ErrInterrupted)
		case <-ctx.Done():
		}
	})
	return ctx, func() { cancel(nil); watching.Wait() }
}

func (im *importer) compare(ctx context.Context, source *endpoint.Server, o compare.Options) (*compare.Report, error) {
	if im.NoCompare {
		return nil, source.CheckMaster(ctx)
	}
	o.Progress = func(done, total int64) { im.Progress(Progress{Phase: Comparing, Done: done, Total: total}) }
	report, err := compare.Run(ctx, source, im.target, o)
	if err != nil {
		return nil, fmt.Errorf("the comparison stopped after %d keys: %w", report.Keys, err)
	}
	return &report, nil
}
