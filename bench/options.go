package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// Options are the options that Compare and MeasureCluster share.
type Options struct {
	Only   []string // cells to keep, by name or a part of it; empty = all
	Rounds int      // of each cell; servers take turns within a round

	Clients   int
	Keys      int64
	ValueSize int
	Driver    Driver
	Duration  time.Duration // of a turn
	WarmUp    time.Duration // load that is not counted: before each cell of Compare, before each turn of MeasureCluster

	TempDir  string    // parent of the servers' directories; empty = the system's
	Profile  string    // directory for a CPU profile of each Rondo in each cell; empty = none
	JSONPath string    // write the report there, too; empty = do not
	Progress io.Writer // a line a step; nil = none
}

// or gives the fields that have no meaning as zero their values in d.
func (o Options) or(d Options) Options {
	o.Rounds = cmp.Or(o.Rounds, d.Rounds)
	o.Clients = cmp.Or(o.Clients, d.Clients)
	o.Keys = cmp.Or(o.Keys, d.Keys)
	o.ValueSize = cmp.Or(o.ValueSize, d.ValueSize)
	o.Driver = cmp.Or(o.Driver, d.Driver)
	o.Duration = cmp.Or(o.Duration, d.Duration)
	return o
}

// seed makes every server see the same requests.
const seed = 1

// logf writes a line of progress, if there is a writer.
func logf(progress io.Writer, format string, args ...any) {
	if progress != nil {
		fmt.Fprintf(progress, format+"\n", args...)
	}
}

// InWorkDir validates o and runs a measurement in a new directory below parent. After a failure the directory is kept for its logs,
// unless ctx was cancelled.
func InWorkDir[O interface{ Validate() error }, R any](ctx context.Context, o O, parent string, measure func(context.Context, O, string) (R, error)) (r R, err error) {
	if err := o.Validate(); err != nil {
		return r, err
	}
	work, err := os.MkdirTemp(parent, "rondo-bench-")
	if err == nil {
		work, err = filepath.Abs(work) // each server has a working directory of its own
	}
	if err != nil {
		return r, fmt.Errorf("bench: work directory: %w", err)
	}
	if r, err = measure(ctx, o, work); err != nil && ctx.Err() != nil {
		return r, errors.Join(fmt.Errorf("bench: %w", err), os.RemoveAll(work))
	} else if err != nil {
		return r, fmt.Errorf("bench: %w (server logs are kept in %s)", err, work)
	}
	return r, os.RemoveAll(work)
}

// publish writes the table of a report to out, and the whole report to o.JSONPath.
func (o Options) publish(r interface{ Write(io.Writer) error }, out io.Writer) error {
	return errors.Join(r.Write(out), WriteJSON(o.JSONPath, r))
}

// WriteJSON writes a report to path, unless path is empty.
func WriteJSON(path string, r any) error {
	if path == "" {
		return nil
	}
	b, err := json.MarshalIndent(r, "", "  ")
	if err == nil {
		err = os.WriteFile(path, append(b, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("bench: write %s: %w", path, err)
	}
	return nil
}
