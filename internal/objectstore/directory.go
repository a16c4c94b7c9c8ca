package objectstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"github.com/rondokv/rondo/internal/statefile"
)

// Directory is a Store in the file system. It opens its root for each call, so that it follows a mount that was renewed.
type Directory struct {
	Root string
	// Drafts is the subdirectory for unfinished files. Sweep then ignores its prefix.
	Drafts string
	// Records is a subdirectory. Removals in its subdirectories are durable, and delete these subdirectories once they are empty.
	Records string
}

var draftName = regexp.MustCompile(`^[0-9a-f]{12}\.part$`)

// in calls do with the root, which no key and no symbolic link can leave.
func (d Directory) in(ctx context.Context, do func(*os.Root) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	root, err := os.OpenRoot(d.Root)
	if err != nil {
		return explainDisk(err)
	}
	return explainDisk(errors.Join(do(root), root.Close()))
}

// Create makes the root and some subdirectories, but not the parent of the root.
func (d Directory) Create(ctx context.Context, dirs ...string) error {
	err := os.Mkdir(d.Root, 0o700)
	if err == nil {
		err = statefile.SyncDir(filepath.Dir(d.Root))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return explainDisk(err)
	}
	return d.in(ctx, func(root *os.Root) (err error) {
		for _, dir := range dirs {
			err = cmp.Or(err, makeDirs(root, dir))
		}
		return err
	})
}

func explainDisk(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("the repository's disk is full: free some space, and then run rondo backup prune (%w)", err)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: check the mount, and ReadWritePaths of the systemd service", err)
	}
	return err
}

// Put implements Store.
func (d Directory) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	return d.in(ctx, func(root *os.Root) error {
		if err := makeDirs(root, d.Drafts); err != nil {
			return err
		}
		tmp := path.Join(d.Drafts, fmt.Sprintf("%012x.part", rand.Uint64N(1<<48)))
		f, err := root.OpenFile(tmp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		n, err := io.Copy(f, r)
		if err == nil && n != size {
			err = fmt.Errorf("got %d bytes in place of %d", n, size)
		}
		if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
			err = makeDirs(root, path.Dir(key))
		}
		if err == nil {
			err = root.Rename(tmp, key)
		}
		if err != nil {
			_ = root.Remove(tmp) // or the next Sweep does
			return err
		}
		return syncDir(root, path.Dir(key))
	})
}

// makeDirs makes a directory and its parents, durably.
func makeDirs(root *os.Root, dir string) error {
	if _, err := root.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == "." {
		return err
	}
	if err := makeDirs(root, path.Dir(dir)); err != nil {
		return err
	}
	if err := root.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(root, path.Dir(dir))
}

func syncDir(root *os.Root, dir string) error {
	f, err := root.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Get implements Store.
func (d Directory) Get(ctx context.Context, key string) (body io.ReadCloser, err error) {
	err = d.in(ctx, func(root *os.Root) error {
		info, err := root.Lstat(key)
		if err == nil && info.Mode().IsRegular() { // opening a pipe would block
			body, err = root.Open(key)
		} else if err == nil {
			return ErrAbsent
		}
		if errors.Is(err, fs.ErrNotExist) {
			return ErrAbsent
		}
		return err
	})
	return body, err
}

// List implements Store.
func (d Directory) List(ctx context.Context, dir string) (all []Entry, err error) {
	err = d.in(ctx, func(root *os.Root) error {
		return fs.WalkDir(root.FS(), dir, func(key string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				var info fs.FileInfo
				if info, err = root.Lstat(key); err == nil {
					all = append(all, Entry{Key: key, Size: info.Size(), Modified: info.ModTime()})
				}
			}
			if errors.Is(err, fs.ErrNotExist) { // never made, or deleted meanwhile
				return nil
			}
			return err
		})
	})
	return all, err
}

// Remove implements Store.
func (d Directory) Remove(ctx context.Context, key string) error {
	return d.in(ctx, func(root *os.Root) error {
		err := root.Remove(key)
		dir := path.Dir(key)
		if err == nil && path.Dir(dir) == d.Records {
			// A record must not come back after a power cut, when its files are gone.
			err = syncDir(root, dir)
			_ = root.Remove(dir) // it fails until the directory is empty
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// Sweep implements Store.
func (d Directory) Sweep(ctx context.Context, _ string, before time.Time) error {
	all, err := d.List(ctx, d.Drafts)
	for _, e := range all {
		if draftName.MatchString(path.Base(e.Key)) && e.Modified.Before(before) {
			err = errors.Join(err, d.Remove(ctx, e.Key))
		}
	}
	return err
}
