package engine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/stdx/statefile"
)

// cut ends the log after the last whole record of its first file, and keeps copies of the rest in tornDir.
//
// If it is interrupted, the next start judges the same record and cuts again. First the copies are made durable. Then the later
// files are removed, because their rows must not follow a gap. Then the first file is shortened, in one rename.
func (in *inspector) cut(logs []layout.LogFile, sc verify.Log) error {
	fs, first := in.fs, logs[0]
	aside := fs.PathJoin(in.dir, tornDir)
	if err := in.clearAside(aside, first.Num); err != nil {
		return err
	}
	in.recovery.LogFile, in.recovery.LogOffset, in.recovery.Dropped = first.Name, sc.At, sc.Size-sc.At
	for i, l := range logs {
		if info, err := fs.Stat(l.Name); err == nil && i > 0 {
			in.recovery.Dropped += info.Size()
		}
		if err := copyAside(fs, l.Name, fs.PathJoin(aside, fs.PathBase(l.Name))); err != nil {
			return fmt.Errorf("engine: keep a copy of %s: %w", l.Name, err)
		}
	}
	prefix := fs.PathJoin(aside, "prefix")
	if err := vfs.LimitedCopy(fs, first.Name, prefix, sc.At); err != nil { // it syncs the copy
		return fmt.Errorf("engine: cut %s: %w", first.Name, err)
	}
	if err := statefile.SyncDirIn(fs.OpenDir, aside); err != nil {
		return err
	}
	for _, l := range slices.Backward(logs[1:]) { // last one first, so that no gap appears
		if err := errors.Join(fs.Remove(l.Name), statefile.SyncDirIn(fs.OpenDir, in.rows)); err != nil {
			return fmt.Errorf("engine: set %s aside: %w", l.Name, err)
		}
	}
	if err := fs.Rename(prefix, first.Name); err != nil {
		return fmt.Errorf("engine: cut %s: %w", first.Name, err)
	}
	return errors.Join(statefile.SyncDirIn(fs.OpenDir, in.rows), statefile.SyncDirIn(fs.OpenDir, aside))
}

// clearAside makes the directory for the copies, and removes those of earlier cuts. Copies of logs from first on are of this cut,
// which was interrupted, and may be the only ones.
func (in *inspector) clearAside(aside string, first uint64) error {
	fs := in.fs
	if err := layout.MakeDir(fs, aside); err != nil {
		return err
	}
	names, err := fs.List(aside)
	for _, n := range names {
		if num, ok := logfs.LogNumber(n); !ok || num < first {
			err = errors.Join(err, fs.Remove(fs.PathJoin(aside, n)))
		}
	}
	if err != nil {
		return fmt.Errorf("engine: clear %s: %w", aside, err)
	}
	return nil
}

func copyAside(fs vfs.FS, from, to string) error {
	if err := fs.Remove(to); err != nil && !isNotExist(err) {
		return err
	}
	return vfs.LinkOrCopy(fs, from, to)
}
