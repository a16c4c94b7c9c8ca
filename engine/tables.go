package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/tier"
)

// tableSet lists Pebble's tables, and cuts spans out of them.
type tableSet struct {
	db      *pebble.DB
	fs      vfs.FS
	dir     string
	options *pebble.Options // for reading a table
	usable  func() error    // fails once the store is closed or has failed
	edges   *cutEdges
	excised func() // called after each excision

	tiering  *tiering
	suspects *suspects
}

// table is a live file with rows.
type table struct {
	name        string
	size        int64
	number      uint64
	level       int    // of its newest part
	first, last []byte // the least and the greatest key
	// The spans of keys that the store reads of it: after a part was cut out there may be several.
	spans []object.Span
}

// straddles reports whether a cut of one of the spans would end inside the table.
func (t *table) straddles(spans ...object.Span) bool {
	for _, span := range spans {
		if slices.ContainsFunc(t.spans, func(part object.Span) bool { return straddles(part, span) }) {
			return true
		}
	}
	return false
}

// straddles reports whether part has keys both inside and outside of span.
func straddles(part, span object.Span) bool {
	_, some := part.Clip(span)
	return some && !(span.Has(part.Lo) && bytes.Compare(part.Hi, span.Hi) <= 0)
}

// levels returns Pebble's tables by level.
func (ts *tableSet) levels() ([][]pebble.SSTableInfo, error) {
	if err := ts.usable(); err != nil {
		return nil, err
	}
	levels, err := ts.db.SSTables()
	if err != nil {
		return nil, fmt.Errorf("engine: list tables: %w", err)
	}
	return levels, nil
}

func (ts *tableSet) readerOptions() sstable.ReaderOptions {
	o := ts.options.Clone()
	o.EnsureDefaults()
	return o.MakeReaderOptions()
}

// list returns the live tables.
func (ts *tableSet) list() ([]table, error) {
	levels, err := ts.levels()
	if err != nil {
		return nil, err
	}
	byName := make(map[string]int)
	var all []table
	for n, level := range levels {
		for i := range level {
			info := &level[i]
			name := ts.fs.PathJoin(ts.dir, fmt.Sprintf("%06d.sst", uint64(info.BackingSSTNum)))
			at, known := byName[name]
			if !known {
				at = len(all)
				byName[name] = at
				all = append(all, table{name: name, number: uint64(info.BackingSSTNum), level: n, first: info.Smallest.UserKey})
			}
			span := object.Span{Lo: object.KeyStart(info.Smallest.UserKey), Hi: object.KeyEnd(info.Largest.UserKey)}
			if end := info.Largest; end.IsExclusiveSentinel() && object.KeyRowLen(end.UserKey) == 0 {
				span.Hi = bytes.Clone(end.UserKey) // a range deletion may end where the next space begins
			}
			all[at].first = object.MinKey(all[at].first, info.Smallest.UserKey)
			all[at].spans = append(all[at].spans, span)
			all[at].last = object.MaxKey(all[at].last, info.Largest.UserKey)
			all[at].size += int64(info.Size)
		}
	}
	return all, nil
}

// names returns the names of the live tables; nil if they cannot be listed.
func (ts *tableSet) names() map[string]bool {
	live, err := ts.list()
	if err != nil {
		return nil
	}
	names := make(map[string]bool, len(live))
	for _, t := range live {
		names[t.name] = true
	}
	return names
}

// cutOut takes a span out of all tables.
func (ts *tableSet) cutOut(span object.Span) error {
	ts.edges.cutting.Lock()
	defer ts.edges.cutting.Unlock()
	defer ts.edges.blocks.Clear()
	err := ts.cuttable(edgeFS{FS: ts.fs, edges: ts.edges, records: true}, span)
	if err != nil {
		return err
	}
	defer ts.excised()
	if err := ts.db.Excise(context.Background(), pebble.KeyRange{Start: span.Lo, End: span.Hi}); err != nil {
		return fmt.Errorf("engine: cut out rows: %w", err)
	}
	return nil
}

// cuttable reports an error where a table is damaged next to a span. Pebble looks for the rows there when it cuts, and takes a block that it cannot read
// for the end of the table: all rows on that side would go.
func (ts *tableSet) cuttable(fs vfs.FS, span object.Span) error {
	tables, err := ts.list()
	if err != nil {
		return err
	}
	for _, t := range tables {
		for _, part := range t.spans {
			if !straddles(part, span) {
				continue // it stays as it is, or goes as a whole
			}
			err := ts.readableAround(fs, t.name, part, span)
			if errors.Is(err, tier.ErrMissing) { // a scrub reports all of the table, which can be cut out
				ts.suspects.renew(ts.fs.PathBase(t.name))
			}
			if errors.Is(err, tier.ErrMissing) || pebble.IsCorruptionError(err) || isMediaError(err) {
				err = &damagedEdgeError{ts.fs.PathBase(t.name), err}
			}
			if err != nil {
				return fmt.Errorf("engine: %s cannot be read next to the rows that are cut out: %w", t.name, err)
			}
		}
	}
	return nil
}

// damagedEdgeError means that a cut would end in a damaged part of a table. A wider cut may succeed. It matches object.ErrCorrupt.
type damagedEdgeError struct {
	table string // without the directory
	cause error
}

func (e *damagedEdgeError) Error() string   { return e.cause.Error() }
func (e *damagedEdgeError) Unwrap() []error { return []error{object.ErrCorrupt, e.cause} }

// readableAround reports an error when the rows cannot be read that a part of a table keeps next to a span.
func (ts *tableSet) readableAround(fs vfs.FS, name string, part, span object.Span) (err error) {
	f, err := verify.OpenTable(fs, name, ts.options)
	if isNotExist(err) && !ts.names()[name] {
		return nil // a compaction has read all of it
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if bytes.Compare(part.Lo, span.Lo) < 0 {
		_, err = f.Nearest(span.Lo, true)
	}
	if err == nil && bytes.Compare(span.Hi, part.Hi) < 0 {
		_, err = f.Nearest(span.Hi, false)
	}
	return err
}
