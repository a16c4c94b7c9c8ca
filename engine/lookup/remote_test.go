package lookup

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// remoteFS has tables that claim to be remote. It calls onRead after each read.
type remoteFS struct {
	vfs.FS
	onRead func(p []byte, offset int64)
}

type remoteFile struct {
	vfs.File
	fs *remoteFS
}

func (fs *remoteFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	return remoteFile{f, fs}, err
}

func (remoteFile) Remote() bool { return true }

func (f remoteFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	f.fs.onRead(p, offset)
	return n, err
}

func newRemoteTree(t *testing.T, maxBytes int64) (*tree, *remoteFS) {
	tr := newTree(t, maxBytes, 100)
	fs := &remoteFS{tr.fs, func([]byte, int64) {}}
	tr.opts.FS, tr.opts.SlowReads = fs, true
	tr.fill(100)
	return tr, fs
}

func TestSlowReadHoldsOnlyItsFiles(t *testing.T) {
	tr, fs := newRemoteTree(t, 1<<20)
	fs.onRead = func([]byte, int64) {
		tr.Close() // replaces the view
		if tr.fs.open.Load() == 0 {
			t.Error("a file was closed during its read")
		}
	}
	if tr.found(1) != 1 {
		t.Error("the row was not found")
	}
}

func TestDamagedFilterPageHidesNoKey(t *testing.T) {
	tr, fs := newRemoteTree(t, 260)
	paged, probes := tr.view.Load().runs[0][0].loaded.Load().paged, 0
	fs.onRead = func(p []byte, offset int64) {
		if offset == paged.offset {
			probes++
			clear(p)
		}
	}
	if n := tr.found(100); n != 100 || probes != 100 {
		t.Errorf("%d keys were found, with %d probes", n, probes)
	}
}
