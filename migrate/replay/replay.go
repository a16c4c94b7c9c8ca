package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/dumpfile"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/ledger"
	"github.com/rondokv/rondo/migrate/selection"
)

// Options are the choices for an import. The functions are called on the goroutine of Files, and must be quick.
type Options struct {
	// Stdin is read if the path is "-".
	Stdin io.Reader
	// AllowTruncated accepts a last file that ends inside a command or a transaction, as Redis's aof-load-truncated does.
	// That command or transaction is left out. A truncated RDB or compressed file is always an error.
	AllowTruncated bool
	// Ledger, if set, makes the import a merge, which changes only the keys that it has written, and replaces no library.
	Ledger *ledger.Ledger
	// Selection drops keys and renumbers databases.
	Selection selection.Selection
	// Skip, if set, gets each key of an RDB whose type is unsupported. Otherwise such a key is an error.
	Skip func(selection.Unsupported)
	// BeforeWriting, if set, is called once, after the check has passed and before the first write. It can empty the target.
	BeforeWriting func(context.Context) error
	// Progress, if set, is called often.
	Progress func(Progress)
	// Note, if set, gets each of Summary.Notes as soon as it is known.
	Note func(string)
}

// Stage is a part of an import. Its value is a word for people.
type Stage string

// The stages, in their order.
const (
	Checking  Stage = "checking"
	Importing Stage = "importing"
	Expiring  Stage = "setting TTLs"
)

// Progress is how far an import is.
type Progress struct {
	Stage Stage
	// Bytes of Total have been read in this stage. They count the files as they are stored. Total is -1 for a pipe.
	Bytes, Total int64
	// Keys of RDB files and Commands have been written so far.
	Keys, Commands int64
}

// Summary is what an import has done, also one that failed.
type Summary struct {
	Files    []string
	Loaded   bulkload.Counts // from RDB files
	Commands int64           // that the target has run
	// Lasting is how many keys the target must have at least. It counts the keys without any expiry, and is 0 if commands have run.
	Lasting int64
	// ExpiredKeys and ExpiredFields were deleted at the end. They come on top of the expired keys in Loaded.
	ExpiredKeys, ExpiredFields int64
	Truncated                  bool     // AllowTruncated was needed
	Notes                      []string // sentences for the user: which file was chosen, and what was left out
}

// Files imports the files that path stands for; see dumpfile.Open. An error names the file and offset, and says what was written.
func Files(ctx context.Context, path string, target endpoint.Shard, o Options) (Summary, error) {
	input, err := dumpfile.Open(path, o.Stdin)
	if err != nil {
		return Summary{}, err
	}
	defer input.Close()
	r := &run{Options: o, input: input, target: target, started: time.Now()}
	for _, f := range input.Files {
		r.summary.Files = append(r.summary.Files, f.Name)
	}
	for _, note := range input.Notes {
		r.note(note)
	}
	p, err := r.prepare(ctx)
	if err != nil {
		return r.summary, fmt.Errorf("%w\nNothing was written to the target", err)
	}
	if o.BeforeWriting != nil {
		if err := o.BeforeWriting(ctx); err != nil {
			return r.summary, err
		}
	}
	err = r.write(ctx, p)
	if err != nil {
		again := "--flush"
		if o.Ledger != nil {
			again = "both --merge and --flush, which deletes only the keys of this import"
		}
		return r.summary, fmt.Errorf("%w\nThe import is incomplete: the target has got %d keys from RDB files and %d commands. Run it again with %s",
			err, r.summary.Loaded.Keys, r.summary.Commands, again)
	}
	return r.summary, nil
}

// run is one call of Files.
type run struct {
	Options
	input   *dumpfile.Input
	target  endpoint.Shard
	started time.Time
	summary Summary
	notices int
}

func (r *run) note(text string) {
	if text == "" || slices.Contains(r.summary.Notes, text) {
		return
	}
	if r.summary.Notes = append(r.summary.Notes, text); r.Note != nil {
		r.Note(text)
	}
}

// notice is note for the loader's sentences, of which every key can have one.
func (r *run) notice(text string) {
	const most = 20
	if r.notices++; r.notices <= most {
		r.note(text)
	} else {
		r.note("More data was left out. Only the first 20 cases are shown.")
	}
}

func (r *run) report(stage Stage, bytes int64) {
	if r.Progress != nil {
		r.Progress(Progress{Stage: stage, Bytes: bytes, Total: r.input.Size(), Keys: r.summary.Loaded.Keys, Commands: r.summary.Commands})
	}
}

func (r *run) prepare(ctx context.Context) (plan, error) {
	if r.input.Size() < 0 {
		return planForPipe(r.input.Files[0], r.started), nil
	}
	c := newChecker(r.started)
	skip := r.Skip
	if skip != nil {
		skip = func(selection.Unsupported) {} // the import lists the keys
	}
	progress := func(bytes int64) { r.report(Checking, bytes) }
	if err := r.walk(ctx, r.narrowed(c), skip, progress); err != nil {
		return plan{}, err
	}
	p, err := c.plan(ctx, r.target)
	if err != nil || r.Ledger == nil {
		return p, err
	}
	trial := newMergeCheck(ctx, r.Ledger, p)
	if err := r.walk(ctx, r.narrowed(trial), skip, progress); err != nil {
		return p, err
	}
	return p, trial.finish(r.target)
}

func (r *run) write(ctx context.Context, p plan) error {
	w := newWriter(ctx, r, p)
	count := func() { r.summary.Loaded, r.summary.Commands = w.loader.Counts(), w.sender.done }
	err := r.walk(ctx, r.narrowed(w), r.Skip, func(bytes int64) {
		count()
		r.report(Importing, bytes)
	})
	if err == nil {
		err = w.mergeLibraries()
	}
	if finishing := w.finish(); err == nil {
		err = finishing
	}
	if w.sender.done == 0 { // a command may delete keys
		r.summary.Lasting = w.lasting
	}
	if count(); !w.shiftedKeys && !w.shiftedFields {
		return err
	}
	// A failed import sets the true times too, in case the user keeps the data. But it does not wait for a target that is down.
	if ctx.Err() != nil || endpoint.Transient(err) {
		return errors.Join(err, errShifted)
	}
	if time.Since(r.started) > near {
		r.note("The import took over a day. Keys that expired meanwhile are missing, even if a later command extended their TTL.")
	}
	e := expirer{target: r.target, ledger: r.Ledger, shift: *p.shift, fields: w.shiftedFields, summary: &r.summary, report: func() { r.report(Expiring, max(r.input.Size(), 0)) }}
	if expiring := e.all(ctx); expiring != nil {
		return errors.Join(err, fmt.Errorf("set the TTLs: %w", expiring), errShifted)
	}
	return err
}

// narrowed returns a visitor that obeys Selection.
func (r *run) narrowed(v visitor) visitor {
	if r.Selection.All() {
		return v
	}
	return selected{v, r.Selection}
}

var errShifted = errors.New("some keys in the target have a temporary TTL of many centuries")
