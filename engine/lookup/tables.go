package lookup

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Options are the parameters of Tables.
type Options struct {
	FS     vfs.FS
	Dir    string // Pebble's directory
	Reader sstable.ReaderOptions
	// List returns Pebble's tables of this instant.
	List func() ([][]pebble.SSTableInfo, error)
	// MaxBytes and MaxFiles limit the memory and the open files. Tables beyond that are left to Pebble.
	MaxBytes int64
	MaxFiles int
	// Reserve is told of the memory that a file takes, and returns the function that gives it back.
	Reserve func(bytes int) (release func())
}

// Tables finds rows in Pebble's tables. All methods may be called concurrently.
type Tables struct {
	opts    Options
	view    atomic.Pointer[view] // nil: Find knows nothing
	cold    atomic.Int32         // see coldReads
	misses  atomic.Int64
	probes  atomic.Int64 // see maxProbes
	readers sync.Pool    // of *blockReader
	bytes   atomic.Int64 // changed under mu

	mu       sync.Mutex
	entries  map[uint64]*entry // of the view, by file number
	releases map[*entry]func() // of the entries that are loaded
	closed   bool
}

// New returns Tables that know nothing until Refresh and Load were called.
func New(o Options) *Tables {
	t := &Tables{opts: o, releases: make(map[*entry]func())}
	t.readers.New = func() any { return new(blockReader) }
	return t
}

// Refresh makes Find answer from the tables that Pebble has now. If they cannot be listed, Find answers Unknown until the next call. Refresh waits
// for the calls of Find that are under way.
func (t *Tables) Refresh() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	levels, err := t.opts.List()
	if err != nil {
		t.replaceLocked(nil, nil)
		return
	}
	entries := make(map[uint64]*entry, len(t.entries))
	t.replaceLocked(newView(levels, func(info *pebble.SSTableInfo) *entry {
		number := uint64(info.BackingSSTNum)
		if entries[number] == nil {
			if entries[number] = t.entries[number]; entries[number] == nil {
				entries[number] = &entry{number: number}
			}
		}
		return entries[number]
	}), entries)
}

// replaceLocked publishes a view, and closes the files that only the former view had.
func (t *Tables) replaceLocked(v *view, entries map[uint64]*entry) {
	if old := t.view.Swap(v); old != nil {
		old.readers.Lock()
	}
	t.entries = entries
	for e, release := range t.releases {
		if entries[e.number] != e {
			f := e.loaded.Load()
			t.bytes.Add(-f.size())
			f.close()
			release()
			delete(t.releases, e)
		}
	}
}

// Load brings the tables of the view into memory as far as the limits allow, the newest first. It calls yield before each table, and stops
// when that returns false. REQUIRES: one call at a time.
//
// Filters take twice the memory of indexes, and at the bottom of the tree they help only with absent keys. So they are left out there once a
// quarter of the memory is used.
func (t *Tables) Load(yield func() bool) {
	v := t.view.Load()
	if v == nil {
		return
	}
	for level, r := range v.runs {
		for i := range r {
			if e, bottom := r[i].entry, level == len(v.runs)-1; e.loaded.Load() == nil && t.wants(e, bottom) {
				if !yield() {
					return
				}
				t.load(e, bottom)
			}
		}
	}
}

// wants reports whether a file is still in the view, and may fit.
func (t *Tables) wants(e *entry, bottom bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.fitsLocked(e, bottom)
}

// fitsLocked keeps an eighth of the limits from the bottom level. A new table of level 0 that found no room would leave far more keys to Pebble.
func (t *Tables) fitsLocked(e *entry, bottom bool) bool {
	files, bytes := t.opts.MaxFiles, t.opts.MaxBytes
	if bottom {
		files, bytes = files-files/8, bytes-bytes/8
	}
	return t.entries[e.number] == e && e.needs >= 0 && len(t.releases) < files && t.Bytes()+e.needs <= bytes
}

func (t *Tables) load(e *entry, bottom bool) {
	disk, err := t.opts.FS.Open(t.opts.FS.PathJoin(t.opts.Dir, fmt.Sprintf("%06d.sst", e.number)), vfs.RandomReadsOption)
	if err != nil {
		return // it was compacted, or there is no file descriptor at the moment
	}
	f, err := loadFile(disk, t.opts.Reader, !bottom || t.Bytes() < t.opts.MaxBytes/4)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		e.needs = -1
		return
	}
	if e.needs = f.size(); !t.fitsLocked(e, bottom) {
		f.close()
		return
	}
	t.releases[e] = t.opts.Reserve(int(e.needs))
	t.bytes.Add(e.needs)
	e.loaded.Store(f)
}

// Bytes returns the memory that the loaded tables take.
func (t *Tables) Bytes() int64 { return t.bytes.Load() }

// Close closes all files. Find answers Unknown from then on.
func (t *Tables) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	t.replaceLocked(nil, nil)
}
