package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cmd/internal/migrate/compare"
	"github.com/rondokv/rondo/cmd/internal/migrate/endpoint"
	"github.com/rondokv/rondo/cmd/internal/migrate/follow"
	"github.com/rondokv/rondo/cmd/internal/migrate/load"
	"github.com/rondokv/rondo/cmd/internal/migrate/replica"
	"github.com/rondokv/rondo/cmd/internal/migrate/scancopy"
)

// Options are the choices of the user. The functions may be called from any goroutine.
type Options struct {
	StateDir  string
	Flush     bool // the target's keys may be deleted if the import cannot resume
	Scan      bool // do not try to replicate
	NoCompare bool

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

// importer is one run of an import.
type importer struct {
	Options
	target *endpoint.Server
	state  *state

	mu     sync.Mutex
	losses []string // that were shown
}

// Run imports the source into the target. It returns the final comparison; nil with NoCompare.
func Run(ctx context.Context, source, target *endpoint.Server, o Options) (report *compare.Report, err error) {
	if err := checkSides(ctx, source, target); err != nil {
		return nil, err
	}
	st, resumed, err := openState(o.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, st.close()) }()
	im := &importer{Options: o, target: target, state: st}
	if err := im.prepare(ctx, source, resumed); err != nil {
		return nil, err
	}
	if !o.Scan {
		if report, err = im.replicate(ctx, source); !errors.Is(err, replica.ErrForbidden) || im.hasReplica() {
			return report, err
		}
		im.Notice(fmt.Sprintf("Copying with SCAN and DUMP, because %v.", err))
	}
	return im.scan(ctx, source)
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
					keys, db, endpoint.RondoDatabases-1)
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
	case !resumed || keys == 0: // nothing to resume, or nothing to lose
	case !im.state.Target.Same(im.target.Identity):
		if !im.Flush {
			return fmt.Errorf("%s holds an import into another Rondo: give that target, or another directory with --state", im.StateDir)
		}
	case !im.state.fits(source):
		if !im.Flush {
			return errResharded
		}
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
			keys += n
		}
	}
	return keys, nil
}

func notEmpty(keys int64, alternative string) error {
	return fmt.Errorf("the target is not empty (keys: %d): add --flush to delete all its keys first%s", keys, alternative)
}

// RequireEmpty returns an error if the target of an import from files has keys.
func RequireEmpty(ctx context.Context, target *endpoint.Server) error {
	keys, err := countKeys(ctx, target)
	if err != nil || keys == 0 {
		return err
	}
	return notEmpty(keys, ", or --merge to keep the keys that the file does not name")
}

// Empty deletes all keys of the target.
func Empty(ctx context.Context, target *endpoint.Server) error {
	return follow.Clear(ctx, target.Shards()[0], nil, follow.AllDatabases)
}

const scanLimits = `A copy by SCAN is not a snapshot, and does not follow the source. It misses what is written to a key after that key was read.
To switch without loss, stop the writes and run the same command again. That run writes only the keys that differ.`

// scan copies the keys with ordinary commands. It leaves the target equal to the source, whatever the target held.
func (im *importer) scan(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	if im.state.Finished && !im.Flush {
		return nil, errors.New("this import has finished, and a copy by SCAN would undo what was written to the target since: add --flush to do that")
	}
	im.Notice(scanLimits)
	if err := im.state.begin(source, im.target); err != nil { // positions in a stream are void after this copy
		return nil, err
	}
	keys, err := countKeys(ctx, im.target)
	if err != nil {
		return nil, err
	}
	ctx, stop := im.untilFinish(ctx)
	defer stop()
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
		return nil, nil
	}
	o.Progress = func(done, total int64) { im.Progress(Progress{Phase: Comparing, Done: done, Total: total}) }
	report, err := compare.Run(ctx, source, im.target, o)
	if err != nil {
		return nil, fmt.Errorf("the comparison stopped after %d keys: %w", report.Keys, err)
	}
	return &report, nil
}
