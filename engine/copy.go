package engine

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/statefile"
)

// BackupsDir is where a data directory keeps copies of itself. The store leaves it alone.
const BackupsDir = "backups"

// Copy makes dir, which must not exist, a consistent copy of all rows and saved state: whatever was applied before the call is in it, of
// later writes some may be. Tables are hard links where dir is on the store's file system, so it takes little time, and room only once the
// store has replaced a table that the copy keeps. Writes go on meanwhile. It returns a clock ceiling above every stamp of this node in the copy.
//
// The copy has no identity: Adopt makes it a store.
func (s *Store) Copy(dir string) (object.HLC, error) {
	return s.CopyNotifying(dir, func() error { return nil })
}

// CopyNotifying is like Copy, and calls fixed as soon as no later write can enter the copy. No file has been copied by then, so the time
// until that call does not depend on the size of the store. The copy waits for fixed, and fails with its error.
func (s *Store) CopyNotifying(dir string, fixed func() error) (object.HLC, error) {
	if err := s.refuse(); err != nil {
		return 0, err
	}
	s.bundled.unpacking.Lock()
	resumeSaves := s.buffer.PauseSaves()
	resume := sync.OnceFunc(func() {
		resumeSaves()
		s.bundled.unpacking.Unlock()
	})
	defer resume()
	defer s.fs.Kept().Pin()()
	s.copying.RLock()
	defer s.copying.RUnlock()
	since := s.id.get().First // before the checkpoint: its tables have all rows of earlier logs
	if err := s.buffer.LogPending(); err != nil {
		return 0, err
	}
	// fixed runs on this goroutine, because the goroutine of Guard outlives the call if the store fails.
	reached, verdict, done := make(chan struct{}), make(chan error, 1), make(chan error, 1)
	defer close(verdict)
	defer s.fs.WatchCheckpoint(dir, func() error { close(reached); return <-verdict })()
	go func() {
		done <- s.latch.Guard("copy", func() error { return s.db.Checkpoint(dir, pebble.WithFlushedWAL()) })
	}()
	var err error
	select {
	case err = <-done:
	case <-reached:
		resume()
		refusal := fixed()
		verdict <- refusal
		err = <-done
		if refusal != nil {
			return 0, refusal
		}
	}
	if err == nil {
		if err = copyKept(s.opts.FS, s.rowsPath(), dir, since); err != nil {
			err = errors.Join(err, s.opts.FS.RemoveAll(dir))
		}
	}
	if err != nil {
		return 0, fmt.Errorf("engine: copy to %s: %w", dir, err)
	}
	return s.id.get().Ceiling, nil // the ceiling was raised before any stamp below it was issued
}

// copyKept adds the logs from number since on that the checkpoint lacks: Pebble does not need them, but the write buffer does.
func copyKept(fs vfs.FS, rows, dir string, since uint64) error {
	copied, err := layout.ListLogs(fs, dir)
	if err != nil {
		return err
	}
	logs, err := layout.ListLogs(fs, rows)
	if err != nil {
		return err
	}
	for _, l := range logs {
		if l.Num >= since && len(copied) > 0 && l.Num < copied[0].Num {
			if err := vfs.Copy(fs, l.Name, fs.PathJoin(dir, fs.PathBase(l.Name))); err != nil {
				return err
			}
		}
	}
	return statefile.SyncDirIn(fs.OpenDir, dir)
}

// Adoption says what becomes of a copy.
type Adoption struct {
	Node    object.NodeID // a new one: of two nodes of one id both would issue the same stamps
	Secret  object.Secret // of the store that was copied: the order of the rows depends on it
	Ceiling object.HLC    // as Copy returned it: the clock begins above all stamps of the rows
	// Change may change what the copy holds before it is first used as a store.
	Change func(*Store) error
}

// RowsPath returns where in the data directory dir a copy must be for Adopt.
func RowsPath(dir string) string { return Options{}.withDefaults().FS.PathJoin(dir, rowsDir) }

// Adopt makes dir, in which there is nothing but a copy, the directory of a store. State that is only valid after a clean stop is not
// valid in it.
func Adopt(dir string, a Adoption, o Options) (err error) {
	o = o.withDefaults()
	l := logfs.NewLatch(o.OnFatal)
	logs, err := layout.ListLogs(o.FS, o.FS.PathJoin(dir, rowsDir))
	if err != nil {
		return err
	}
	start := identity{Node: a.Node, Secret: a.Secret, Ceiling: a.Ceiling, Flags: flagStoreMade}
	if len(logs) > 0 {
		start.First = logs[0].Num // the write buffer may need all of them
	}
	id, err := createIdentity(o.FS, dir, start, l)
	if err != nil {
		return err
	}
	if err := id.close(); err != nil {
		return fmt.Errorf("engine: close identity: %w", err)
	}
	s, err := Open(dir, o)
	if err != nil {
		return err
	}
	if err := errors.Join(a.Change(s), s.CloseAt(a.Ceiling)); err != nil {
		return err
	}
	id, _, err = readIdentity(o.FS, dir, l)
	if err != nil {
		return err
	}
	return errors.Join(id.update(func(id *identity) { id.Flags &^= flagClean }), id.close())
}
