package export

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/internal/migrate/endpoint"
)

// File is where ToFile puts the export.
type File struct {
	Path    string
	Replace bool // an existing file is replaced
}

// ToFile is Run into a file with mode 600. The file appears only when it is complete and on the disk.
func ToFile(ctx context.Context, from endpoint.Endpoint, f File, o Options) (s Summary, err error) {
	if err := f.check(); err != nil {
		return s, err
	}
	temporary, err := os.CreateTemp(filepath.Dir(f.Path), ".rondo-export-*")
	if err != nil {
		return s, fmt.Errorf("create %s: %w", f.Path, err)
	}
	defer func() { _ = os.Remove(temporary.Name()) }() // it is gone after a rename
	if s, err = Run(ctx, from, temporary, o); err == nil {
		err = temporary.Sync()
	}
	if err = errors.Join(err, temporary.Close()); err != nil {
		return s, err
	}
	return s, f.publish(temporary.Name())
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
	dir, err := os.Open(filepath.Dir(f.Path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
