package engine

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/internal/stdx/statefile"
)

// Replacement puts one closed store in the place of another. All three directories are on one file system.
type Replacement struct {
	Dir   string // the data directory
	With  string // the store that moves into Dir
	Aside string // receives the store that was in Dir
	FS    vfs.FS // nil: the operating system's
}

// Run moves the files. After a crash, Dir may hold parts of both stores: call Run again before Open. Once it has succeeded, calling it
// again changes nothing.
func (r Replacement) Run() (err error) {
	fs := Options{FS: r.FS}.withDefaults().FS
	lock, err := fs.Lock(fs.PathJoin(r.Dir, lockName))
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrLocked, r.Dir, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := layout.MakeDir(fs, r.Aside); err != nil {
		return err
	}
	// Invariant: the new rows move in only after all of the old store has moved out. So while With has rows, everything in Dir is old.
	switch _, err := fs.Stat(fs.PathJoin(r.With, rowsDir)); {
	case err == nil:
		if err := moveEntries(fs, r.Dir, r.Aside, rowsDir, identityName, damage.TornDir); err != nil {
			return err
		}
	case !isNotExist(err):
		return fmt.Errorf("engine: %w", err)
	}
	return moveEntries(fs, r.With, r.Dir, rowsDir, identityName)
}

// moveEntries moves the named entries that exist to another directory. Each move is durable before the next begins.
func moveEntries(fs vfs.FS, from, to string, names ...string) error {
	for _, name := range names {
		if _, err := fs.Stat(fs.PathJoin(from, name)); isNotExist(err) {
			continue
		}
		if err := fs.Rename(fs.PathJoin(from, name), fs.PathJoin(to, name)); err != nil {
			return fmt.Errorf("engine: move %s to %s: %w", name, to, err)
		}
		if err := errors.Join(statefile.SyncDirIn(fs.OpenDir, to), statefile.SyncDirIn(fs.OpenDir, from)); err != nil {
			return err
		}
	}
	return nil
}
