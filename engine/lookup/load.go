package lookup

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// allowance says up to which share of the limits, in use by all tables together, a table still gets each part.
type allowance struct {
	filter, index, outline float64 // of MaxBytes
	files                  float64 // of MaxFiles
}

// BottomShare is the share of MaxBytes up to which every table gets its filter.
const BottomShare = 0.7

// allowanceOf favours newer tables, which far more reads pass. At the bottom of the tree a filter helps only with absent and new keys.
func (v *view) allowanceOf(run int) allowance {
	switch {
	case run == len(v.runs)-1:
		return allowance{filter: BottomShare, index: 0.85, outline: 0.97, files: 0.875}
	case run >= len(v.runs)-len(v.lower):
		return allowance{filter: 0.92, index: 0.9, outline: 1, files: 1}
	}
	return allowance{filter: 0.96, index: 0.94, outline: 1, files: 1}
}

// Load brings the wanted tables of the view into memory as far as the limits allow, the newest first. It calls yield before each table, and stops
// when that returns false. REQUIRES: one call at a time.
func (t *Tables) Load(yield func() bool) {
	for again := true; again; {
		v := t.view.Load()
		again = v != nil && t.loadView(v, yield)
	}
}

// loadView ends early if the view is replaced, because the new tables are more urgent.
func (t *Tables) loadView(v *view, yield func() bool) (replaced bool) {
	for n, r := range v.runs {
		a := v.allowanceOf(n)
		for i := range r {
			e := r[i].entry
			if !e.wanted.Load() || e.loaded.Load() != nil || !t.fits(e, a) {
				continue
			}
			if !yield() {
				return false
			}
			t.load(e, a)
			if t.view.Load() != v {
				return true
			}
		}
	}
	return false
}

// demand asks for the tables whose range has k.
func (t *Tables) demand(v *view, k wanted) {
	for _, r := range v.runs {
		if e := r.entryOf(k.searchKey); e != nil && e.wanted.CompareAndSwap(false, true) {
			t.opts.Demand()
		}
	}
}

// fits reports whether a file is still in the view, and may fit.
func (t *Tables) fits(e *entry, a allowance) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.fitsLocked(e, a)
}

func (t *Tables) fitsLocked(e *entry, a allowance) bool {
	return t.entries[e.number] == e && e.needs >= 0 && float64(len(t.releases)) < a.files*float64(t.opts.MaxFiles) && t.within(a.outline, e.needs)
}

// within reports whether the memory stays within a share of MaxBytes if it grows by some bytes.
func (t *Tables) within(share float64, bytes int64) bool {
	return float64(t.Bytes()+bytes) <= share*float64(t.opts.MaxBytes)
}

func (t *Tables) load(e *entry, a allowance) {
	disk, err := t.opts.FS.Open(t.opts.FS.PathJoin(t.opts.Dir, fmt.Sprintf("%06d.sst", e.number)), vfs.RandomReadsOption)
	if err != nil {
		return // it was compacted, or there is no file descriptor at the moment
	}
	f, err := loadFile(disk, t.opts.Reader, func(filterBytes int64) bool { return t.within(a.filter, filterBytes) })
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		e.needs = -1
		return
	}
	e.whole = f.size() + f.lacking
	if !t.within(a.index, f.size()) {
		f.dropIndex()
	}
	e.needs = f.size()
	if !t.fitsLocked(e, a) {
		f.close()
		return
	}
	t.releases[e] = t.opts.Reserve(int(e.needs))
	t.bytes.Add(e.needs)
	t.lacking.Add(f.lacking)
	e.loaded.Store(f)
}
