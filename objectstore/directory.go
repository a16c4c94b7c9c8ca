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
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rondokv/rondo/internal/disk"
)

// Directory is a Store in the file system. It opens its root for each call, so that it follows a mount that was renewed.
type Directory struct {
	Root string
	// Drafts is the subdirectory for unfinished files. Sweep then ignores its prefix. Empty: an unfinished file is beside its key.
	Drafts string
	// Records is a subdirectory. Removals in its subdirectories are durable, and delete these subdirectories once they are empty.
	Records string
	// Marker is a name in the root. While it is missing, all calls fail with fs.ErrNotExist: the root may be an empty mount point.
	Marker string
}

var draftName = regexp.MustCompile(`[/.][0-9a-f]{12}\.part$`)

func (d Directory) newDraft(key string) string {
	name := fmt.Sprintf("%012x.part", rand.Uint64N(1<<48))
	if d.Drafts == "" {
		return key + "." + name
	}
	return path.Join(d.Drafts, name)
}

// in calls do with the root, which no key and no symbolic link can leave.
func (d Directory) in(ctx context.Context, do func(*os.Root) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	root, err := os.OpenRoot(d.Root)
	if err != nil {
		return explainDisk(err)
	}
	if d.Marker != "" {
		_, err = root.Lstat(d.Marker)
	}
	if err == nil {
		err = do(root)
	}
	return explainDisk(errors.Join(err, root.Close()))
}

// Create makes the root and some subdirectories, but not the parent of the root.
func (d Directory) Create(ctx context.Context, dirs ...string) error {
	err := os.Mkdir(d.Root, 0o700)
	if err == nil {
		err = disk.SyncDir(filepath.Dir(d.Root))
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
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w: check the mount, and ReadWritePaths of the systemd service", err)
	}
	return err
}

// Put implements Store.
func (d Directory) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	return d.in(ctx, func(root *os.Root) error {
		tmp := d.newDraft(key)
		if err := makeDirs(root, path.Dir(tmp)); err != nil {
			return err
		}
		f, err := root.OpenFile(tmp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		n, err := io.Copy(f, r)
		if err == nil && n != size {
			err = fmt.Errorf("got %d bytes in place of %d", n, size)
		}
		if err = errors.Join(err, f.Sync(), f.Close(), ctx.Err()); err == nil {
			err = makeDirs(root, path.Dir(key))
		}
		if err == nil {
			err = root.Rename(tmp, key)
		}
		if err != nil {
			_ = root.Remove(tmp) // or the next Sweep does
			return err
		}
		return disk.SyncDirIn(root.Open, path.Dir(key))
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
	return disk.SyncDirIn(root.Open, path.Dir(dir))
}

// Get implements Store.
func (d Directory) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	f, err := d.open(ctx, key)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Probe implements Store.
func (d Directory) Probe(ctx context.Context, key string) error {
	if err := d.ReadAt(ctx, key, make([]byte, 1), 0); !errors.Is(err, ErrShort) {
		return err
	}
	return nil
}

func (d Directory) open(ctx context.Context, key string) (body *os.File, err error) {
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
func (d Directory) List(ctx context.Context, dir string) ([]Entry, error) {
	all, err := d.files(ctx, dir)
	return slices.DeleteFunc(all, func(e Entry) bool { return d.Drafts == "" && draftName.MatchString(e.Key) }), err
}

// Walk implements Store. It reads all names of a directory, but only the sizes and times that fn gets.
func (d Directory) Walk(ctx context.Context, dir, after string, fn func(Entry) bool) error {
	return d.in(ctx, func(root *os.Root) error {
		err := walk(ctx, root, dir, after, func(e Entry) bool { return d.Drafts == "" && draftName.MatchString(e.Key) || fn(e) })
		if errors.Is(err, fs.SkipAll) {
			return nil
		}
		return err
	})
}

// walk returns fs.SkipAll once fn has returned false.
func walk(ctx context.Context, root *os.Root, dir, after string, fn func(Entry) bool) error {
	names, err := namesIn(root, dir)
	for i := 0; i < len(names) && err == nil; i++ {
		key := dir + "/" + names[i]
		if key <= after && !strings.HasPrefix(after, key+"/") {
			continue
		}
		var info fs.FileInfo
		switch info, err = root.Lstat(key); {
		case err != nil:
		case info.IsDir():
			err = walk(ctx, root, key, after, fn)
		case info.Mode().IsRegular() && key > after && !fn(Entry{Key: key, Size: info.Size(), Modified: info.ModTime()}):
			return fs.SkipAll
		}
		if err == nil || errors.Is(err, fs.ErrNotExist) { // deleted meanwhile
			err = ctx.Err()
		}
	}
	return err
}

// namesIn returns the sorted names in a directory. Within a root, ReadDir would also stat each of them.
func namesIn(root *os.Root, dir string) ([]string, error) {
	f, err := root.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	slices.Sort(names)
	return names, err
}

func (d Directory) files(ctx context.Context, dir string) (all []Entry, err error) {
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
			err = disk.SyncDirIn(root.Open, dir)
			_ = root.Remove(dir) // it fails until the directory is empty
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// RemoveBatch implements Store. A file system deletes only single files.
func (Directory) RemoveBatch(_ context.Context, keys []string) (left []string) { return keys }

// Sweep implements Store. Without Drafts, it also removes the directory in prefix if that is empty.
func (d Directory) Sweep(ctx context.Context, prefix string, before time.Time) error {
	if d.Drafts != "" {
		prefix = d.Drafts + "/"
	}
	dir, name := path.Split(prefix)
	dir = path.Clean(dir)
	all, err := d.files(ctx, dir)
	for _, e := range all {
		if strings.HasPrefix(e.Key, prefix) && draftName.MatchString(e.Key) && e.Modified.Before(before) {
			err = errors.Join(err, d.Remove(ctx, e.Key))
		}
	}
	if d.Drafts == "" && name == "" {
		_ = d.Remove(ctx, dir) // it fails unless the directory is empty
	}
	return err
}
