package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/rondokv/rondo/internal/statefile"
)

// directory is a store in the file system. It opens its root for each call, so that it follows a mount that was renewed.
type directory string

const tmpDir = "tmp"

// in calls do with the root, which no key and no symbolic link can leave.
func (d directory) in(ctx context.Context, do func(*os.Root) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return explainDisk(err)
	}
	return explainDisk(errors.Join(do(root), root.Close()))
}

// create makes the root, and the directories to which verify and prune write. If root ran those commands and made the directories, the nodes
// could not read them.
func (d directory) create(ctx context.Context) error {
	err := os.Mkdir(string(d), 0o700)
	if err == nil {
		err = statefile.SyncDir(filepath.Dir(string(d)))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return explainDisk(err)
	}
	return d.in(ctx, func(root *os.Root) error {
		return cmp.Or(makeDirs(root, tmpDir), makeDirs(root, prunesDir), makeDirs(root, damagedDir))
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

func (d directory) put(ctx context.Context, key string, size int64, r io.Reader) error {
	return d.in(ctx, func(root *os.Root) error {
		if err := makeDirs(root, tmpDir); err != nil {
			return err
		}
		tmp := path.Join(tmpDir, newID()+".part")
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
			_ = root.Remove(tmp) // or the next prune does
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

func (d directory) get(ctx context.Context, key string) (body io.ReadCloser, err error) {
	err = d.in(ctx, func(root *os.Root) error {
		info, err := root.Lstat(key)
		if err == nil && info.Mode().IsRegular() { // opening a pipe would block
			body, err = root.Open(key)
		} else if err == nil {
			return errAbsent
		}
		if errors.Is(err, fs.ErrNotExist) {
			return errAbsent
		}
		return err
	})
	return body, err
}

func (d directory) list(ctx context.Context, dir string) (all []entry, err error) {
	err = d.in(ctx, func(root *os.Root) error {
		return fs.WalkDir(root.FS(), dir, func(key string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				var info fs.FileInfo
				if info, err = root.Lstat(key); err == nil {
					all = append(all, entry{key: key, size: info.Size(), modified: info.ModTime()})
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

func (d directory) remove(ctx context.Context, key string) error {
	return d.in(ctx, func(root *os.Root) error {
		err := root.Remove(key)
		dir := path.Dir(key)
		if err == nil && path.Dir(dir) == backupsDir {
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

func (d directory) sweep(ctx context.Context, before time.Time) error {
	all, err := d.list(ctx, tmpDir)
	for _, e := range all {
		id, ours := strings.CutSuffix(path.Base(e.key), ".part")
		if ours && goodID.MatchString(id) && e.modified.Before(before) {
			err = errors.Join(err, d.remove(ctx, e.key))
		}
	}
	return err
}
