package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/internal/stdx"
)

// DirOf returns the directory that a store has opened and locked. Other code must reach its files there through Dir.Do, since the path may
// lead to another disk by now. It is nil for a store with Options.FS. The store closes it.
func DirOf(s *Store) *disk.Dir { return s.home }

// WriteNote leaves a text file for operators in the directory of an open store, and returns when the file is durable.
func WriteNote(s *Store, name, text string) error {
	fs := s.opts.FS
	path := fs.PathJoin(s.dir, name)
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte(text))
	return errors.Join(err, f.Sync(), f.Close(), disk.SyncDirIn(fs.OpenDir, s.dir))
}

// pinDir opens a data directory, and makes it if it is missing.
func pinDir(dir string) (*disk.Dir, error) {
	home, err := disk.OpenDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		if err := layout.MakeDir(logfs.OS(), dir); err != nil {
			return nil, err
		}
		home, err = disk.OpenDir(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	return home, nil
}

// watchDir stops the store when its path leads elsewhere, because the next start would not find its writes. It is not a part of runSync,
// since the path may lead to a mount that hangs.
func (s *Store) watchDir(ctx context.Context) {
	if s.home == nil {
		return
	}
	tick := time.NewTicker(s.opts.SyncInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := stdx.Detach(ctx, nil, func() error { return logfs.CheckDir(s.home) }); errors.Is(err, ErrFatal) {
			_ = s.latch.Stop(err)
			return
		}
	}
}
