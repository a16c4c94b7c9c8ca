package lookup

import (
	"github.com/cockroachdb/pebble/v2/sstable/block"

	"github.com/rondokv/rondo/datatype/object"
)

// Answer says what the tables have under a key.
type Answer uint8

const (
	// Unknown means that Pebble must be asked: a table is not loaded, or a block is damaged or large.
	Unknown Answer = iota
	// Found means that there is a row.
	Found
	// Absent means that there is no row.
	Absent
)

// coldReads is how many reads in a row must find their block in the page cache until ReadAhead stops.
const coldReads = 256

// Find returns the row under key as of the last Refresh or Update. The row is appended to dst.
func (t *Tables) Find(dst, key []byte) (row []byte, answer Answer) {
	v := t.enter()
	if v == nil {
		return nil, Unknown
	}
	k := newWanted(key)
	if answer = t.warmed.get(v, k, &dst); answer != Unknown {
		v.readers.RUnlock()
		if answer == Absent {
			return nil, Absent
		}
		return dst, Found
	}
	r := t.readers.Get().(*blockReader)
	defer t.readers.Put(r)
	files := t.hold(v, k, make([]*file, 0, usualRuns))
	defer t.release(v, files)
	for _, f := range files {
		if f == nil {
			t.demand(v, k)
			return nil, Unknown
		}
		newest, has := t.newest(r, f, k)
		seq, deleted := f.deletedAt(key)
		switch {
		case has && newest.answer == Unknown:
			return nil, Unknown
		case has && newest.answer == Found && (!deleted || newest.seq >= seq):
			return append(dst, newest.row...), Found
		case has || deleted:
			return nil, Absent
		}
	}
	return nil, Absent
}

// Lacks reports whether the filters and indexes in memory prove that there is no row under key. It reads no block.
func (t *Tables) Lacks(key []byte) bool {
	v := t.enter()
	if v == nil {
		return false
	}
	k := newWanted(key)
	if v.bottomMayHave(k) {
		v.readers.RUnlock()
		return false
	}
	files := t.hold(v, k, make([]*file, 0, usualRuns))
	defer t.release(v, files)
	for _, f := range files {
		if f == nil {
			t.demand(v, k)
			return false
		}
		if _, may := f.locate(k); may {
			return false
		}
	}
	return true
}

// enter returns the view with its lock shared, or nil if there is none.
func (t *Tables) enter() *view {
	for {
		if v := t.view.Load(); v == nil || v.readers.TryRLock() {
			return v
		}
	}
}

// hold appends the files that may have a key, and keeps them open until release. It takes over the lock of enter.
func (t *Tables) hold(v *view, k wanted, files []*file) []*file {
	files = v.appendFiles(files, k)
	if t.opts.SlowReads {
		for _, f := range files {
			if f != nil {
				f.holds.Add(1)
			}
		}
		v.readers.RUnlock()
	}
	return files
}

func (t *Tables) release(v *view, files []*file) {
	if !t.opts.SlowReads {
		v.readers.RUnlock()
		return
	}
	for _, f := range files {
		if f != nil {
			f.close()
		}
	}
}

// newest returns the newest version of a key in a file.
func (t *Tables) newest(r *blockReader, f *file, k wanted) (v version, has bool) {
	h, may := f.locate(k)
	if !may {
		return v, false
	}
	if answer := f.screen(r, k); answer != Found {
		return version{answer: Unknown}, answer == Unknown
	}
	ok := true
	if f.outlined() {
		h, ok = t.descend(r, f, h, k.whole)
	}
	if !ok || h.Length > largestBlock {
		return version{answer: Unknown}, true
	}
	if r.holds(f, h) && object.IsStringRow(k.whole) {
		return r.searchAgain(k.whole)
	}
	cached := t.readCached(f, r.room(h), h.Offset)
	if !cached && t.falseMatch(r, f, k) {
		return v, false
	}
	if !cached && !t.readUncached(r, f, h) {
		return version{answer: Unknown}, true
	}
	t.fetched.Add(int64(h.Length))
	return r.search(f, h, k.whole)
}

// FetchedBytes returns the stored size of all blocks of rows that lookups have read or warmed, from the page cache or from the disk.
func (t *Tables) FetchedBytes() int64 { return t.fetched.Load() }

// read reads a block into the room of r, and reports whether it could.
func (t *Tables) read(r *blockReader, f *file, h block.Handle) bool {
	return t.readCached(f, r.room(h), h.Offset) || t.readUncached(r, f, h)
}

func (t *Tables) readUncached(r *blockReader, f *file, h block.Handle) bool {
	if _, err := f.disk.ReadAt(r.room(h), int64(h.Offset)); err != nil {
		return false
	}
	t.countMiss(f)
	return true
}

// readCached fills p if that needs no wait, and keeps track of whether the disk is in use.
func (t *Tables) readCached(f *file, p []byte, offset uint64) bool {
	if f.cached == nil {
		return false
	}
	if !f.cached.ReadCached(p, int64(offset)) {
		t.cold.Store(coldReads)
		return false
	}
	if t.cold.Load() > 0 {
		t.cold.Add(-1)
	}
	return true
}

// Cold reports whether reads have lately had to wait for the disk. Only then is Warm worth its cost.
func (t *Tables) Cold() bool { return t.cold.Load() > 0 }
