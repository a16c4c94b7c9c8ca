package tier

import (
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// file is an open table. It stays valid while the table becomes a stub, or whole again.
type file struct {
	vfs.File   // only for the methods that write, which fail
	fs         *tableFS
	name       string
	options    []vfs.OpenOption
	sequential bool
	position   int64 // of Read

	mu     sync.RWMutex
	local  vfs.File
	stub   Stub // zero for a whole table
	closed bool
}

// reopen frees the disk space or the object of a replaced file. If it fails, the replaced file stays in use.
func (f *file) reopen() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	replaced := f.local
	err := f.fs.attach(f)
	if err == nil {
		_ = replaced.Close() // it was only read
	}
}

func (f *file) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	f.fs.detach(f)
	return f.local.Close()
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.position)
	f.position += int64(n)
	return n, err
}

func (f *file) ReadAt(p []byte, offset int64) (n int, err error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.stub.Size == 0 {
		return f.local.ReadAt(p, offset)
	}
	if offset < f.stub.RowBytes && len(p) > 0 {
		f.fs.awaited.Add(1)
		defer f.fs.awaited.Add(-1)
		r := f.request(offset, int64(len(p)))
		n = int(r.size())
		err = f.fs.reader.read(r, p[:n])
	}
	if err != nil {
		return 0, err
	}
	if end := min(int64(len(p)), f.stub.Size-offset); end > int64(n) {
		var more int
		more, err = f.local.ReadAt(p[n:end], offset+int64(n)-f.stub.RowBytes)
		n += more
	}
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// request returns the remote part of a range.
func (f *file) request(offset, length int64) request {
	return request{span: span{offset, min(offset+length, f.stub.RowBytes)}, object: f.stub.Object, limit: f.stub.RowBytes, sequential: f.sequential}
}

// ReadCached fills p if the kernel's or the tier's cache has all its bytes, and reports whether it did.
func (f *file) ReadCached(p []byte, offset int64) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if offset < f.stub.RowBytes {
		return offset+int64(len(p)) <= f.stub.RowBytes && f.fs.reader.cache.read(f.stub.Object, p, offset)
	}
	local, ok := f.local.(interface{ ReadCached([]byte, int64) bool })
	return ok && local.ReadCached(p, offset-f.stub.RowBytes)
}

func (f *file) Prefetch(offset, length int64) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if offset >= f.stub.RowBytes {
		return f.local.Prefetch(offset-f.stub.RowBytes, length)
	}
	f.fs.reader.prefetch(f.request(offset, length))
	return nil
}

// Remote reports whether the rows are in the tier.
func (f *file) Remote() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.stub.Size > 0
}

func (f *file) Fd() uintptr {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.local.Fd()
}

func (f *file) Stat() (vfs.FileInfo, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	info, err := f.local.Stat()
	if err != nil {
		return nil, err
	}
	return f.stub.describe(info), nil
}

// describe gives a stub file the size of its table.
func (s Stub) describe(info vfs.FileInfo) vfs.FileInfo {
	if s.Size == 0 {
		return info
	}
	return stubInfo{info, s.Size}
}

type stubInfo struct {
	vfs.FileInfo
	size int64
}

func (i stubInfo) Size() int64 { return i.size }
