package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/follow"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/replica"
	"github.com/rondokv/rondo/migrate/scancopy"
	"github.com/rondokv/rondo/migrate/selection"
)

// Options are the choices of the user. The functions may be called from any goroutine.
type Options struct {
	StateDir  string
	Flush     bool // the target's keys may be deleted, unless an incomplete import can resume
	Scan      bool // do not try to replicate
	NoCompare bool
	Overwrite bool // an import that was complete may go on, and undo the writes of the target's clients

	AllowEviction bool // the import succeeds although the target evicts keys

	Selection       selection.Selection
	SkipUnsupported bool // keys of unsupported types are listed in StateDir instead of ending the import
	Merge           bool // the target has other keys, which the import neither changes nor deletes, not even with Flush
	ToRedis         bool // the source is a Rondo, and the target is a Redis or a Valkey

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
	"if no application writes to the target yet, add --overwrite to go on; to start over with a new copy, add --flush")

var errUnequal = errors.New("the two sides are not equal; stop the writes and run the same command again, which copies the differing keys\n" +
	"do not run it again if applications already write to the target, because it would undo their writes")

// importer is one run of an import.
type importer struct {
	Options
	target  *endpoint.Server
	state   *state
	rerun   string // the rerunAdvice of the options as the user gave them
	mode    targetMode
	ledger  *ledger.Ledger                // only with Merge
	skip    func(selection.Unsupported)   // only with SkipUnsupported
	skipped func(db int, key string) bool // likewise

	mu     sync.Mutex
	losses []string // that were shown
}

// Run imports the source into the target. The error is nil only if the import is complete. The report is the final comparison, if there was one.
func Run(ctx context.Context, source, target *endpoint.Server, o Options) (report *compare.Report, err error) {
	if err := o.checkProducts(source, target); err != nil {
		return nil, err
	}
	if err := o.checkDatabases(ctx, source, target); err != nil {
		return nil, err
	}
	mode := conf.ImportExclusive
	if o.Merge {
		mode = conf.ImportMerge
		target, err = openForMerge(ctx, target)
		if err != nil {
			return nil, err
		}
		defer target.Close()
	}
	st, resumed, err := openState(o.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, st.close()) }()
	im := &importer{Options: o, target: target, state: st, rerun: o.rerunAdvice(), mode: targetMode{target.Shards()[0], mode}}
	if err := im.checkTypes(ctx, source); err != nil {
		return nil, err
	}
	if err := im.prepare(ctx, source, resumed); err != nil {
		return nil, err
	}
	if im.ledger != nil {
		defer func() { err = errors.Join(err, im.ledger.Close()) }()
	}
	eviction, err := im.watchEviction(ctx)
	if err != nil {
		return nil, err
	}
	report, err = im.copyAndList(ctx, source)
	if err == nil {
		err = im.mode.check(ctx)
	}
	if err != nil {
		return nil, err
	}
	return report, im.conclude(ctx, report, eviction)
}

// openForMerge connects to the target again, at a level at which the ledger sees every key that was written. The caller closes the result.
func openForMerge(ctx context.Context, target *endpoint.Server) (*endpoint.Server, error) {
	strict := target.Endpoint
	strict.Level = "QUORUM"
	return endpoint.Open(ctx, strict)
}

// copyAndList is copy, and keeps the list of skipped keys.
func (im *importer) copyAndList(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	if !im.SkipUnsupported {
		return im.copy(ctx, source)
	}
	list, err := openSkipped(im.state.skippedPath())
	if err != nil {
		return nil, err
	}
	im.skip = list.add
	im.skipped = list.has
	report, err := im.copy(ctx, source)
	return report, errors.Join(err, list.close(im.Notice))
}

func (im *importer) loadOptions() bulkload.Options {
	return bulkload.Options{Selection: im.Selection, Ledger: im.ledger, Notice: im.noticeLoss, TempDir: im.StateDir}
}

func (im *importer) scanOptions() scancopy.Options {
	return scancopy.Options{Load: im.loadOptions(), Skip: im.skip}
}

// clear deletes the import's keys in some slots of a database of the target, or of follow.AllDatabases.
func (im *importer) clear(ctx context.Context, slots endpoint.SlotRanges, db int) error {
	if err := im.mode.check(ctx); err != nil {
		return err
	}
	if im.ledger == nil {
		return follow.Clear(ctx, im.target.Shards()[0], slots, db)
	}
	if db == follow.AllDatabases {
		return im.ledger.ClearAll(ctx, slots)
	}
	return im.ledger.Clear(ctx, db, slots)
}

