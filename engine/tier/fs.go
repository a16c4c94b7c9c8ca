package tier

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/zeebo/xxh3"

	"github.com/rondokv/rondo/internal/disk"
)

// tableFS shows stubs as whole tables, and knows which objects the store and the open files use.
type tableFS struct {
	vfs.FS
	rows    string
	reader  *reader
	awaited atomic.Int32   // see Tier.Awaited
	names   [64]sync.Mutex // a table is opened, linked, replaced and removed under the lock of its name

	mu    sync.Mutex      // after the lock of a name
	stubs map[string]Stub // of the store, by path
	files map[string]map[*file]ObjectID
}

func (fs *tableFS) lock(name string) (unlock func()) {
	mu := &fs.names[xxh3.HashString(name)%uint64(len(fs.names))]
	mu.Lock()
	return mu.Unlock
}

// Unwrap implements vfs.FS.
func (fs *tableFS) Unwrap() vfs.FS { return fs.FS }

// Open implements vfs.FS.
func (fs *tableFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	if !isTable(name) {
		return fs.FS.Open(name, options...)
	}
	f := &file{fs: fs, name: name, options: options, sequential: slices.Contains(options, vfs.SequentialReadsOption)}
	f.mu.Lock()
	defer f.mu.Unlock()
	err := fs.attach(f)
	if err != nil {
		return nil, err
	}
	f.File = f.local
	return f, nil
}

// attach opens the file that now has the name of f. REQUIRES: f is locked.
func (fs *tableFS) attach(f *file) error {
	defer fs.lock(f.name)()
	local, err := fs.FS.Open(f.name, f.options...)
	if err != nil {
		return err
	}
	stub := fs.stub(f.name)
	if !fs.inStore(f.name) {
		stub, err = stubOf(local, f.name)
	}
	if err != nil {
		return errors.Join(err, local.Close())
	}
	f.local, f.stub = local, stub
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.files[f.name] == nil {
		fs.files[f.name] = map[*file]ObjectID{}
	}
	fs.files[f.name][f] = stub.Object
	return nil
}

func (fs *tableFS) detach(f *file) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	delete(fs.files[f.name], f)
	if len(fs.files[f.name]) == 0 {
		delete(fs.files, f.name)
	}
}

func (fs *tableFS) inStore(name string) bool { return fs.PathJoin(fs.rows, fs.PathBase(name)) == name }

// Stat implements vfs.FS.
func (fs *tableFS) Stat(name string) (vfs.FileInfo, error) {
	if !isTable(name) {
		return fs.FS.Stat(name)
	}
	defer fs.lock(name)()
	info, err := fs.FS.Stat(name)
	stub := fs.stub(name)
	if err == nil && !fs.inStore(name) && !info.IsDir() {
		stub, _, err = ReadStub(fs.FS, name)
	}
	if err != nil {
		return nil, err
	}
	return stub.describe(info), nil
}

// Link implements vfs.FS.
func (fs *tableFS) Link(from, to string) error {
	defer fs.lock(from)()
	return fs.FS.Link(from, to)
}

// Remove implements vfs.FS.
func (fs *tableFS) Remove(name string) error {
	if !isTable(name) {
		return fs.FS.Remove(name)
	}
	defer fs.lock(name)()
	err := fs.FS.Remove(name)
	if unlessGone(err) == nil {
		fs.note(name, Stub{})
	}
	return err
}

// replace gives a table the content of its draft, which is a whole table if stub is zero. It fails if the table was removed meanwhile.
func (fs *tableFS) replace(name string, stub Stub) error {
	unlock := fs.lock(name)
	_, err := fs.FS.Stat(name)
	if err == nil {
		err = fs.Rename(name+draftSuffix, name)
	}
	if err != nil {
		unlock()
		return errors.Join(err, fs.FS.Remove(name+draftSuffix))
	}
	open := fs.note(name, stub)
	unlock()
	for _, f := range open {
		f.reopen()
	}
	return disk.SyncDirIn(fs.FS.OpenDir, fs.PathDir(name))
}

// note records what a name stands for, and returns its open files.
func (fs *tableFS) note(name string, stub Stub) []*file {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	delete(fs.stubs, name)
	if stub.Size > 0 && fs.inStore(name) {
		fs.stubs[name] = stub
	}
	return slices.Collect(maps.Keys(fs.files[name]))
}

// stub returns the zero Stub unless a name is a stub of the store.
func (fs *tableFS) stub(name string) Stub {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.stubs[name]
}

func (fs *tableFS) hasStubs() bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return len(fs.stubs) > 0
}

// stubTotals returns the number of the store's stubs, the size of their tables, and their own size.
func (fs *tableFS) stubTotals() (count, tableBytes, stubBytes int64) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, stub := range fs.stubs {
		tableBytes += stub.Size
		stubBytes += stub.localBytes()
	}
	return int64(len(fs.stubs)), tableBytes, stubBytes
}

// dropUsed removes from a set the objects of the store and of the open files.
func (fs *tableFS) dropUsed(objects map[ObjectID]bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, stub := range fs.stubs {
		delete(objects, stub.Object)
	}
	for _, open := range fs.files {
		for _, id := range open {
			delete(objects, id)
		}
	}
}
