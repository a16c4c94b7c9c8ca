package lookup

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// view is one version of Pebble's tree, with the tables of later flushes on top. It never changes.
type view struct {
	// Readers share the lock. Refresh takes it for good when it replaces the view, and may then close the files.
	readers sync.RWMutex
	number  uint64 // from 1 on
	runs    []run  // the newest first

	level0 []table // the oldest first
	lower  []run   // the other levels that have tables
}

// run is a level, or a sublevel of level 0.
type run []table // ascending, without overlap

// table is the part of a file that belongs to the tree. After a cut, several tables share a file.
type table struct {
	lo, hi searchKey // hi is excluded
	*entry
}

// entry stands for a file as long as the tree uses it.
type entry struct {
	number uint64
	loaded atomic.Pointer[file] // nil while the file is not in memory
	wanted atomic.Bool          // Load is to take it

	needs int64 // under Tables.mu: the memory that the file was found to need; negative if it cannot be loaded

	// For Tables.Need, guarded by Tables.mu:
	eager     bool
	fileBytes int64
	whole     int64 // the memory for its filter and its whole index; 0: the file was never read
}

func newTable(info *pebble.TableInfo, e *entry) table {
	hi := slices.Clip(info.Largest.UserKey)
	if !info.Largest.IsExclusiveSentinel() {
		hi = append(hi, 0)
	}
	return table{newSearchKey(info.Smallest.UserKey), newSearchKey(hi), e}
}

func newView(level0 []table, lower []run) *view {
	return &view{runs: append(sublevels(level0), lower...), level0: level0, lower: lower}
}

// sublevels takes the tables of level 0, the oldest first, and puts each just above the older tables that it overlaps.
func sublevels(tables []table) (runs []run) {
	for _, t := range tables {
		height := len(runs)
		for height > 0 && !runs[height-1].overlaps(t) {
			height--
		}
		if height == len(runs) {
			runs = append(runs, nil)
		}
		runs[height] = slices.Insert(runs[height], runs[height].seek(t.lo), t)
	}
	slices.Reverse(runs)
	return runs
}

// seek returns the place of the first table that ends after k.
func (r run) seek(k searchKey) int {
	return sort.Search(len(r), func(i int) bool { return k.before(r[i].hi) })
}

// entryOf returns the file of the table whose range has k, or nil.
func (r run) entryOf(k searchKey) *entry {
	if at := r.seek(k); at < len(r) && !k.before(r[at].lo) {
		return r[at].entry
	}
	return nil
}

func (r run) overlaps(t table) bool {
	at := r.seek(t.lo)
	return at < len(r) && r[at].lo.before(t.hi)
}

// wanted is a key that is looked for.
type wanted struct {
	searchKey
	hash uint64 // for a Filter
}

func newWanted(key []byte) wanted { return wanted{newSearchKey(key), filterHash(key)} }

// usualRuns is how many runs a tree has at most while compactions keep up.
const usualRuns = 40

// bottomMayHave reports whether the bottom level may have a key. That level has most keys, so this question often replaces a search of all runs.
func (v *view) bottomMayHave(k wanted) bool {
	if len(v.runs) == 0 {
		return false
	}
	e := v.runs[len(v.runs)-1].entryOf(k.searchKey)
	if e == nil {
		return false
	}
	f := e.loaded.Load()
	if f == nil {
		return false
	}
	_, may := f.locate(k)
	return may
}

// appendFiles appends the files of the tables whose range has k, the newest first. It ends with nil at a file that is not loaded. It prefetches
// all filters, and the index of the oldest file, which most likely has the key.
func (v *view) appendFiles(files []*file, k wanted) []*file {
	// Each loop follows one pointer for each run. Separate loops let the processor wait for the memory of all runs at once.
	entries := make([]*entry, 0, usualRuns)
	for _, r := range v.runs {
		if e := r.entryOf(k.searchKey); e != nil {
			entries = append(entries, e)
		}
	}
	for _, e := range entries {
		f := e.loaded.Load()
		if files = append(files, f); f == nil {
			return files
		}
	}
	for _, f := range files {
		f.prefetchFilter(k)
	}
	if len(files) > 0 {
		files[len(files)-1].prefetchIndex(k)
	}
	return files
}
