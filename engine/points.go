package engine

import (
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/object"
)

// pointReads reads rows by their keys through package lookup, and keeps that in step with Pebble's tables.
//
// Invariant: the write buffer forgets a row only after an update has seen the table with it. A refresh follows each ingestion and excision.
type pointReads struct {
	*lookup.Tables
	flushes lookup.Flushes
	changed chan struct{} // capacity 1: there are tables to load
	removed chan struct{} // capacity 1: Pebble has removed a table
}

// lookupFiles returns how many of the open tables belong to package lookup. The others are Pebble's.
func lookupFiles(openTables int) int { return openTables / 2 }

// open takes its memory from the block cache, and leaves a quarter of that to scans. It reads no table. New tables of data rows and heads are loaded at once,
// while the page cache has them, and all others at their first read.
func (p *pointReads) open(ts *layout.Tables, blocks *pebble.Cache, o Options) {
	p.Tables = lookup.New(lookup.Options{
		FS: ts.FS, Dir: ts.Dir, Reader: ts.ReaderOptions(), List: ts.Levels, Flushes: &p.flushes, SlowReads: ts.Tier != nil,
		MaxBytes: o.BlockCacheBytes * 3 / 4, MaxFiles: lookupFiles(o.MaxOpenFiles), Reserve: blocks.Reserve,
		Demand: func() { poke(p.changed) },
		Eager: func(first []byte) bool {
			_, head := object.CutHeadKey(first)
			return head || len(first) > 0 && first[0] == object.SpaceData
		},
	})
	p.Refresh()
}

// flushed takes in the tables of a flush.
func (p *pointReads) flushed() {
	p.Update()
	poke(p.changed)
}

// pauseATable is about fifty times what a listing costs for each table.
const pauseATable = 50 * time.Microsecond

// relist takes in the results of compactions, and closes the files that Pebble has removed. It returns the pause until the next call.
func (p *pointReads) relist() time.Duration {
	p.Refresh()
	poke(p.changed)
	return time.Duration(p.Len()) * pauseATable
}

// find appends a data row that the write buffer lacks. Unknown means that Pebble must be asked.
func (p *pointReads) find(dst, key []byte) ([]byte, lookup.Answer) {
	if !layout.IsBuffered(key) {
		return nil, lookup.Unknown
	}
	if !layout.FoundByKey(key) {
		if p.Lacks(key) { // a replica looks for each element that is pushed
			return nil, lookup.Absent
		}
		return nil, lookup.Unknown
	}
	row, answer := p.Find(dst, key)
	if answer == lookup.Found {
		if _, long := layout.ParseStub(row[len(dst):]); long {
			return nil, lookup.Unknown
		}
	}
	return row, answer
}

// load reads the filters and indexes that are wanted. It ends early when stop is closed.
func (p *pointReads) load(yield func(), stop <-chan struct{}) {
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
