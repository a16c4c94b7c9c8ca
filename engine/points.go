package engine

import (
	"math/bits"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/object"
)

// pointReads reads rows by their keys through package lookup, and keeps that in step with Pebble's tables.
//
// Invariant: the write buffer forgets a row only after a refresh has seen the table with it.
type pointReads struct {
	*lookup.Tables
	changed chan struct{} // capacity 1: Pebble has other tables than at the last load
}

// lookupFiles returns how many of the open tables belong to package lookup. The others are Pebble's.
func lookupFiles(openTables int) int { return openTables / 2 }

// newLookup takes its memory from the block cache, and leaves a quarter of that to scans.
func newLookup(ts *tableSet, blocks *pebble.Cache, o Options) *lookup.Tables {
	t := lookup.New(lookup.Options{
		FS: ts.fs, Dir: ts.dir, Reader: ts.readerOptions(), List: ts.levels,
		MaxBytes: o.BlockCacheBytes * 3 / 4, MaxFiles: lookupFiles(o.MaxOpenFiles), Reserve: blocks.Reserve,
	})
	t.Refresh()
	return t
}

// foundByKey reports whether a row is usually read by its key. The neighbours of other rows are read next, so their block should be cached.
func foundByKey(key []byte) bool {
	n := object.KeyRowLen(key)
	return n == 0 || object.FoundByName(key[n])
}

// find appends a data row that the write buffer lacks. Unknown means that Pebble must be asked.
func (p *pointReads) find(dst, key []byte) ([]byte, lookup.Answer) {
	if !isBuffered(key) || !foundByKey(key) {
		return nil, lookup.Unknown
	}
	row, answer := p.Find(dst, key)
	if answer == lookup.Found {
		if _, long := parseStub(row[len(dst):]); long {
			return nil, lookup.Unknown
		}
	}
	return row, answer
}

// readAhead begins to read the keys that have a bit in which.
func (p *pointReads) readAhead(keys [][]byte, which uint32) {
	for left := which; left != 0; left &= left - 1 {
		p.ReadAhead(keys[bits.TrailingZeros32(left)])
	}
}

// load takes in Pebble's new tables, and closes the files that Pebble has removed. It ends early when stop is closed.
func (p *pointReads) load(yield func(), stop <-chan struct{}) {
	p.Refresh()
	p.Load(func() bool {
		yield()
		select {
		case <-stop:
			return false
		default:
			return true
		}
	})
}
