package logfs

import (
	"cmp"
	"errors"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/disk"
)

// OS returns the file system of the operating system.
func OS() vfs.FS { return Pinned(nil) }

// pinnedFS reaches the files of one directory through its handle. It embeds no vfs.FS, so a new method of Pebble cannot bypass the handle.
type pinnedFS struct{ dir *disk.Dir }

func through[T any](dir *disk.Dir, name string, op func(string) (T, error)) (result T, err error) {
	err = dir.Do(name, func(name string) (err error) {
		result, err = op(name)
		return err
	})
	return result, err
}

func (fs pinnedFS) open(name string, op func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := through(fs.dir, name, op)
	if err != nil {
		return nil, err
	}
	return pinnedFile{f, fs.dir}, nil
}

func (fs pinnedFS) both(from, to string, op func(from, to string) error) error {
	return fs.dir.Do(from, func(from string) error {
		return fs.dir.Do(to, func(to string) error { return op(from, to) })
	})
}

func (fs pinnedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.open(name, func(name string) (vfs.File, error) { return vfs.Default.Create(name, c) })
	if errors.Is(err, os.ErrNotExist) { // this may stop the store before its next check
		err = cmp.Or(CheckDir(fs.dir), err)
	}
	return f, err
}

func (fs pinnedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return fs.open(name, func(name string) (vfs.File, error) { return vfs.Default.Open(name, opts...) })
}

func (fs pinnedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return fs.open(name, func(name string) (vfs.File, error) { return vfs.Default.OpenReadWrite(name, c, opts...) })
}

func (fs pinnedFS) OpenDir(name string) (vfs.File, error) { return fs.open(name, vfs.Default.OpenDir) }

func (fs pinnedFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := fs.Rename(from, to); err != nil {
		return nil, err
	}
	return fs.OpenReadWrite(to, c)
}

// Lock goes by the path, by which Pebble finds a second lock of the same process. The checks prove that it has locked the pinned file.
func (fs pinnedFS) Lock(name string) (io.Closer, error) {
	if err := CheckDir(fs.dir); err != nil {
		return nil, err
	}
	lock, err := vfs.Default.Lock(name)
	if err != nil {
		return nil, err
	}
	if err := CheckDir(fs.dir); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

func (fs pinnedFS) MkdirAll(dir string, mode os.FileMode) error {
	return fs.dir.Do(dir, func(dir string) error { return vfs.Default.MkdirAll(dir, mode) })
}

func (fs pinnedFS) GetDiskUsage(name string) (vfs.DiskUsage, error) {
	return through(fs.dir, name, vfs.Default.GetDiskUsage)
}

func (fs pinnedFS) Stat(name string) (vfs.FileInfo, error) {
	return through(fs.dir, name, vfs.Default.Stat)
}

func (fs pinnedFS) List(dir string) ([]string, error) { return through(fs.dir, dir, vfs.Default.List) }
func (fs pinnedFS) Link(from, to string) error        { return fs.both(from, to, vfs.Default.Link) }
func (fs pinnedFS) Rename(from, to string) error      { return fs.both(from, to, vfs.Default.Rename) }
func (fs pinnedFS) Remove(name string) error          { return fs.dir.Do(name, vfs.Default.Remove) }
func (fs pinnedFS) RemoveAll(name string) error       { return fs.dir.Do(name, vfs.Default.RemoveAll) }
func (pinnedFS) PathBase(name string) string          { return vfs.Default.PathBase(name) }
func (pinnedFS) PathDir(name string) string           { return vfs.Default.PathDir(name) }
func (pinnedFS) PathJoin(parts ...string) string      { return vfs.Default.PathJoin(parts...) }
func (pinnedFS) Unwrap() vfs.FS                       { return vfs.Default }

// pinnedFile has the operator's path in its errors.
type pinnedFile struct {
	vfs.File
	dir *disk.Dir
}

func (f pinnedFile) counted(n int, err error) (int, error) { return n, f.dir.Explain(err) }

func (f pinnedFile) Read(p []byte) (int, error)              { return f.counted(f.File.Read(p)) }
func (f pinnedFile) ReadAt(p []byte, at int64) (int, error)  { return f.counted(f.File.ReadAt(p, at)) }
func (f pinnedFile) Write(p []byte) (int, error)             { return f.counted(f.File.Write(p)) }
func (f pinnedFile) WriteAt(p []byte, at int64) (int, error) { return f.counted(f.File.WriteAt(p, at)) }
func (f pinnedFile) Sync() error                             { return f.dir.Explain(f.File.Sync()) }
func (f pinnedFile) Close() error                            { return f.dir.Explain(f.File.Close()) }

// CheckDir returns an error for the operator if the path of a data directory no longer leads to the open directory. The error is ErrFatal.
func CheckDir(dir *disk.Dir) error {
	if err := dir.Check(); err != nil {
		return movedError{err}
	}
	return nil
}

type movedError struct{ cause error }

func (e movedError) Error() string {
	return "the data directory has changed while the node ran: " + e.cause.Error() +
		". Mount the right disk or put the directory back, and then start the node again"
}

func (e movedError) Unwrap() []error { return []error{ErrFatal, e.cause} }
