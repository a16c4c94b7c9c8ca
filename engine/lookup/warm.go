package lookup

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2/sstable/block"

	"github.com/rondokv/rondo/datatype/object"
)

// Misses returns how many blocks Find has waited for. It stays 0 on a file system that cannot say whether a read would wait.
func (t *Tables) Misses() int64 { return t.misses.Load() }

// countMiss is called after Find has read a block that did not seem cached.
func (t *Tables) countMiss(f *file) {
	if f.cached != nil || f.isRemote() {
		t.misses.Add(1)
	}
}

// Warm brings the block of a key into the page cache, and reports whether it was missing. Without wait it only begins the read.
// known is false if a table is not loaded, so that Pebble must be asked. Errors are left for Find to meet.
func (t *Tables) Warm(key []byte, wait bool) (missing, known bool) {
	missing, answer := t.Probe(key, wait)
	return missing, answer != Unknown
}

// Probe is Warm, and also returns what Find will answer. Without wait, a missing block counts as Found.
func (t *Tables) Probe(key []byte, wait bool) (missing bool, _ Answer) {
	w := warming{tables: t, wait: wait, watch: t.opts.Watch}
	answer := w.run(key)
	return w.missing, answer
}

// Await is a Probe that waits, for background work that takes keys in ascending order.
func (t *Tables) Await(key []byte) Answer {
	w := warming{tables: t, wait: true, ascending: true, watch: t.opts.WatchAwait}
	return w.run(key)
}

// warming is one call of Warm, Probe or Await.
type warming struct {
	tables    *Tables
	reader    *blockReader
	wait      bool
	ascending bool    // the previous key may have been in the same block
	watch     Watcher // may be nil
	missing   bool
	newest    version // of the key, once a block has shown it
}

func (w *warming) run(key []byte) Answer {
	t := w.tables
	v := t.enter()
	if v == nil {
		return Unknown
	}
	k := newWanted(key)
	if answer := t.warmed.get(v, k, nil); answer != Unknown {
		v.readers.RUnlock()
		return answer
	}
	w.reader = t.readers.Get().(*blockReader)
	defer t.readers.Put(w.reader)
	files := t.hold(v, k, make([]*file, 0, usualRuns))
	defer t.release(v, files)
	for _, f := range files {
		if f == nil {
			t.demand(v, k)
			return Unknown
		}
		answer := w.file(f, k)
		seq, deleted := f.deletedAt(key)
		if answer != Absent && w.newest.answer == Unknown { // the block was not read
			return answer
		}
		if w.newest.answer == Found && (!deleted || w.newest.seq >= seq) {
			t.warmed.put(v, k, Found, w.newest.row)
			return Found
		}
		if answer != Absent || deleted {
			break
		}
	}
	t.warmed.put(v, k, Absent, nil)
	return Absent
}

// file warms the block of a key in one file. Absent means that older files may be needed too.
func (w *warming) file(f *file, k wanted) Answer {
	h, may := f.locate(k)
	if !may {
		return Absent
	}
	if answer := f.screen(w.reader, k); answer != Found {
		return answer
	}
	remote := f.isRemote()
	if f.outlined() {
		if h.Length > largestIndexBlock {
			return Unknown
		}
		if !w.tables.readCached(f, w.reader.room(h), h.Offset) {
			w.fetch(f, h, w.wait || remote) // a short wait for the local index lets remote reads overlap
		}
		if w.missing && !w.wait && !remote {
			return Found
		}
		h, may = w.tables.descend(w.reader, f, h, k.whole)
	}
	if !may || h.Length > largestBlock {
		if may && remote && !w.wait && !w.tables.falseMatch(w.reader, f, k) {
			f.prefetchBlock(h)
		}
		return Unknown
	}
	return w.rows(f, h, k)
}

// rows is the last step of file: it warms the block of rows.
func (w *warming) rows(f *file, h block.Handle, k wanted) Answer {
	if w.reader.holds(f, h) && (w.ascending || object.IsStringRow(k.whole)) {
		return w.found(w.reader.searchAgain(k.whole))
	}
	read := w.tables.readCached(f, w.reader.room(h), h.Offset)
	if !read && w.tables.falseMatch(w.reader, f, k) {
		return Absent
	}
	read = read || w.fetch(f, h, w.wait)
	if !read {
		return Found
	}
	w.tables.fetched.Add(int64(h.Length))
	return w.found(w.reader.search(f, h, k.whole))
}

// found takes the result of a search.
func (w *warming) found(newest version, has bool) Answer {
	if !has {
		return Absent
	}
	w.newest = newest
	return Found
}

// fetch asks for a block that is not cached, and reports whether the reader has the block now.
func (w *warming) fetch(f *file, h block.Handle, wait bool) (read bool) {
	w.missing = true
	if !wait {
		f.prefetchBlock(h)
		return false
	}
	runtime.Gosched() // the probe has begun the read. On a busy node it ends meanwhile, and no thread has to wait
	room := w.reader.room(h)
	readBlock := func() {
		_, err := f.disk.ReadAt(room, int64(h.Offset))
		read = err == nil
	}
	if w.watch != nil && f.cached != nil && !f.isRemote() {
		w.watch(readBlock, func() bool { return !f.cached.ReadCached(make([]byte, len(room)), int64(h.Offset)) })
	} else {
		readBlock()
	}
	return read
}

func (t *file) prefetchBlock(h block.Handle) {
	_ = t.disk.Prefetch(int64(h.Offset), int64(h.Length+block.TrailerLen))
}
