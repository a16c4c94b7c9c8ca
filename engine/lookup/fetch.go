package lookup

import "github.com/cockroachdb/pebble/v2/sstable/block"

// A cloud volume limits its operations and its bytes separately, and one operation costs as much as about 40 KB. So blocks that lie close
// to each other are fetched with one read, together with the bytes between them.
const (
	longestGap   = 32 << 10
	longestFetch = 128 << 10
)

// FetchAll begins to read the blocks of some keys in ascending order, and waits only for indexes. It returns the number of reads that it
// has begun.
func (t *Tables) FetchAll(keys [][]byte) (reads int) {
	v := t.enter()
	if v == nil {
		return 0
	}
	defer v.readers.RUnlock()
	r := t.readers.Get().(*blockReader)
	defer t.readers.Put(r)
	open := make(map[*file]block.Handle)
	var files []*file
	for _, key := range keys {
		k := newWanted(key)
		files = v.appendFiles(files[:0], k)
		f, h := t.firstCandidate(r, files, k)
		if f == nil {
			continue
		}
		run, ok := open[f]
		if joined, near := join(run, h); ok && near {
			open[f] = joined
			continue
		}
		if ok {
			reads += t.fetchRun(f, run)
		}
		open[f] = h
	}
	for f, run := range open { //lint:sorted the reads are independent of each other
		reads += t.fetchRun(f, run)
	}
	return reads
}

// firstCandidate returns the newest local file that may have a key, and the block that Find reads first. The file is nil if there is none.
func (t *Tables) firstCandidate(r *blockReader, files []*file, k wanted) (*file, block.Handle) {
	for _, f := range files {
		if f == nil || f.isRemote() {
			break
		}
		h, may := f.locate(k)
		if may && f.outlined() {
			h, may = t.descend(r, f, h, k.whole)
		}
		if may {
			return f, h
		}
	}
	return nil, block.Handle{}
}

// join returns the bytes from a run to the end of a later block, and whether one read should fetch them.
func join(run, next block.Handle) (joined block.Handle, near bool) {
	if next.Offset < run.Offset {
		return run, false
	}
	joined = block.Handle{Offset: run.Offset, Length: max(run.Length, next.Offset+next.Length-run.Offset)}
	return joined, next.Offset <= run.Offset+run.Length+longestGap && joined.Length <= longestFetch
}

// fetchRun begins to read some bytes of a file. It returns 1 if their first page was not in the page cache, and else 0.
func (t *Tables) fetchRun(f *file, run block.Handle) (reads int) {
	f.prefetchBlock(run) // first, since the probe would begin a read of its own
	var probe [1]byte
	if t.readCached(f, probe[:], run.Offset) {
		return 0
	}
	return 1
}
