package logfilter

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/logfs"
)

// writeBytes is how much of a log is held back until Pebble asks for a sync.
const writeBytes = 128 << 10

// Mark keeps a batch out of the log. Its rows are durable only after a flush. REQUIRES: the batch is empty.
func Mark(b *pebble.Batch) error { return b.LogData([]byte{markByte}, nil) }

// FS filters the logs that Pebble creates.
type FS struct {
	vfs.FS
	logs    sync.Map  // name -> *file, until Pebble removes the log
	buffers sync.Pool // of *[]byte
}

// New returns a file system on top of base.
func New(base vfs.FS) *FS { return &FS{FS: base} }

// Create implements vfs.FS.
func (fs *FS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	base, err := fs.FS.Create(name, c)
	if err != nil || c != logfs.LogCategory {
		return base, err
	}
	f := &file{File: base, buffers: &fs.buffers}
	if buffer, ok := fs.buffers.Get().(*[]byte); ok {
		f.filter.out.buffer = *buffer
	}
	fs.logs.Store(name, f)
	return f, nil
}

// ReuseForWrite implements vfs.FS. It reuses no file.
func (fs *FS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	_ = fs.Remove(oldname) // the next start removes a leftover
	return fs.Create(newname, c)
}

// Remove implements vfs.FS.
func (fs *FS) Remove(name string) error {
	fs.logs.Delete(name)
	return fs.FS.Remove(name)
}

// Unwrap implements vfs.FS.
func (fs *FS) Unwrap() vfs.FS { return fs.FS }

// Dropped returns by how many bytes Pebble overestimates the logs that it has not removed.
func (fs *FS) Dropped() (bytes int64) {
	for _, f := range fs.logs.Range {
		bytes += f.(*file).dropped.Load()
	}
	return bytes
}

// file is a log. Pebble calls it from one goroutine at a time.
type file struct {
	vfs.File
	filter  filter
	buffers *sync.Pool
	dropped atomic.Int64
}

func (f *file) Write(p []byte) (int, error) {
	f.dropped.Add(int64(len(p)))
	err := f.filter.take(p)
	if err == nil && len(f.filter.out.ready()) >= writeBytes {
		err = f.flush()
	}
	return len(p), err
}

func (f *file) flush() error {
	ready := f.filter.out.ready()
	if len(ready) == 0 {
		return nil
	}
	f.dropped.Add(-int64(len(ready)))
	_, err := f.File.Write(ready)
	f.filter.out.written()
	return err
}

func (f *file) Sync() error { return f.SyncData() }

func (f *file) SyncData() error {
	err := f.flush()
	if err == nil {
		err = f.File.SyncData()
	}
	if err == nil {
		f.filter.out.noteSync()
	}
	return err
}

// SyncTo does nothing, because Pebble's offsets are not those of the file.
func (f *file) SyncTo(int64) (full bool, _ error) { return false, nil }

func (f *file) Close() error {
	err := f.flush()
	f.buffers.Put(new(f.filter.out.buffer[:0]))
	f.filter = filter{}
	return errors.Join(err, f.File.Close())
}
