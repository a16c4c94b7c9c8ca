//go:build amd64 || arm64

package logfs

import (
	"os"
	"runtime"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/internal/sys"
)

// osFS is the file system of the operating system. Calls that wait for the disk leave their processor to other goroutines.
type osFS struct {
	vfs.FS
	dir *disk.Dir
}

// Pinned is like OS, but reaches the files of dir through its handle.
func Pinned(dir *disk.Dir) vfs.FS { return osFS{pinnedFS{dir}, dir} }

// Unwrap returns the file system below.
func (fs osFS) Unwrap() vfs.FS { return fs.FS }

func (fs osFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return newOSFile(fs.FS.Create(name, c))
}

func (fs osFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return newOSFile(fs.FS.OpenReadWrite(name, c, opts...))
}

func (fs osFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil || !isTable(name) {
		return f, err
	}
	_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, unix.O_NOATIME) // each read would look at the time of the last one
	table := &osTable{File: f, fd: f.Fd()}
	if slices.Contains(opts, vfs.SequentialReadsOption) {
		return &sequentialTable{File: table}, nil
	}
	return table, nil
}

func (fs osFS) OpenDir(name string) (vfs.File, error) { return newOSFile(fs.FS.OpenDir(name)) }

func (fs osFS) Remove(name string) error {
	if fs.dir.Do(name, unlink) == nil {
		return nil
	}
	return fs.FS.Remove(name) // a directory, or the error in the usual words
}

var _ PageCache = osFS{}

// WriteBack does not wait for the disk: a call that waits would take the report of a failure away from the next sync.
func (osFS) WriteBack(f vfs.File, n int64) {
	defer runtime.KeepAlive(f)
	_ = sys.Slow(unix.SYS_SYNC_FILE_RANGE, f.Fd(), 0, uintptr(n), unix.SYNC_FILE_RANGE_WRITE)
}

func (fs osFS) Evict(name string, n int64) {
	if f, err := fs.Open(name); err == nil {
		_, _ = sys.Slow(unix.SYS_FADVISE64, f.Fd(), 0, uintptr(n), unix.FADV_DONTNEED), f.Close()
	}
}

func unlink(name string) error {
	path, err := unix.BytePtrFromString(name)
	if err != nil {
		return err
	}
	var pin runtime.Pinner
	pin.Pin(path)
	defer pin.Unpin()
	here := unix.AT_FDCWD
	return sys.Slow(unix.SYS_UNLINKAT, uintptr(here), uintptr(unsafe.Pointer(path)))
}

type osFile struct {
	vfs.File
	reserved atomic.Int64 // it may have disk space up to here
	ranges   bool         // the file system is known to write back a part of a file when asked
}

func newOSFile(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &osFile{File: f}, nil
}

func (f *osFile) Sync() error {
	defer runtime.KeepAlive(f)
	return os.NewSyscallError("fsync", sys.Slow(unix.SYS_FSYNC, f.Fd()))
}

func (f *osFile) SyncData() error {
	defer runtime.KeepAlive(f)
	return sys.Slow(unix.SYS_FDATASYNC, f.Fd())
}

func (f *osFile) SyncTo(n int64) (full bool, err error) {
	if !f.ranges {
		full, err = f.File.SyncTo(n)
		f.ranges = !full && err == nil
		return full, err
	}
	defer runtime.KeepAlive(f)
	return false, sys.Slow(unix.SYS_SYNC_FILE_RANGE, f.Fd(), 0, uintptr(n), unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE)
}

func (f *osFile) Preallocate(offset, n int64) error {
	defer runtime.KeepAlive(f)
	if offset+n <= f.reserved.Load() {
		return nil
	}
	f.reserved.Store(offset + n)
	return sys.Slow(unix.SYS_FALLOCATE, f.Fd(), unix.FALLOC_FL_KEEP_SIZE, uintptr(offset), uintptr(n))
}

// Close frees the space that was reserved and not used: the write buffer may keep many short logs.
func (f *osFile) Close() error {
	if f.reserved.Load() > 0 {
		if info, err := f.Stat(); err == nil {
			_ = sys.Slow(unix.SYS_FTRUNCATE, f.Fd(), uintptr(info.Size())) // otherwise it goes with the file
		}
	}
	return f.File.Close()
}
