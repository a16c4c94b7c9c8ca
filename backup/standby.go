package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/internal/disk"
)

// Standby restores a backup beside the store of a running node, so that the node can switch to it by a restart.
//
// The state is the name of a directory in backups/.restore, so that each step is one atomic rename:
//
//	building  Prepare is at work, or was interrupted
//	ready     the restored store is complete
//	chosen    the next start switches to it
//	replaced  the former store, until the node has started on the new one
//
// The file of Carry lies beside them.
type Standby struct {
	Dir  string     // the data directory
	Tier *tier.Tier // of the running store, for Prepare and Choose; may be nil
	// Pinned is Dir as the running store has opened it; may be nil.
	Pinned *disk.Dir
}

// inside calls do with a Standby whose Dir leads to the pinned directory.
func (s Standby) inside(do func(Standby) error) error {
	return s.Pinned.Do(s.Dir, func(dir string) error { return do(Standby{Dir: dir, Tier: s.Tier}) })
}

const (
	standbyName = ".restore" // no backup can have this name

	stageDownload = "download"
	stageBuilding = "building"
	stageReady    = "ready"
	stageChosen   = "chosen"
	stageReplaced = "replaced"
)

// ErrNotPrepared is returned by Choose if there is nothing to switch to.
var ErrNotPrepared = errors.New("this node has no prepared restore")

func (s Standby) path(stage string) string {
	return filepath.Join(s.Dir, engine.BackupsDir, standbyName, stage)
}

// Prepare lets r.Download make a backup directory, and restores that by Build. It sets r.From and r.Dir.
func (s Standby) Prepare(ctx context.Context, r Restoring) (out *Restored, err error) {
	err = s.Build(func(dir string) (err error) {
		r.From, r.Dir = filepath.Join(filepath.Dir(dir), stageDownload), dir
		if out, err = r.restoreBeside(ctx, s.Tier); err != nil {
			return err
		}
		return os.RemoveAll(r.From)
	})
	return out, err
}

// Build discards an earlier restore, and lets fill make a store in an empty directory. After an error nothing is left.
func (s Standby) Build(fill func(dir string) error) error {
	return s.inside(func(s Standby) error { return s.build(fill) })
}

func (s Standby) build(fill func(dir string) error) (err error) {
	defer s.hold()()
	if err := s.Discard(); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Discard())
		}
	}()
	if err := os.MkdirAll(s.path(stageBuilding), 0o700); err != nil {
		return err
	}
	if err := fill(s.path(stageBuilding)); err != nil {
		return err
	}
	backups := filepath.Dir(s.path(""))
	return errors.Join(s.rename(stageBuilding, stageReady), disk.SyncDir(backups), disk.SyncDir(s.Dir))
}

// Choose makes the next start switch to the prepared store.
func (s Standby) Choose() error {
	err := s.inside(func(s Standby) error { return s.rename(stageReady, stageChosen) })
	if errors.Is(err, fs.ErrNotExist) {
		return ErrNotPrepared
	}
	return err
}

// Switch moves a chosen store into the data directory, and reports whether there was one. Call it before every engine.Open: it also
// completes a switch that a crash has interrupted.
func (s Standby) Switch() (_ bool, err error) {
	if _, err := os.Stat(s.path(stageChosen)); err != nil {
		return false, nil // engine.Open explains a directory that cannot be read
	}
	dir, err := disk.OpenDir(s.Dir)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	r := engine.Replacement{Dir: s.Dir, With: s.path(stageChosen), Aside: s.path(stageReplaced), FS: logfs.Pinned(dir)}
	if _, err := r.FS.Stat(r.With); err != nil { // the path has just changed
		return false, nil
	}
	if err := r.Run(); err != nil {
		return false, fmt.Errorf("switch to the restored data: %w", err)
	}
	return true, r.FS.RemoveAll(r.With)
}

// Tidy deletes the replaced store, and the remains of an interrupted Prepare. It keeps a prepared store. REQUIRES: no Prepare is at work.
func (s Standby) Tidy() error { return s.inside(Standby.tidy) }

func (s Standby) tidy() error {
	if _, err := os.Stat(s.path(stageReady)); err == nil {
		return nil
	}
	return s.Discard()
}

// Discard deletes everything that is prepared.
func (s Standby) Discard() error { return s.inside(Standby.discard) }

func (s Standby) discard() error {
	if err := s.rename(stageReady, stageBuilding); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err // a store that is deleted only in part must not count as ready
	}
	return os.RemoveAll(s.path(""))
}

// hold keeps the tier from deleting objects while their stubs are made or moved.
func (s Standby) hold() (release func()) {
	if s.Tier == nil {
		return func() {}
	}
	return s.Tier.Hold()
}

func (s Standby) rename(from, to string) error {
	defer s.hold()()
	if err := os.Rename(s.path(from), s.path(to)); err != nil {
		return err
	}
	return disk.SyncDir(s.path(""))
}
