package lookup

import "github.com/cockroachdb/pebble/v2/sstable/block"

// Misses returns how many blocks Find has waited for. It stays 0 on a file system that cannot say whether a read would wait.
func (t *Tables) Misses() int64 { return t.misses.Load() }

// countMiss is called after Find has read a block that did not seem cached.
func (t *Tables) countMiss(f *file, h block.Handle) {
	if t.misses.Load() > 0 || f.cached != nil && t.probes.Add(1) <= maxProbes && f.cached.ReadCached(make([]byte, 1), int64(h.Offset)) {
		t.misses.Add(1)
	}
}

// maxProbes is how often a block that was just read must seem uncached before the file system is no longer asked.
const maxProbes = 16

// Warm brings the block of a key into the page cache, and reports whether it was missing. Without wait it only begins the read.
// known is false if a table is not loaded, so that Pebble must be asked. Errors are left for Find to meet.
func (t *Tables) Warm(key []byte, wait bool) (missing, known bool) {
	v := t.enter()
	if v == nil {
		return false, false
	}
	defer v.readers.RUnlock()
	r := t.readers.Get().(*blockReader)
	defer t.readers.Put(r)
	k := newWanted(key)
	for _, f := range v.appendFiles(make([]*file, 0, usualRuns), k) {
		if f == nil {
			t.demand(v, k)
			return missing, false
		}
		h, may := f.locate(k)
		if !may {
			continue
		}
		ok := h.Length <= largestIndexBlock
		if ok && f.outlined() {
			missing = t.warmBlock(r, f, h, wait) || missing
			if missing && !wait {
				return true, true
			}
			h, ok = t.descend(r, f, h, key)
		}
		if !ok || h.Length > largestBlock {
			return missing, false
		}
		missing = t.warmBlock(r, f, h, wait) || missing
		if f.filter != nil { // it is seldom wrong, and to find that out the block would have to be unpacked twice
			break
		}
	}
	return missing, true
}

func (t *Tables) warmBlock(r *blockReader, f *file, h block.Handle, wait bool) (missing bool) {
	switch {
	case t.readCached(r, f, h):
		return false
	case wait:
		_, _ = f.disk.ReadAt(r.room(h), int64(h.Offset))
	default:
		_ = f.disk.Prefetch(int64(h.Offset), int64(h.Length+block.TrailerLen))
	}
	return true
}
