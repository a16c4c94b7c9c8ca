package extract

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"
)

const (
	scratchPrefix = "rondo-extract-"
	// scratchMarker is created once the directory is locked. So a directory with a marker and without a lock is of a process that has died.
	scratchMarker = "TEMPORARY"
)

// scratch is a temporary directory that only its owner can read.
type scratch struct {
	dir  string
	lock *flock.Flock
}

func scratchAt(dir string) scratch { return scratch{dir, flock.New(dir, flock.SetFlag(os.O_RDONLY))} }

// newScratch also deletes the directories that killed processes have left in parent.
func newScratch(parent string) (scratch, error) {
	parent = cmp.Or(parent, os.TempDir())
	sweep(parent)
	dir, err := os.MkdirTemp(parent, scratchPrefix)
	if err != nil {
		return scratch{}, fmt.Errorf("%w; choose another directory with --temp-dir", err)
	}
	s := scratchAt(dir)
	locked, _ := s.lock.TryLock() // on a file system without locks, the directory is never swept
	if !locked {
		return s, nil
	}
	if err := os.WriteFile(filepath.Join(dir, scratchMarker), nil, 0o600); err != nil {
		return scratch{}, errors.Join(err, s.remove())
	}
	return s, nil
}

// sweep ignores errors, since the directories may belong to other users.
func sweep(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), scratchPrefix) {
			continue
		}
		s := scratchAt(filepath.Join(parent, e.Name()))
		if _, err := os.Lstat(filepath.Join(s.dir, scratchMarker)); err != nil {
			continue
		}
		if locked, _ := s.lock.TryLock(); locked {
			_ = s.remove()
		}
	}
}

func (s scratch) data() string { return filepath.Join(s.dir, "data") }

// remove deletes the data before the marker, in case the process is killed in between.
func (s scratch) remove() error {
	return errors.Join(os.RemoveAll(s.data()), os.RemoveAll(s.dir), s.lock.Close())
}