// copy replicates the source if it can, and scans it otherwise.
func (im *importer) copy(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	if source.Product == "Kvrocks" {
		im.Notice("Kvrocks shows only the namespace of the given password. The keys of other namespaces are not copied.")
		im.Notice("Copying with SCAN, because Kvrocks has its own replication protocol.")
		return im.scan(ctx, source)
	}
	if !im.Scan && !im.ToRedis {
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
		verdict = fmt.Errorf("%w\nwithout that flag, the next run replaces %s with a new copy", verdict, im.ownKeys())
	case verdict != nil || report == nil:
	case !report.Equal():
		verdict = errUnequal
	default:
		im.state.Evicted = eviction.before
	}
	err := errors.Join(verdict, im.state.finish(verdict == nil))
	if err == nil {
		im.mode.leave(ctx)
	}
	return err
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

// scan copies the keys with ordinary commands. It leaves the import's keys equal to the source, whatever the target held.
func (im *importer) scan(ctx context.Context, source *endpoint.Server) (*compare.Report, error) {
	if im.state.Finished && im.hasReplica() && !im.Flush && !im.Overwrite {
		return nil, errCompleted
	}
	im.Notice(fmt.Sprintf(scanLimits, im.rerun))
	err := im.state.forgetPositions() // they are void after this copy
	if err != nil {
		return nil, err
	}
	o := im.scanOptions()
	o.Progress = func(done, total int64) { im.Progress(Progress{Phase: Scanning, Done: done, Total: total}) }
	ctx, stop := im.untilFinish(ctx)
	defer stop()
	err = im.awaitMaster(ctx, source)
	if err == nil {
		o.Update, err = im.prepareScan(ctx)
	}
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	summary, err := scancopy.Run(ctx, source, im.target, o)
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

// prepareScan reports whether the target has an earlier copy to update. An update sees only the selected keys, so other leftovers are
// deleted first.
func (im *importer) prepareScan(ctx context.Context) (update bool, err error) {
	if im.state.Leftovers && !im.Selection.All() {
		if err := im.clear(ctx, nil, follow.AllDatabases); err != nil {
			return false, err
		}
		im.state.Leftovers = false
		if err := im.state.save(); err != nil {
			return false, err
		}
	}
	if im.ledger != nil {
		numbers, err := im.ledger.Databases()
		return len(numbers) > 0, err
	}
	keys, err := countKeys(ctx, im.target)
	return keys > 0, cmp.Or(err, im.mode.check(ctx))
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
	report, err := compare.Run(ctx, source, im.target, im.scanOptions().Scope(o))
	if err != nil {
		return nil, fmt.Errorf("the comparison stopped after %d keys: %w", report.Keys, err)
	}
	return &report, nil
}

// Phase is a step of an import.
type Phase uint8

// The phases, in the order in which they come. An import from a cluster is in the earliest phase of any of its masters.
const (
	Connecting Phase = iota
	Receiving        // the source makes and sends its snapshot
	Loading          // the snapshot is written to the target
	Following        // the source's changes are written to the target
	Scanning         // instead of the phases above
	Comparing
	Checking // the types of the keys, before any other phase
)

func (p Phase) String() string {
	return [...]string{"connecting", "receiving the snapshot", "loading the snapshot", "following", "copying", "comparing", "checking"}[p]
}

// Progress is the state of an import.
type Progress struct {
	Phase Phase
	// Done and Total count bytes of the snapshot, or keys while checking, scanning and comparing. Total is 0 while it is not known.
	Done, Total int64

	Keys    int64         // of the snapshot that were loaded
	Changes int64         // commands of the stream that were applied
	Behind  int64         // bytes of the stream that are not applied
	Lag     time.Duration // the age of the oldest change that the target lacks
	Stale   int64         // keys that wait to be copied again
	Trouble error         // why a source is unreachable, or endpoint.ErrCutOff
}

// lagMeter turns offsets of a stream into time.
type lagMeter struct{ seen []sighting }

// sighting says that the source had reached an offset at some time.
type sighting struct {
	offset int64
	at     time.Time
}

// lag records the source's offset, and returns how long the source has been beyond the target's offset.
func (m *lagMeter) lag(source, target int64, now time.Time) time.Duration {
	if n := len(m.seen); n == 0 || m.seen[n-1].offset < source && now.Sub(m.seen[n-1].at) >= time.Second {
		m.seen = append(m.seen, sighting{source, now})
	}
	for len(m.seen) > 0 && m.seen[0].offset <= target {
		m.seen = m.seen[1:]
	}
	if len(m.seen) == 0 {
		return 0
	}
	return now.Sub(m.seen[0].at)
}
