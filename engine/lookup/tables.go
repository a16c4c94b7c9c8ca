package lookup

import (
	"cmp"
	"slices"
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
	// SlowReads says that a read may take seconds. Readers then hold their files and not the view, so that Refresh and Update do not wait for them.
	SlowReads bool
	// Flushes lets Update work without List. It may be nil.
	Flushes *Flushes
	// If Demand is set, Load takes only the tables that a read has needed. That read calls Demand, which must not block.
	Demand func()
	// Eager selects tables, by their first keys, that Load takes without a demand. Those of the first Refresh still need a demand. It may be nil.
	Eager func(first []byte) bool
	// Watch is for Warm and Probe, and WatchAwait for Await. Both may be nil.
	Watch, WatchAwait Watcher
}

// A Watcher runs a read that waits for the local disk. pending reports whether the block is still missing, and may be called concurrently
// until the Watcher returns.
type Watcher func(read func(), pending func() bool)

// Tables finds rows in Pebble's tables. All methods may be called concurrently.
type Tables struct {
	opts    Options
	view    atomic.Pointer[view] // nil: Find knows nothing
	cold    atomic.Int32         // see coldReads
	misses  atomic.Int64
	fetched atomic.Int64 // see FetchedBytes
	readers sync.Pool    // of *blockReader
	bytes   atomic.Int64 // changed under mu
	lacking atomic.Int64 // likewise; see LackingBytes
	warmed  memo

	mu       sync.Mutex
	entries  map[uint64]*entry // of the view, by file number
	releases map[*entry]func() // of the entries that are loaded
	views    uint64            // how many were published
	closed   bool
}

// New returns Tables that know nothing until Refresh and Load were called.
func New(o Options) *Tables {
	t := &Tables{opts: o, releases: make(map[*entry]func())}
	t.readers.New = func() any { return new(blockReader) }
	return t
}

// Refresh makes Find answer from the tables that Pebble has now. If they cannot be listed, Find answers Unknown until the next call. Refresh waits
// for the calls of Find that are under way, unless SlowReads is set.
func (t *Tables) Refresh() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refreshLocked()
}

func (t *Tables) refreshLocked() {
	if t.closed {
		return
	}
	var levels [][]pebble.SSTableInfo
	var err error
	if list := func() { levels, err = t.opts.List() }; t.opts.Flushes == nil {
		list()
	} else {
		t.opts.Flushes.restart(list)
	}
	if err != nil {
		t.replaceLocked(nil, nil)
		return
	}
	entries := make(map[uint64]*entry, len(t.entries))
	runs := make([]run, len(levels))
	for n, level := range levels {
		runs[n] = make(run, len(level))
		for i := range level {
			runs[n][i] = t.tableLocked(entries, uint64(level[i].BackingSSTNum), &level[i].TableInfo)
		}
	}
	t.replaceLocked(newView(runs[0], slices.DeleteFunc(runs[1:], func(r run) bool { return len(r) == 0 })), entries)
}

// Update makes Find see the flushes that have ended. Unlike Refresh, it usually lists no tables, and closes no files. It misses ingestions and excisions.
func (t *Tables) Update() {
	t.mu.Lock()
	defer t.mu.Unlock()
	var flushed []pebble.TableInfo
	old, exact := t.view.Load(), false
	if old != nil && t.opts.Flushes != nil {
		flushed, exact = t.opts.Flushes.take()
	}
	if !exact {
		t.refreshLocked()
		return
	}
	level0 := slices.Clone(old.level0)
	for i := range flushed {
		level0 = append(level0, t.tableLocked(t.entries, uint64(flushed[i].FileNum), &flushed[i]))
	}
	t.publishLocked(newView(level0, old.lower))
}

// tableLocked returns a table of the next view, and adds its file to that view's entries.
func (t *Tables) tableLocked(entries map[uint64]*entry, number uint64, info *pebble.TableInfo) table {
	e := cmp.Or(entries[number], t.entries[number])
	if e == nil {
		e = &entry{number: number, fileBytes: int64(info.Size), eager: t.opts.Eager != nil && t.opts.Eager(info.Smallest.UserKey)}
		e.wanted.Store(t.opts.Demand == nil || t.entries != nil && e.eager)
	}
	entries[number] = e
	return newTable(info, e)
}

// publishLocked returns when the former view has no readers.
func (t *Tables) publishLocked(v *view) {
	if v != nil {
		t.views++
		v.number = t.views
	}
	if old := t.view.Swap(v); old != nil {
		old.readers.Lock()
	}
}

// replaceLocked publishes a view, and closes the files that only the former view had.
func (t *Tables) replaceLocked(v *view, entries map[uint64]*entry) {
	t.publishLocked(v)
	t.entries = entries
	for e, release := range t.releases {
		if entries[e.number] != e {
			f := e.loaded.Load()
			t.bytes.Add(-f.size())
			t.lacking.Add(-f.lacking)
			f.close()
			release()
			delete(t.releases, e)
		}
	}
}

// Len returns the number of files in the view. The cost of Refresh is in proportion to it.
func (t *Tables) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.entries)
}

// Bytes returns the memory that the loaded tables take.
func (t *Tables) Bytes() int64 { return t.bytes.Load() }

// LackingBytes returns the size of the filters that the loaded tables do without.
func (t *Tables) LackingBytes() int64 { return t.lacking.Load() }

// Need returns the memory for the whole filters and indexes of all tables that reads use, and the limit up to which they fit.
// A table that was never read is assumed to need as much for its size as the other tables.
func (t *Tables) Need() (bytes, limit int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var measured, unread int64 // bytes of files
	for _, e := range t.entries {
		if e.whole > 0 {
			bytes, measured = bytes+e.whole, measured+e.fileBytes
		} else if e.eager || e.wanted.Load() {
			unread += e.fileBytes
		}
	}
	return bytes + int64(float64(bytes)*float64(unread)/float64(max(measured, 1))), int64(BottomShare * float64(t.opts.MaxBytes))
}

// Close closes all files. Find answers Unknown from then on.
func (t *Tables) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	t.replaceLocked(nil, nil)
}
