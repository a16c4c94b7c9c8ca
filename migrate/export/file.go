package export

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/internal/disk"
)

// File is the file of an export.
type File struct {
	Path    string
	Replace bool        // an existing file is replaced; the new file gets its owner and mode
	Mode    fs.FileMode // 0: the mode of the replaced file, or else 600
	Warn    func(text string)
}

// Write creates the file with the bytes that fill writes. The file appears only when it is complete and on the disk.
func (f File) Write(fill func(io.Writer) error) error {
	if err := f.check(); err != nil {
		return err
	}
	temporary, err := os.CreateTemp(filepath.Dir(f.Path), ".rondo-export-*")
	if err != nil {
		return fmt.Errorf("create %s: %w", f.Path, err)
	}
	defer func() { _ = os.Remove(temporary.Name()) }() // it is gone after a rename
	if err = fill(temporary); err == nil {
		f.setAccess(temporary)
		err = temporary.Sync()
	}
	if err = errors.Join(err, temporary.Close()); err != nil {
		return err
	}
	return f.publish(temporary.Name())
}

// setAccess lets the server that has read the old file read the new file too. After a failure the file stays private.
func (f File) setAccess(temporary *os.File) {
	mode := f.Mode
	if old, err := os.Lstat(f.Path); err == nil && f.Replace && old.Mode().IsRegular() {
		if err := f.inheritOwner(temporary, old); err != nil {
			f.Warn(fmt.Sprintf("%s did not get the owner and mode of the old file: %v", f.Path, err))
		} else {
			mode = cmp.Or(mode, old.Mode().Perm())
		}
	}
	if mode == 0 {
		return
	}
	if err := temporary.Chmod(mode); err != nil {
		f.Warn(fmt.Sprintf("%s did not get the mode %o: %v", f.Path, mode, err))
	}
}

func (f File) inheritOwner(temporary *os.File, old fs.FileInfo) error {
	dir, err := os.Stat(filepath.Dir(f.Path))
	if err != nil {
		return err
	}
	if dir.Mode()&0o002 != 0 {
		return errors.New("any user can create files in its directory")
	}
	return copyOwner(temporary, old)
}

func (f File) check() error {
	switch info, err := os.Lstat(f.Path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file; name a file, or use - for standard output", f.Path)
	case !f.Replace:
		return fmt.Errorf("%s exists; use --force to replace it", f.Path)
	}
	return nil
}

func (f File) publish(temporary string) error {
	// Unlike a rename, a link fails if the file has appeared meanwhile. Some file systems have no links.
	if f.Replace || os.Link(temporary, f.Path) != nil {
		if err := f.check(); err != nil {
			return err
		}
		if err := os.Rename(temporary, f.Path); err != nil {
			return err
		}
	}
	return disk.SyncDir(filepath.Dir(f.Path))
}
